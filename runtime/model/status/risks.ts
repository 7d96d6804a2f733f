// The messages about nodes in the `problems` of a status. problems/nodes.ts has the same in parts.

import type { ClusterStatus, FencingRecord, NodeStatus } from "./schema.ts";

export function unfenceableMessage({ name, unfenceable }: NodeStatus): string[] {
  if (unfenceable === undefined) return [];
  return [`No device can fence ${name}, so its services cannot fail over if it is lost. ${unfenceable}`];
}

export function lowDiskMessage({ name, diskFreeBelowMiB }: NodeStatus): string[] {
  if (diskFreeBelowMiB === undefined) return [];
  return [
    `The state disk of ${name} is nearly full: less than ${diskFreeBelowMiB} MiB are free. A node that cannot write there leaves the cluster. Free some space.`,
  ];
}

/** The last completed fence of a node, if it failed: however old it is, and during retries. */
export function failedFence({ fencingHistory }: ClusterStatus, node: string): FencingRecord | undefined {
  const last = fencingHistory.findLast(({ target, state }) => target === node && state !== "pending");
  return last?.state === "failed" ? last : undefined;
}

export function failedFences(status: ClusterStatus): string[] {
  return status.nodes.flatMap(({ name, state }) => {
    const fence = state === "unclean" ? failedFence(status, name) : undefined;
    if (fence === undefined) return [];
    return `${name} could not be fenced (${fence.text ?? "no reason was given"}), so its resources are not recovered. Repair the fence device, or power ${name} off and confirm it with "systole fence confirm ${name}".`;
  });
}
