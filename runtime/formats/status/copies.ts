// The copies of a clone as Pacemaker's status lists them: their order, and the stopped orphans that the scheduler has
// no need for.

import { baseId } from "../../model/cib/resources.ts";
import { historiesOf } from "../../model/history/entries.ts";
import type { Instance, Observation, Row, Service } from "../../services/scheduler/mod.ts";

export function listedRows(cluster: Observation, service: Service): readonly Row[] {
  const { definition, pool } = service;
  const rows = service.rows.filter((row) => !holdsOnlyFailCounts(row));
  const [model] = rows;
  if (definition.kind !== "clone" || pool?.unique !== false || model === undefined) return rows;

  const instances = rows.flatMap((row) => row.instances);
  const wanted = Math.max(repeatedHistories(instances), Number(instances.some((one) => isLeftBehind(cluster, one))));
  const present = rows.filter((row) => row.surplus && isStopped(row)).length;
  const added = Array.from({ length: Math.max(0, wanted - present) }, (_, at) =>
    orphanRow(model, service.rows.length + at),
  );

  // The copies of a group show their numbers, so they stay in that order.
  const ordered =
    definition.content.kind === "group" ? rows : rows.toSorted((a, b) => rankOf(cluster, a) - rankOf(cluster, b));
  return [...ordered, ...added];
}

const isStopped = ({ instances }: Row): boolean => instances.every(({ active }) => active.length === 0);

/** The scheduler makes a row for a fail count that has no history and no free copy. */
function holdsOnlyFailCounts(row: Row): boolean {
  const facts = row.instances.flatMap((instance) => instance.facts);
  return row.surplus && isStopped(row) && facts.every(({ history }) => history === undefined);
}

/** A copy on a guest node whose machine has stopped follows the other active ones. */
function rankOf({ links }: Observation, row: Row): number {
  if (row.surplus || isStopped(row)) return 2;
  const nodes = row.instances.flatMap(({ active }) => active.map(({ node }) => node));
  return Number(nodes.some((node) => links.get(node)?.host?.active.length === 0));
}

/**
 * Old releases kept a numbered history for each copy. One that follows the active history on its node gets an orphan of
 * its own.
 */
function repeatedHistories(instances: readonly Instance[]): number {
  const active = new Set(instances.flatMap((instance) => instance.active.map(({ history }) => history)));
  const repeated = instances.flatMap(({ primitive, active: facts }) =>
    facts.flatMap(({ node, history }) => {
      const histories = historiesOf(node.state);
      const later = history === undefined ? [] : histories.slice(histories.indexOf(history) + 1);
      return later.filter((other) => !active.has(other) && baseId(other.attributes["id"] ?? "") === primitive.id);
    }),
  );
  return new Set(repeated).size;
}

/** A copy that need not wait for a fence is an orphan on a lost node, even if it was stopped there. */
function isLeftBehind({ nodes, distrusted }: Observation, { primitive, service, facts }: Instance): boolean {
  const { requires } = primitive.settings;
  if ((requires !== "nothing" && requires !== "quorum") || service.pool?.size === nodes.length) return false;
  return facts.some(({ node, role }) => role === "Stopped" && node.presence === "offline" && distrusted.has(node));
}

function orphanRow(model: Row, index: number): Row {
  const instances: Instance[] = [];
  const row = { index, instances, surplus: true };
  for (const instance of model.instances) {
    const { id, settings } = instance.primitive;
    instances.push({
      ...instance,
      id: `${id}:${index}`,
      row,
      facts: [],
      active: [],
      migrations: [],
      multiplyActive: false,
      frozen: settings.maintenance ? "maintenance" : settings.managed ? undefined : "unmanaged",
      removed: true,
    });
  }
  return row;
}
