// Finds the resources that may be the successor of an orphan, which is a resource that has a history but is not
// configured. A renamed resource appears as an orphan and a new resource, and nothing in the CIB links the two.
// Starting the new one while the orphan runs would run the service twice.

import { flatMap, NONE } from "../../../kernel/objects.ts";
import { SUCCESSORS } from "../../../model/history/entries.ts";
import { startDigests } from "../define/changes.ts";
import { copiesOf } from "./queries.ts";
import type { Fact, Instance, Node, Observation } from "./state.ts";

export function agentOf({ primitive: { agent } }: Instance): string {
  return `${agent.class}:${agent.provider ?? ""}:${agent.type}`;
}

/** Whether the instance could be a successor. One that already runs beside the orphan is not, nor is a fence device. */
export function mayReplace(instance: Instance): boolean {
  return !instance.primitive.isFenceDevice && copiesOf(instance).every(({ active }) => active.length === 0);
}

/** Identifies a service by the agent and parameters with which it was started. */
export function startedAs({ history }: Fact): string[] {
  const { class: agentClass, provider = "", type } = history?.attributes ?? {};
  const entries = history?.children.filter(({ attributes }) => attributes["interval"] === "0") ?? [];
  return entries.map(({ attributes }) => `${agentClass}:${provider}:${type} ${attributes["op-digest"]}`);
}

/** Identifies, in the form of `startedAs`, the service that an instance would start on the node. */
export function configuredAs({ definitions }: Observation, instance: Instance, node: Node): string[] {
  return startDigests(definitions, instance.primitive, node).map((digest) => `${agentOf(instance)} ${digest}`);
}

/**
 * The likely successors of an orphan that cannot be stopped. That state may last, so this test is narrower than
 * `mayReplace`: it must not hold up the services that have run beside the orphan.
 */
export function successorsOf(cluster: Observation, orphan: Instance): Instance[] {
  // With stop-orphan-resources=false, an orphan stays for good. If newly added resources waited for it, none would
  // start.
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

/** Whether the instance has the agent and parameters with which the orphan's `copy` was started. */
function isRenamed(cluster: Observation, copy: Fact, instance: Instance): boolean {
  const started = startedAs(copy);
  return configuredAs(cluster, instance, copy.node).some((service) => started.includes(service));
}
