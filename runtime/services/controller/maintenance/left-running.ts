// Prevents a second start of services left running on a node that left in maintenance. Its history stays in the status
// although it is down.

import type { Element } from "../../../kernel/cib/element.ts";
import { primitivesIn } from "../../../model/cib/resources.ts";
import { configSection } from "../../../model/cib/sections.ts";
import { nodeState } from "../../../model/cib/status-section.ts";
import { isConnection } from "../../remote/messages.ts";
import type { GraphAction } from "../../transition.ts";
import { activeResources, isPromotedOn } from "../status/history.ts";
import { type ConfiguredNode, isDown } from "../status/node-states.ts";

/** The absent node that still runs what this action would activate. */
export function nodeWithLeftover(
  cib: Element,
  nodes: readonly ConfiguredNode[],
  { primitive, operation }: GraphAction,
): ConfiguredNode | undefined {
  if (primitive === undefined || isConnection(primitive)) return undefined;
  return nodes.find(({ id }) => {
    const state = nodeState(cib, `${id}`);
    if (state === undefined || !isDown(state) || !activeResources(cib, `${id}`).includes(primitive.id)) return false;
    // A clone may run on every node, but must not get an extra promoted instance.
    return operation === "promote" ? isPromotedOn(cib, `${id}`, primitive.id) : !isCloned(cib, primitive.id);
  });
}

export function formatLeftover(resource: string, node: string): string {
  const remedy = `Start ${node} again, or switch it off and run "systole fence confirm ${node}"`;
  return `${resource} was left running on ${node}, which is offline, so it is not started anywhere else. ${remedy}`;
}

function isCloned(cib: Element, id: string): boolean {
  const holds = (parent: Element): boolean => primitivesIn(parent).some(({ attributes }) => attributes["id"] === id);
  const resources = configSection(cib, "resources")?.children ?? [];
  return resources.some((child) => ["clone", "master"].includes(child.name) && holds(child));
}
