// A loop of transitions. The coordinator publishes it as a transient attribute of its own node, which nodes of every
// release replicate.

import { oneLine } from "../one-line.ts";
import type { NodeStatus } from "../status/schema.ts";
import type { Problem } from "../status/problem-schema.ts";
import { problem } from "../../advice/table.ts";

/** The resources of the loop, as an abridged list. Unset while there is no loop. */
export const LOOP_ATTRIBUTE = "systole-transition-loop";

/** The attribute of a former coordinator is outdated: a successor of an earlier release does not remove it. */
export function loopProblems(nodes: readonly NodeStatus[]): Problem[] {
  const resources = nodes.find(({ coordinator }) => coordinator)?.attributes[LOOP_ATTRIBUTE];
  return resources === undefined ? [] : [problem("transition-loop", oneLine(resources))];
}
