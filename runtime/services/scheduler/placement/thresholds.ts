// migration-threshold: bans a resource from a node after that many failures.

import { failureCount } from "../action/fail-counts.ts";
import type { Cluster, Node, Resource } from "../state/state.ts";
import { topResource } from "../state/tree.ts";

/** The resource to ban from the node, if the threshold is reached. */
export function thresholdReached(cluster: Cluster, resource: Resource, node: Node): Resource | undefined {
  if (resource.banAfterFailures === 0 || resource.ignoreFailure) return undefined;
  const { count } = failureCount(cluster, resource, node, { effective: true, launched: true });
  if (count <= 0 || resource.banAfterFailures - count > 0) return undefined;
  return resource.unique ? resource : topResource(resource);
}
