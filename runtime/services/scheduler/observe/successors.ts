// Which resources may be the successor of an orphan. A renamed resource is an orphan and a new resource, and nothing in
// the CIB links the two.

import { flatMap, NONE } from "../../../kernel/objects.ts";
import { SUCCESSORS } from "../../../model/history/entries.ts";
import { startDigests } from "../define/changes.ts";
import { copiesOf } from "./queries.ts";
import type { Fact, Instance, Node, Observation } from "./state.ts";

export function agentOf({ primitive: { agent } }: Instance): string {
  return `${agent.class}:${agent.provider ?? ""}:${agent.type}`;
}

/** What runs beside an orphan does not replace it. */
export function mayReplace(instance: Instance): boolean {
  return !instance.primitive.isFenceDevice && copiesOf(instance).every(({ active }) => active.length === 0);
}

/** Identifies a service by the agent and parameters with which it was started. */
export function startedAs({ history }: Fact): string[] {
  const { class: agentClass, provider = "", type } = history?.attributes ?? {};
  const entries = history?.children.filter(({ attributes }) => attributes["interval"] === "0") ?? [];
  return entries.map(({ attributes }) => `${agentClass}:${provider}:${type} ${attributes["op-digest"]}`);
}

/** The same for the service that an instance would start on the node. */
export function configuredAs({ definitions }: Observation, instance: Instance, node: Node): string[] {
  return startDigests(definitions, instance.primitive, node).map((digest) => `${agentOf(instance)} ${digest}`);
}

/**
 * What may replace an orphan that cannot be stopped. That may last, and must not hold up the services that have run
 * beside it.
 */
export function successorsOf(cluster: Observation, orphan: Instance): Instance[] {
  // With stop-orphan-resources=false, no new resource would ever start.
  const isTemporary = cluster.definitions.properties.stopRemoved;
  // The ids of the primitives that were added with the orphan's deletion, or later.
  const recordedOn = ({ node }: Fact) => node.state?.attributes[SUCCESSORS]?.split(" ") ?? NONE;
  const added = new Set(isTemporary ? flatMap(orphan.active, recordedOn) : NONE);

  return cluster.instances.filter((instance) => {
    if (instance.removed) return false;
    if (added.has(instance.primitive.id)) return true;
    if (agentOf(instance) !== agentOf(orphan)) return false;
    return orphan.active.some((copy) => isRenamed(cluster, copy, instance));
  });
}

/** It is configured as that copy of another resource was started. */
function isRenamed(cluster: Observation, copy: Fact, instance: Instance): boolean {
  const started = startedAs(copy);
  return configuredAs(cluster, instance, copy.node).some((service) => started.includes(service));
}
