// Lists the copies of a clone as Pacemaker's status does. The scheduler has a `Row` for each copy, and a `surplus` row
// is an orphan. Pacemaker orders the copies differently, and also lists some stopped orphans that the scheduler does
// not need, so these are added here.

import { baseId } from "../../model/cib/resources.ts";
import { historiesOf } from "../../model/history/entries.ts";
import type { Instance, Observation, Row, Service } from "../../services/scheduler/mod.ts";

export function listedRows(cluster: Observation, service: Service): readonly Row[] {
  const { definition, pool } = service;
  const rows = service.rows.filter((row) => !holdsOnlyFailCounts(row));
  const [model] = rows;
  if (definition.kind !== "clone" || pool?.unique !== false || model === undefined) return rows;

  const instances = rows.flatMap((row) => row.instances);
  const wanted = Math.max(
    repeatedHistories(instances),
    Number(instances.some((instance) => isLeftBehind(cluster, instance))),
  );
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

/** True for a row that the scheduler has made only to hold a fail count, which had no history and no free copy. */
function holdsOnlyFailCounts(row: Row): boolean {
  const facts = row.instances.flatMap((instance) => instance.facts);
  return row.surplus && isStopped(row) && facts.every(({ history }) => history === undefined);
}

/**
 * The sort order: active copies, then those on a guest node whose machine has stopped, then stopped copies and orphans.
 */
function rankOf({ links }: Observation, row: Row): number {
  if (row.surplus || isStopped(row)) return 2;
  const nodes = row.instances.flatMap(({ active }) => active.map(({ node }) => node));
  return Number(nodes.some((node) => links.get(node)?.host?.active.length === 0));
}

/**
 * Counts the inactive histories that follow the active history of the same primitive on a node. Old Pacemaker releases
 * kept a numbered history for each copy, and each of these is listed as an orphan.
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

/**
 * True if the instance needs no fencing, and has a stopped history on a lost node. It is listed as an orphan even so.
 */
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
