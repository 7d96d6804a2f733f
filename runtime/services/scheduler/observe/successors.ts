// Which resources may be the successor of an orphan. A renamed resource is an orphan and a new resource, and nothing in the CIB links the two.

import { flatMap } from "../../../kernel/objects.ts";
import { changeOf } from "../define/changes.ts";
import { copiesOf } from "./queries.ts";
import type { Instance, Observation } from "./state.ts";

export function agentOf({ primitive: { agent } }: Instance): string {
  return `${agent.class}:${agent.provider ?? ""}:${agent.type}`;
}

/** What runs beside an orphan does not replace it. */
export function mayReplace(instance: Instance): boolean {
  return !instance.primitive.isFenceDevice && copiesOf(instance).every(({ active }) => active.length === 0);
}

/** It has the agent of the orphan, and the parameters with which that was started. */
export function isRenamed({ definitions }: Observation, orphan: Instance, instance: Instance): boolean {
  if (agentOf(instance) !== agentOf(orphan)) return false;

  return orphan.active.some(({ node, history }) => {
    const entries = history?.children.filter(({ attributes }) => attributes["interval"] === "0") ?? [];
    return entries.some((entry) => changeOf(definitions, instance.primitive, node, entry) !== "restart");
  });
}

/** It has never run. While a node is away, mere probes do not prove that: the resource may be failing over from there. */
export function isNew({ nodes, definitions }: Observation, instance: Instance): boolean {
  if (definitions.properties.startupProbes && copiesOf(instance).every(({ facts }) => facts.length === 0)) return true;

  const entries = flatMap(instance.facts, ({ history }) => history?.children ?? []);
  const hasOnlyProbes = entries.every(({ attributes }) => attributes["operation"] === "monitor");
  return hasOnlyProbes && nodes.every(({ presence }) => presence === "online");
}
