// Without stickiness, the scheduler rebalances healthy services whenever a node returns or another resource changes its node.

import type { ApiClient } from "../../../client/connection.ts";
import { childNamed, type Element } from "../../../kernel/cib/element.ts";
import { defaultEdits, defaultsThatAreSet } from "../../../model/edits/meta.ts";
import type { CliIo } from "../../io.ts";
import { authorOf, change, queryCib } from "../../session.ts";

const STICKINESS = "resource-stickiness";

/** Gives a new cluster the smallest stickiness: it beats load balancing, and loses to any location preference above 1 for each resource. */
export async function setInitialStickiness(io: CliIo, client: ApiClient): Promise<void> {
  await change(client, authorOf(io, { yes: true }), (cib) => defaultEdits(cib, "resources", STICKINESS, "1"));
}

/** Warns before `stop --keep-services` that the node's return can move services. */
export async function warnWithoutStickiness(io: CliIo, client: ApiClient): Promise<void> {
  // A node that cannot answer must still be stoppable.
  const running = await queryCib(client).catch(() => undefined);
  if (running === undefined || !mayRebalance(running.cib)) return;
  io.err(
    `Warning: No default stickiness is set, so services may be rebalanced when this node returns. To prevent that: systole defaults set ${STICKINESS} 1\n`,
  );
}

/** Clones are sticky by default. A resource with a stickiness of its own is as the administrator wants it. */
export function mayRebalance(cib: Element): boolean {
  const resources = childNamed(childNamed(cib, "configuration"), "resources")?.children ?? [];
  const movable = resources.filter(({ name }) => name === "primitive" || name === "group");
  return !movable.every(isSticky) && defaultsThatAreSet(cib, "resources")[STICKINESS] === undefined;
}

function isSticky({ attributes, children }: Element): boolean {
  return attributes["name"] === STICKINESS || children.some(isSticky);
}
