// Warnings about members that have restarted without a clean stop, and wait for their fence.

import type { ClusterStatus } from "../../model/status/schema.ts";
import { someNames } from "../what-if/wording.ts";

export const FENCE_REMEDY = 'Run "systole status" to see what holds up the fence.';

export function restartedNodes({ nodes }: ClusterStatus): string[] {
  return nodes.filter(({ restartedUnclean }) => restartedUnclean).map(({ name }) => name);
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
