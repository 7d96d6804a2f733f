// A transition loop: the cluster repeats the same actions without a new cause. The coordinator publishes it as a
// transient attribute of its own node, which nodes of every release replicate.

import { oneLine } from "../one-line.ts";
import type { NodeStatus } from "../status/schema.ts";

/** The resources of the loop, as an abridged list. Unset while there is no loop. */
export const LOOP_ATTRIBUTE = "systole-transition-loop";

/**
 * The resources of the present loop, if any. Only the coordinator's attribute counts: that of a former coordinator may
 * still be in the status.
 */
export function loopingResources(nodes: readonly NodeStatus[]): string | undefined {
  const resources = nodes.find(({ coordinator }) => coordinator)?.attributes[LOOP_ATTRIBUTE];
  return resources === undefined ? undefined : oneLine(resources);
}

/** For the event, and for the problem in the status. */
export function describeLoop(resources: string) {
  const title = `The cluster repeats the same actions on ${resources}`;
  const cause = "No new failure or change explains that, so it is a bug in the scheduler or in an agent.";
  const fix =
    'Save the evidence with "systole report". "systole resource unmanage ID" then ends the actions on a resource.';
  return { title, cause, fix, message: `${title}. ${cause} ${fix}` };
}
