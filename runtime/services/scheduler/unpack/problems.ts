// Reports configuration errors found while unpacking, and caps instance counts so that a typo cannot exhaust memory.

import { CIB_LIMITS } from "../../../model/validate/limits.ts";
import type { Cluster, Resource } from "../state/state.ts";

export function reportError(cluster: Cluster, code: string, element: string, text: string): void {
  cluster.problems.push({ severity: "error", code, element, text });
}

export function limitedInstances(cluster: Cluster, resource: Resource, option: string, count: number): number {
  const limit = option === "replicas" ? CIB_LIMITS.bundleReplicas : CIB_LIMITS.cloneInstances;
  if (count <= limit) return count;
  cluster.problems.push({
    severity: "error",
    code: "too-many-instances",
    element: resource.id,
    text: `"${resource.id}" asks for ${count} instances, more than the ${limit} that are planned at most; the others are left out. Lower its ${option}.`,
  });
  return limit;
}
