// Details of fencing actions: unfencing digests and priority-fencing-delay.

import { millisecondsToSeconds } from "../../../model/values/duration.ts";
import type { Cluster, Node, Resource } from "../state/state.ts";
import { compareFencingDigest } from "./digests.ts";

function unfencingDevices(resources: readonly Resource[], found: Resource[]): Resource[] {
  for (const resource of resources) {
    if (resource.children.length > 0) unfencingDevices(resource.children, found);
    else if (!resource.fenceDevice) continue;
    else if (resource.needsUnfencing || resource.meta.get("provides")?.toLowerCase() === "unfencing") {
      found.unshift(resource);
    }
  }
  return found;
}

/** The digests of the unfencing devices, and whether they changed since the node was last unfenced. */
export function unfencingDigests(cluster: Cluster, node: Node): { all: string; secure: string; changed: boolean } {
  let all = "";
  let secure = "";
  let changed = false;
  for (const device of unfencingDevices(cluster.resources, [])) {
    const agent = device.type ?? "";
    const digests = compareFencingDigest(cluster, device, agent, node);
    if (digests.verdict === "mismatch") {
      changed = true;
      cluster.notices.push(`notice: Unfencing node ${node.name} because the definition of ${device.id} changed`);
    }
    all += `${device.id}:${agent}:${digests.all()},`;
    secure += `${device.id}:${agent}:${digests.secure() ?? ""},`;
  }
  return { all, secure, changed };
}

/** True if the members' resource priorities differ, so that one side's fencing is delayed. */
export function priorityDecides(cluster: Cluster): boolean {
  if (cluster.properties.priorityFencingMs === 0) return false;
  const priorities = cluster.nodes.filter((node) => !node.remoteKind).map((node) => node.priority);
  return Math.min(...priorities) !== Math.max(...priorities);
}

/** The delay in seconds before fencing the higher-priority side of an even split. */
export function priorityFencingDelay(cluster: Cluster, node: Node): number {
  if (node.remoteKind || node.online) return 0;
  const members = cluster.nodes.filter((other) => !other.remoteKind);
  const online = members.filter((other) => other.online).length;
  if (online > Math.floor(members.length / 2)) return 0;
  const priorities = members.map((other) => other.priority);
  const top = Math.max(...priorities);
  if (Math.min(...priorities) === top || node.priority < top) return 0;
  return millisecondsToSeconds(cluster.properties.priorityFencingMs);
}
