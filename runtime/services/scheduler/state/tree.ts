// Queries on the resource tree and on nodes: ancestors, instances, guests, and locations.

import { type Cluster, type Node, type Resource, Variant } from "./state.ts";

export function isClone(resource: Resource | undefined): resource is Resource {
  return resource?.variant === Variant.Clone;
}

export function isGroup(resource: Resource | undefined): resource is Resource {
  return resource?.variant === Variant.Group;
}

export function isBundle(resource: Resource | undefined): resource is Resource {
  return resource?.variant === Variant.Bundle;
}

export function isPrimitive(resource: Resource | undefined): resource is Resource {
  return resource?.variant === Variant.Primitive;
}

export function isAnonymousClone(resource: Resource | undefined): resource is Resource {
  return isClone(resource) && !resource.unique;
}

export function isUniqueClone(resource: Resource | undefined): resource is Resource {
  return isClone(resource) && resource.unique;
}

/** The outermost ancestor, not counting a bundle. */
export function topResource(resource: Resource): Resource {
  let top = resource;
  while (top.parent !== undefined && top.parent.variant !== Variant.Bundle) top = top.parent;
  return top;
}

export function outermost(resource: Resource): Resource {
  let top = resource;
  while (top.parent !== undefined) top = top.parent;
  return top;
}

/** True for a bundle too. */
export function isBundled(resource: Resource): boolean {
  return outermost(resource).variant === Variant.Bundle;
}

export function contains(ancestor: Resource, resource: Resource): boolean {
  for (let parent = resource.parent; parent !== undefined; parent = parent.parent) {
    if (parent === ancestor) return true;
  }
  return false;
}

/** A container or virtual machine that another resource launches. */
export function isGuestNode(node: Node | undefined): boolean {
  return node?.remote?.launcher !== undefined && node.remoteKind;
}

export function isBundleNode(node: Node): boolean {
  return isGuestNode(node) && node.remote !== undefined && isBundled(node.remote);
}

/** A remote node that is not a guest. */
export function isRemoteMachine(node: Node | undefined): boolean {
  return node?.remoteKind === true && node.remote?.launcher === undefined;
}

export function launcherOf(node: Node): Resource | undefined {
  return node.remoteKind ? node.remote?.launcher : undefined;
}

export function currentNode(resource: Resource): Node | undefined {
  return resource.methods.activeNode(resource).node;
}

/** Adds the distinct nodes of a resource and its descendants to a list. */
export function collectNodes(resource: Resource, kind: "current" | "assigned" | "pending", list: Node[]): void {
  if (resource.children.length > 0) {
    for (const child of resource.children) collectNodes(child, kind, list);
    return;
  }
  if (kind === "assigned") {
    addOnce(resource.assigned, list);
    return;
  }
  for (const node of resource.activeNodes) addOnce(node, list);
  if (kind === "pending") addOnce(resource.pendingNode, list);
}

function addOnce(node: Node | undefined, list: Node[]): void {
  if (node !== undefined && !list.includes(node)) list.push(node);
}

/** The single node of a resource and its descendants; undefined if there are none or several. */
export function onlyNode(resource: Resource, kind: "current" | "assigned"): Node | undefined {
  if (resource.children.length === 0) {
    if (kind === "assigned") return resource.assigned;
    return resource.activeNodes.length === 1 ? resource.activeNodes[0] : undefined;
  }
  const list: Node[] = [];
  collectNodes(resource, kind, list);
  return list.length === 1 ? list[0] : undefined;
}

export function anyIn(resource: Resource, condition: (resource: Resource) => boolean): boolean {
  return condition(resource) || resource.children.some((child) => anyIn(child, condition));
}

/** "a:12" -> "a". */
export function stripInstance(id: string): string {
  const colon = /^(.+):\d*$/.exec(id);
  return colon?.[1] ?? id;
}

/** Case-insensitive. */
export function findNode(cluster: Cluster, name: string | undefined): Node | undefined {
  return name === undefined ? undefined : cluster.nodeByName.get(name.toLowerCase());
}

/** The bundled resource's instance in this container. */
export function insideContainer(instance: Resource): Resource | undefined {
  const bundle = outermost(instance).bundle;
  return bundle?.replicas.find((replica) => replica.container === instance)?.child;
}

/** The guest connection that a resource launches, if any. */
export function guestConnectionIn(cluster: Cluster, resource: Resource | undefined): Resource | undefined {
  if (resource === undefined || !cluster.haveRemoteNodes) return undefined;
  return resource.launched.find((launched) => launched.remoteConnection);
}

/** A node attribute. With target "host" on a guest node, that of its container's host. */
export function nodeAttribute(
  node: Node | undefined,
  name: string,
  target: string | undefined,
  kind: "current" | "assigned",
): string | undefined {
  if (node === undefined) return undefined;
  if (target?.toLowerCase() !== "host" || !isGuestNode(node)) return node.attributes.get(name);
  const container = launcherOf(node);
  const host = kind === "assigned" ? container?.assigned : container?.activeNodes[0];
  return host?.attributes.get(name);
}

/** The first resource with this id or history id. */
export function findResource(cluster: Cluster, id: string): Resource | undefined {
  const byId = cluster.resourcesById.get(id);
  const byHistory = cluster.resourcesByHistoryId.get(id);
  if (byHistory === undefined) {
    if (byId === undefined || byId.length === 1) return byId?.[0];
    return first(byId);
  }
  return first([...(byId ?? []), ...byHistory.filter((resource) => resource.historyId === id)]);
}

function first(candidates: readonly Resource[]): Resource | undefined {
  let best: Resource | undefined;
  for (const candidate of candidates) {
    if (best === undefined || comesBefore(candidate, best)) best = candidate;
  }
  return best;
}

function comesBefore(one: Resource, other: Resource): boolean {
  const difference = outermost(one).position - outermost(other).position;
  return difference < 0 || (difference === 0 && one.serial < other.serial);
}

/** All resources with this id or history id, last first. */
export function resourcesMatching(cluster: Cluster, id: string): Resource[] {
  const found = new Set<Resource>(cluster.resourcesById.get(id) ?? []);
  for (const resource of cluster.resourcesByHistoryId.get(id) ?? []) {
    if (resource.historyId === id) found.add(resource);
  }
  if (found.size <= 1) return [...found];
  return [...found].sort((one, other) => (comesBefore(one, other) ? 1 : -1));
}

export function setHistoryId(cluster: Cluster, resource: Resource, id: string | undefined): void {
  resource.historyId = id;
  if (id === undefined) return;
  const list = cluster.resourcesByHistoryId.get(id);
  if (list === undefined) cluster.resourcesByHistoryId.set(id, [resource]);
  else if (!list.includes(resource)) list.push(resource);
}

export function wasProbed(resource: Resource, node: Node): boolean {
  return resource.probed !== undefined && resource.probed[node.index] === 1;
}

export function isActiveOn(resource: Resource, node: Node): boolean {
  return resource.activeNodes.includes(node);
}
