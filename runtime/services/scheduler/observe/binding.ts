// Decides which instance a history belongs to. The copies of an anonymous clone are interchangeable, so their histories
// bear no number.

import { type FactDraft, type InstanceDraft, isActive, type RowDraft, type ServiceDraft } from "./drafts.ts";
import { addRow, type Home, type Inventory } from "./inventory.ts";
import { isAnonymous } from "./queries.ts";
import type { Node } from "./state.ts";

/** The rows of an anonymous clone that already hold an active copy, and the nodes of those copies. */
interface TakenRows {
  readonly byNode: Map<Node, RowDraft[]>;
  readonly taken: Set<RowDraft>;
}

export interface Binder {
  readonly inventory: Inventory;
  readonly takenRows: Map<ServiceDraft, TakenRows>;
}

/**
 * The instance that a fact belongs to. An anonymous copy gets the first row that is not active anywhere yet. A
 * `disposable` fact gets a surplus row (one beyond clone-max), which leaves the regular rows free for other nodes.
 */
export function bind(binder: Binder, home: Home, fact: FactDraft, disposable: boolean): InstanceDraft | undefined {
  const { service, primitive } = home;
  const { instances } = binder.inventory;
  if (service.pool === undefined || primitive.implicit !== undefined) return instances.get(primitive.id);

  const row = isAnonymous(home)
    ? (replicaRow(service, fact.node) ?? anonymousRow(binder, home, fact, disposable))
    : numberedRow(binder.inventory, home, fact.historyId);
  return row.instances.find((instance) => instance.primitive === primitive);
}

/** The row of the replica whose guest node this is. Undefined unless the service is a bundle. */
function replicaRow({ definition, rows }: ServiceDraft, node: Node): RowDraft | undefined {
  if (definition.kind !== "bundle") return undefined;
  return rows.find((row) => row.instances.some(({ primitive }) => primitive.connectsTo === node.name));
}

function numberedRow(inventory: Inventory, { service }: Home, historyId: string): RowDraft {
  const known = service.rows[inventory.instances.get(historyId)?.row.index ?? service.rows.length];
  return known ?? addRow(inventory, service, Number(historyId.slice(historyId.lastIndexOf(":") + 1)));
}

/** The row for a copy of an anonymous clone. The members of a cloned group on one node share a row. */
function anonymousRow(binder: Binder, home: Home, fact: FactDraft, disposable: boolean): RowDraft {
  const { service, primitive } = home;
  const rows = binder.takenRows.get(service) ?? { byNode: new Map<Node, RowDraft[]>(), taken: new Set<RowDraft>() };
  binder.takenRows.set(service, rows);

  const isVacant = (row: RowDraft): boolean =>
    !row.instances.some(
      (copy) => copy.primitive === primitive && copy.facts.some((other) => other.node === fact.node && isActive(other)),
    );
  const onNode = rows.byNode.get(fact.node) ?? [];
  const shared = onNode.find(isVacant);
  if (shared !== undefined) return shared;

  // A bundle's content outside its replicas, and a second copy on one node, exist only to be stopped.
  const needsSurplus = disposable || service.definition.kind === "bundle" || onNode.length > 0;
  const row =
    service.rows.find((row) => !rows.taken.has(row) && (row.surplus || !needsSurplus)) ??
    addRow(binder.inventory, service, service.rows.length);

  if (isActive(fact)) {
    rows.taken.add(row);
    rows.byNode.set(fact.node, [...onNode, row]);
  }
  return row;
}
