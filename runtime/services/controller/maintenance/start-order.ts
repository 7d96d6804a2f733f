// Reconstructs the order in which the services of a node have started, so that orphans can stop in reverse. The
// operation history loses that order with a cleanup, a restart or a reload. But the groups and constraints that caused
// it are still in the earlier versions of the configuration.

import type { Element } from "../../../kernel/cib/element.ts";
import { append } from "../../../kernel/objects.ts";
import { idOf } from "../../../model/cib/elements.ts";
import { baseId } from "../../../model/cib/resources.ts";
import { componentsOf } from "../../../model/values/components.ts";
import type { Cluster, Instance } from "../../scheduler/mod.ts";
import { callIdOf } from "../status/history.ts";

/** For each primitive of a configuration, in the order of definition: the primitives that must stop after it. */
export type Prerequisites = ReadonlyMap<string, readonly string[]>;

export function prerequisitesIn({ definitions, services, orderings }: Cluster): Prerequisites {
  const prerequisites = new Map(definitions.primitives.map(({ id }): [string, string[]] => [id, []]));
  const add = (dependent: Instance | undefined, prerequisite: Instance | undefined): void => {
    if (dependent && prerequisite) append(prerequisites, dependent.primitive.id, prerequisite.primitive.id);
  };

  // A row is a sequence of instances that start one after the other, such as the members of a group.
  for (const { instances } of services.flatMap(({ rows }) => rows))
    for (const [index, instance] of instances.entries()) add(instance, instances[index - 1]);

  for (const { first, then, kind } of orderings) {
    const isStart = then.verb === "start" || then.verb === "promote";
    for (const { subject } of kind === "serialize" ? [] : first) {
      const [dependent, prerequisite] = isStart ? [then.subject, subject] : [subject, then.subject];
      for (const row of dependent.rows) add(row[0], prerequisite.rows[0]?.at(-1));
    }
  }
  return prerequisites;
}

/** The call id of the operation that gave a service its role. 0 if only a probe has found it. */
function startCallOf({ children }: Element): number {
  const calls = children.filter(
    ({ attributes: { interval, operation } }) => interval === "0" && operation !== "monitor",
  );
  return Math.max(0, ...calls.map(callIdOf));
}

/**
 * The ids of these histories, each after its prerequisites in the given versions of the configuration. Unrelated
 * services are in the order of their calls if all are known, and otherwise in that of the configuration.
 */
export function startOrder(histories: readonly Element[], versions: readonly Prerequisites[]): string[] {
  const primitiveOf = (history: Element) => baseId(idOf(history));
  const started = histories.toSorted((a, b) => startCallOf(a) - startCallOf(b));
  const configured = versions.flatMap((version) => [...version.keys()]);
  const hasAllCalls = started.every((history) => startCallOf(history) > 0);

  const ids = [...(hasAllCalls ? [] : configured), ...started.map(primitiveOf), ...configured];
  const edges = new Map(ids.map((id) => [id, versions.flatMap((version) => version.get(id) ?? [])]));
  // A topological sort that tolerates cycles. The order of `ids` decides between unrelated services.
  const sorted = [...componentsOf(edges.keys(), (id, edge) => edges.get(id)?.[edge])].flat();

  const ranks = new Map(sorted.map((id, rank) => [id, rank]));
  const rankOf = (history: Element) => ranks.get(primitiveOf(history)) ?? 0;
  return started.sort((a, b) => rankOf(a) - rankOf(b)).map(idOf);
}
