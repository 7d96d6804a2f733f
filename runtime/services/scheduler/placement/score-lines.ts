// Records the score and utilization tables, if they were requested.

import { compareNames } from "../../../model/values/text.ts";
import type { ScoreLine } from "../result.ts";
import { ABSENT } from "../state/node-table.ts";
import type { Cluster, Node, Resource } from "../state/state.ts";
import { isBundleNode, onlyNode } from "../state/tree.ts";

export function recordScores(cluster: Cluster, step: ScoreLine["step"], resource: Resource): void {
  if (cluster.scores === undefined || resource.removed) return;
  const nodes = cluster.nodes.filter((node) => (resource.allowed.scores[node.index] ?? ABSENT) !== ABSENT);
  nodes.sort((one, other) => compareNames(one.name, other.name));
  for (const node of nodes) {
    const score = resource.allowed.scores[node.index] ?? 0;
    cluster.scores.push({ step, resource: resource.id, node: node.name, score });
  }
  for (const child of resource.children) recordScores(cluster, step, child);
}

export function recordPromotion(cluster: Cluster, resource: Resource): void {
  cluster.scores?.push({
    step: "promotion",
    resource: resource.id,
    node: onlyNode(resource, "assigned")?.name ?? "none",
    score: resource.promotionPriority,
  });
}

export function recordCapacities(cluster: Cluster, step: "original" | "remaining"): void {
  if (cluster.capacities === undefined) return;
  for (const node of cluster.sortedNodes) {
    // A bundle node has no capacity of its own.
    if (isBundleNode(node)) continue;
    cluster.capacities.push({ step, node: node.name, amounts: [...node.utilization] });
  }
}

/** Records a resource's utilization on the node that it was just assigned to. */
export function recordUtilization(cluster: Cluster, resource: Resource, node: Node): void {
  if (cluster.capacities === undefined) return;
  const amounts = [...resource.utilization];
  cluster.capacities.push({ step: "used", resource: resource.id, node: node.name, amounts });
}
