// Default resource stickiness. Without it, the scheduler rebalances healthy services whenever a node returns or a
// resource moves.

import { childNamed, type Element } from "../../kernel/cib/element.ts";
import { INITIAL_STICKINESS } from "../../model/as-code/unmentioned.ts";
import { configuredDefaults, defaultEdits } from "../../model/edits/meta.ts";
import { Change } from "../change/change.ts";
import type { Session } from "../session.ts";

export const STICKINESS = INITIAL_STICKINESS.name;

/**
 * Gives a new cluster the smallest stickiness: it beats load balancing, and loses to any location preference above 1
 * for each resource.
 */
export async function setInitialStickiness(session: Session): Promise<void> {
  await new Change(session, {
    edit: (cib) => defaultEdits(cib, "resources", STICKINESS, INITIAL_STICKINESS.value),
  }).apply();
}

/**
 * Whether a primitive or group has no configured stickiness, neither its own nor a default. Clones are sticky by
 * default. A resource's own stickiness, even 0, counts as the operator's choice.
 */
export function mayRebalance(cib: Element): boolean {
  const resources = childNamed(childNamed(cib, "configuration"), "resources")?.children ?? [];
  const movable = resources.filter(({ name }) => name === "primitive" || name === "group");
  return !movable.every(isSticky) && configuredDefaults(cib, "resources")[STICKINESS] === undefined;
}

function isSticky({ attributes, children }: Element): boolean {
  return attributes["name"] === STICKINESS || children.some(isSticky);
}
