// The nodes as candidates: their availability, health and capacity, and the hosts of guests.

import { childNamed } from "../../../kernel/cib/element.ts";
import { addScores, parseScore } from "../../../model/values/score.ts";
import type { Cluster } from "../compile/cluster.ts";
import type { Instance, Node } from "../observe/state.ts";
import type { Unavailability } from "./placement.ts";

/** Why the node runs nothing. A remote or guest node is `reachable` if its connection has a node. */
export function unavailability(
  cluster: Cluster,
  node: Node,
  reachable = node.presence === "online",
): Unavailability | undefined {
  // A guest is fenced by the restart of its host resource, and is usable again afterwards.
  if (cluster.distrusted.has(node) && !(node.kind === "guest" && reachable)) return "unclean";
  if (node.presence === "pending") return "pending";
  if (!reachable) return node.kind === "guest" ? "host-stopped" : "offline";
  if (node.leaving) return "leaving";
  if (node.standby !== undefined) return "standby";
  return node.maintenance ? "maintenance" : undefined;
}

export function isBundleNode(cluster: Cluster, node: Node): boolean {
  return cluster.links.get(node)?.connection.service.definition.kind === "bundle";
}

/** The `score` of its node element, which every resource starts from. */
export function baseScoreOf({ definitions }: Cluster, node: Node): number {
  const element = childNamed(childNamed(definitions.configuration, "nodes"), "node", node.id);
  return parseScore(element?.attributes["score"] ?? "0") ?? 0;
}

/** The sum of the node's #health attributes. */
export function healthOf(cluster: Cluster, node: Node): number {
  const { healthStrategy, healthBase, colors } = cluster.definitions.properties;
  if (healthStrategy === "none") return 0;

  let health = healthStrategy === "progressive" ? healthBase : 0;
  for (const [name, value] of node.attributes) {
    if (name.startsWith("#health")) health = addScores(health, parseScore(value, colors) ?? 0);
  }
  return health;
}

/** The value by which a colocation compares nodes. */
export function siteOf(node: Node, attribute: string): string | undefined {
  return attribute === "#uname" ? node.name : node.attributes.get(attribute)?.toLowerCase();
}

/** Subtracts the instance's utilization from a node's free capacity. */
export function take(free: Map<string, number>, { primitive }: Instance): void {
  for (const [name, amount] of primitive.utilization)
    if (free.has(name)) free.set(name, (free.get(name) ?? 0) - amount);
}
