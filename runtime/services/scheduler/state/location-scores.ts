// Adds location scores to a resource and its descendants.

import { INFINITY } from "../../../model/values/score.ts";
import { add, fullTable } from "./node-table.ts";
import { type Cluster, type Node, ProbeMode, type Resource } from "./state.ts";

export function addLocation(resource: Resource, node: Node, score: number): void {
  for (const child of resource.children) addLocation(child, node, score);
  add(resource.allowed, node, score);
}

export function addLocationEverywhere(cluster: Cluster, resource: Resource, score: number): void {
  for (const node of cluster.sortedNodes) addLocation(resource, node, score);
  if (score === -INFINITY) resource.assigned = undefined;
}

export function banEverywhere(cluster: Cluster, resource: Resource): void {
  addLocationEverywhere(cluster, resource, -INFINITY);
}

/** Bans all nodes, discarding the previous scores. */
export function replaceWithBan(cluster: Cluster, resource: Resource): void {
  resource.allowed = fullTable(cluster);
  for (const node of cluster.nodes) resource.allowed.scores[node.index] = -INFINITY;
}

/** In a symmetric cluster all nodes are allowed initially; a guest's connection is allowed everywhere in any cluster. */
export function addDefaultScores(cluster: Cluster, resource: Resource): void {
  const { symmetric } = cluster.properties;
  if (!symmetric && !(resource.remoteConnection && resource.meta.has("container"))) return;
  for (const node of cluster.sortedNodes) {
    if (symmetric) addDefault(resource, node);
    else addLocation(resource, node, 0);
  }
}

function addDefault(resource: Resource, node: Node): void {
  if (resource.exclusiveProbes || node.baseProbe === ProbeMode.Never) return;
  for (const child of resource.children) addDefault(child, node);
  add(resource.allowed, node, 0);
}
