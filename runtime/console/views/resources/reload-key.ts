// Decides when a resource's page reads the CIB again. That costs the node, so the status updates of other resources do
// not count.

import type { ClusterStatus, ResourceStatus } from "../../../model/status/schema.ts";
import { treeRows, withoutInstance } from "./tree.ts";

/** Selects the failures of a resource and its members. */
export function concerning(resource: ResourceStatus): (failure: { readonly resource: string }) => boolean {
  const ids = new Set(treeRows([resource]).map((row) => row.resource.id));
  return (failure) => ids.has(failure.resource) || ids.has(withoutInstance(failure.resource));
}

/** Leaves out what changes with each monitor, and operations that are still pending. */
export function resourceKey(status: ClusterStatus, resource: ResourceStatus): string {
  const activities = treeRows([resource]).map(({ resource: { activities, unprobedOn } }) => [
    unprobedOn === undefined,
    activities.flatMap(({ node, role, failed, blocked, unclean, unknown, pending }) =>
      pending === "starting" ? [] : [node, role, failed, blocked, unclean, unknown],
    ),
  ]);
  const { adminEpoch, epoch } = status.version;
  return JSON.stringify([adminEpoch, epoch, activities, status.failures.filter(concerning(resource))]);
}

/** The reasons also name other nodes. Undefined during a failover, so that they are read once, after it. */
export function settledNodesKey({ transition, nodes, quorum }: ClusterStatus): string | undefined {
  if (transition !== undefined || nodes.some(({ state }) => state === "unclean")) return undefined;
  return JSON.stringify([quorum.quorate, nodes.map(({ state }) => state)]);
}
