// Warnings for the stop of a node while a member that still responds is waiting to be fenced, as after a restart
// without a clean stop.

import { someNames } from "../../advice/forecast/wording.ts";
import type { ClusterStatus, ResourceStatus } from "../../model/status/schema.ts";

export const FENCE_REMEDY = 'Run "systole status" to see what holds up the fence.';

export function restartedNodes({ nodes }: ClusterStatus): string[] {
  return nodes.filter(({ restartedUnclean }) => restartedUnclean).map(({ name }) => name);
}

/**
 * Warns that a node with blocked services will be fenced if it stops. A fence can be put off because the others need
 * the node's vote, but not once the node shuts down, and its blocked services cannot be stopped.
 */
export function releasedFenceDangers({ nodes, resources }: ClusterStatus, leaving: string): string[] {
  const { waitingFence } = nodes.find(({ name }) => name === leaving) ?? {};
  const isBlocked = ({ activities, members }: ResourceStatus): boolean =>
    members.some(isBlocked) || activities.some(({ node, blocked }) => blocked && node === leaving);
  if (waitingFence === undefined || waitingFence.obstacle === "maintenance" || !resources.some(isBlocked)) return [];

  return [
    `${leaving} will be fenced with all its services, because ${waitingFence.cause}. A failed stop is tried again first. To be sure, stop each blocked service by hand, and run "systole resource cleanup ID".`,
  ];
}

/**
 * Warns if a node has restarted without a clean stop. Until it is fenced, it cannot be probed, which holds up every
 * start, and it cannot leave.
 */
export function awaitedFenceDangers(status: ClusterStatus, leaving: string): string[] {
  const restarted = restartedNodes(status);
  if (restarted.length === 0) return [];

  const text = restarted.includes(leaving)
    ? `${leaving} has restarted without a clean stop, so its stop waits until it is fenced.`
    : `A service that stops on ${leaving} cannot start elsewhere before the fence of ${someNames(restarted)}, which is due after a restart without a clean stop.`;
  return [`${text} ${FENCE_REMEDY}`];
}
