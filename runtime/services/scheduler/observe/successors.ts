// Which resources may be the successor of an orphan. A renamed resource is an orphan and a new resource, and nothing in the CIB links the two.

import { flatMap } from "../../../kernel/objects.ts";
import { copiesOf } from "./queries.ts";
import type { Instance, Observation } from "./state.ts";

export function agentOf({ primitive: { agent } }: Instance): string {
  return `${agent.class}:${agent.provider ?? ""}:${agent.type}`;
}

/** What runs beside an orphan does not replace it. */
export function mayReplace(instance: Instance): boolean {
  return !instance.primitive.isFenceDevice && copiesOf(instance).every(({ active }) => active.length === 0);
}

/** No node has probed it yet. */
export function isUnknown(instance: Instance): boolean {
  return copiesOf(instance).every(({ facts }) => facts.length === 0);
}

/** It has never run. While a node is away, mere probes do not prove that: the resource may be failing over from there. */
export function isNew({ nodes, definitions }: Observation, instance: Instance): boolean {
  if (definitions.properties.startupProbes && isUnknown(instance)) return true;

  const entries = flatMap(instance.facts, ({ history }) => history?.children ?? []);
  const hasOnlyProbes = entries.every(({ attributes }) => attributes["operation"] === "monitor");
  return hasOnlyProbes && nodes.every(({ presence }) => presence === "online");
}
