// `systole status --check`: the levels and the counts for monitoring systems.

import { countsAsRunning, isLeaf, isRemote, promotablePrimitives } from "../../model/status/kinds.ts";
import type { ClusterStatus, NodeStatus, ResourceStatus } from "../../model/status/schema.ts";

/** Indexed by the exit codes of monitoring plugins. */
export const LEVELS = ["OK", "WARNING", "CRITICAL", "UNKNOWN"] as const;
export type Level = 0 | 1 | 2 | 3;

/** A node that could host a replica. */
export interface ReplicaSlot {
  readonly resource: string;
  readonly node: string;
}

/**
 * The online nodes without a report from a promotable resource that reports elsewhere. Only the scheduler knows whether
 * a replica belongs there.
 */
export function silentSlots({ resources, nodes }: ClusterStatus): ReplicaSlot[] {
  const online = nodes.filter(({ state }) => state === "online");
  return promotablePrimitives(resources).flatMap(({ id, activities }) => {
    const reporting = activities.filter(({ detail, figures }) => (detail ?? figures) !== undefined);
    const silent = online.filter(({ name }) => !reporting.some(({ node }) => node === name));
    return reporting.length === 0 ? [] : silent.map(({ name }) => ({ resource: id, node: name }));
  });
}

/** How many members, and how many remote and guest nodes, are online. */
export function countOnline(
  nodes: readonly NodeStatus[],
): Record<"members" | "remotes", { online: number; all: number }> {
  const count = (some: readonly NodeStatus[]) => ({
    online: some.filter(({ state }) => state === "online").length,
    all: some.length,
  });
  return { members: count(nodes.filter(({ kind }) => kind === "member")), remotes: count(nodes.filter(isRemote)) };
}

export function countRunning(resources: readonly ResourceStatus[]): { readonly running: number; readonly all: number } {
  let running = 0;
  let all = 0;
  for (const { kind, activities, members } of resources) {
    const below = countRunning(members);
    const runs = activities.some((activity) => countsAsRunning(activity) && !activity.failed);
    const counts = isLeaf({ kind, members });
    running += below.running + (counts && runs ? 1 : 0);
    all += below.all + (counts ? 1 : 0);
  }
  return { running, all };
}
