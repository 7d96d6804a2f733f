// The keys whose change makes a resource's page reload its details. Each load makes the node read the CIB, so the keys
// ignore the status of other resources.

import type { ClusterStatus, ResourceStatus } from "../../../model/status/schema.ts";
import { treeRows, withoutInstance } from "./tree.ts";

/** Selects the failures of a resource and its members. */
export function concerning(resource: ResourceStatus): (failure: { readonly resource: string }) => boolean {
  const ids = new Set(treeRows([resource]).map((row) => row.resource.id));
  return (failure) => ids.has(failure.resource) || ids.has(withoutInstance(failure.resource));
}

/**
 * Changes with the configuration, and with the resource's state and failures. It ignores what changes with each
 * monitor, and operations that are still pending.
 */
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

/**
 * Changes with quorum and the states of the nodes, on which the reasons for a placement depend too. It is undefined
 * during a failover; the page then keeps the previous key, and reloads once afterwards.
 */
export function settledNodesKey({ transition, nodes, quorum }: ClusterStatus): string | undefined {
  if (transition !== undefined || nodes.some(({ state }) => state === "unclean")) return undefined;
  return JSON.stringify([quorum.quorate, nodes.map(({ state }) => state)]);
}
