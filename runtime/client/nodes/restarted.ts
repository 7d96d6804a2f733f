// Warnings about members that answer, and wait for their fence.

import { someNames } from "../../advice/forecast/wording.ts";
import type { ClusterStatus, ResourceStatus } from "../../model/status/schema.ts";

export const FENCE_REMEDY = 'Run "systole status" to see what holds up the fence.';

export function restartedNodes({ nodes }: ClusterStatus): string[] {
  return nodes.filter(({ restartedUnclean }) => restartedUnclean).map(({ name }) => name);
}

/** The quorum stops protecting a node that shuts down, and what is blocked there cannot be stopped. */
export function releasedFenceDangers({ nodes, resources }: ClusterStatus, leaving: string): string[] {
  const { waitingFence } = nodes.find(({ name }) => name === leaving) ?? {};
  const isBlocked = ({ activities, members }: ResourceStatus): boolean =>
    members.some(isBlocked) || activities.some(({ node, blocked }) => blocked && node === leaving);
  if (waitingFence === undefined || waitingFence.obstacle === "maintenance" || !resources.some(isBlocked)) return [];

  return [
    `${leaving} will be fenced with all its services, because ${waitingFence.cause}. To avoid that, first stop each blocked service by hand, and run "systole resource cleanup ID".`,
  ];
}

/** Such a node cannot be probed, so it holds up every start. It cannot leave either. */
export function awaitedFenceDangers(status: ClusterStatus, leaving: string): string[] {
  const restarted = restartedNodes(status);
  if (restarted.length === 0) return [];

  const text = restarted.includes(leaving)
    ? `${leaving} has restarted without a clean stop, so its stop waits until it is fenced.`
    : `A service that stops on ${leaving} cannot start elsewhere before the fence of ${someNames(restarted)}, which is due after a restart without a clean stop.`;
  return [`${text} ${FENCE_REMEDY}`];
}
