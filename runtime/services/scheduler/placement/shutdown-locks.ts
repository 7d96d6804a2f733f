// Shutdown locks: a resource waits for its cleanly shut down node, for up to shutdown-lock-limit.

import { millisecondsToSeconds } from "../../../model/values/duration.ts";
import { INFINITY, leadingInteger } from "../../../model/values/score.ts";
import { clearHistory } from "../action/actions.ts";
import { recheckBy } from "../state/attributes.ts";
import { addLocation } from "../state/location-scores.ts";
import type { Cluster, Node, Resource } from "../state/state.ts";
import { nodeAttribute } from "../state/tree.ts";

function shutdownTime(cluster: Cluster, node: Node): number {
  const text = nodeAttribute(node, "shutdown", undefined, "current");
  return (text === undefined ? 0 : (leadingInteger(text) ?? 0)) || cluster.now;
}

export function lockToNode(cluster: Cluster, resource: Resource): void {
  if (resource.fenceDevice || resource.remoteConnection) return;
  const [only] = resource.activeNodes;
  if (resource.lockNode !== undefined) {
    if (resource.activeNodes.length > 0) {
      // It is active again, so the lock is obsolete.
      clearHistory(cluster, resource, resource.lockNode);
      resource.lockNode = undefined;
      resource.lockTime = 0;
    }
  } else if (only !== undefined && resource.activeNodes.length === 1 && only.shutdown && !only.unclean) {
    resource.lockNode = only;
    resource.lockTime = shutdownTime(cluster, only);
  }
  if (resource.lockNode === undefined) return;
  const limit = cluster.properties.shutdownLockMs;
  const until = limit > 0 ? resource.lockTime + millisecondsToSeconds(limit) + 1 : undefined;
  if (until !== undefined) recheckBy(cluster, until);
  for (const node of cluster.sortedNodes) {
    if (node !== resource.lockNode) addLocation(resource, node, -INFINITY);
  }
  cluster.explain?.locked(resource, resource.lockNode, until);
}
