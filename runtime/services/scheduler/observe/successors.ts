// Which resources may be the successor of an orphan. A renamed resource is an orphan and a new resource, and nothing in the CIB links the two.

import { flatMap } from "../../../kernel/objects.ts";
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

/** It is configured as that copy of another resource was started. */
export function isRenamed(cluster: Observation, copy: Fact, instance: Instance): boolean {
  const started = startedAs(copy);
  return configuredAs(cluster, instance, copy.node).some((service) => started.includes(service));
}

/** It has never run. While a node is away, mere probes do not prove that: the resource may be failing over from there. */
export function isNew({ nodes, definitions }: Observation, instance: Instance): boolean {
  if (definitions.properties.startupProbes && copiesOf(instance).every(({ facts }) => facts.length === 0)) return true;

  const entries = flatMap(instance.facts, ({ history }) => history?.children ?? []);
  const hasOnlyProbes = entries.every(({ attributes }) => attributes["operation"] === "monitor");
  return hasOnlyProbes && nodes.every(({ presence }) => presence === "online");
}
