// Finds the resources that keep failing on a node, from the status alone: a wait may begin between two failures.

import { prerequisitesOf } from "../../model/dependencies.ts";
import { crashesAttribute, isInRow, readCrashes } from "../../model/records/crash-loop.ts";
import type { FailedOperation } from "../../model/status/schema.ts";
import { INFINITY } from "../../model/values/score.ts";
import { isRecovering } from "./scope.ts";
import type { Snapshot } from "./snapshot.ts";

/**
 * The failed operations that have followed an earlier failure on their node, and are so recent that another failure
 * would still count as consecutive.
 */
export function repeatedFailures({ status }: Snapshot): FailedOperation[] {
  return status.failedOperations.filter(({ resource, node, intervalMs }) => {
    const { count = 0, lastFailureEpochSeconds = 0 } =
      status.failures.find((failure) => failure.resource === resource && failure.node === node) ?? {};
    if (!isInRow(status.epochMs / 1000 - lastFailureEpochSeconds, intervalMs)) return false;

    // The node counts consecutive failures only for recurring monitors. For other operations, use the fail count.
    const attributes = status.nodes.find(({ name }) => name === node)?.attributes;
    return intervalMs > 0 ? readCrashes(attributes?.[crashesAttribute(resource)]) > 1 : count > 1 && count < INFINITY;
  });
}

/**
 * Returns a filter that leaves out the resources that are being recovered from a repeated failure, and their
 * dependents. That work may never end.
 */
export function outsideFailureLoops(now: Snapshot): (resource: string) => boolean {
  const failing = repeatedFailures(now).map(({ resource }) => now.primitiveOf(resource));
  const looping = new Set(failing.filter((id) => isRecovering(now, id)));
  if (looping.size === 0) return () => true;

  return (resource) => {
    const id = now.primitiveOf(resource);
    return ![id, ...prerequisitesOf(now.cib, id)].some((primitive) => looping.has(primitive));
  };
}
