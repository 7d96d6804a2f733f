// The scheduler's view of a CIB, from which crm_resource answers its queries.

import type { Element } from "../../kernel/cib/element.ts";
import { md5Hex } from "../../os/md5.ts";
import { localZone } from "../../os/time-zone.ts";
import { unpackCluster } from "../../services/scheduler/cluster.ts";
import { type Cluster, type Node, type Resource, Role, Variant } from "../../services/scheduler/state/state.ts";
import { collectNodes, isClone, stripInstance, topResource } from "../../services/scheduler/state/tree.ts";
import { resourceNotFound } from "./call.ts";

export function unpack(cib: Element): Cluster {
  const nowEpochSeconds = Math.floor(Date.now() / 1_000);
  return unpackCluster(cib, { nowEpochSeconds, md5Hex, timeZoneOffsetMinutes: localZone });
}

/** A resource and all within it, parents first. */
export function withDescendants(resource: Resource): Resource[] {
  return [resource, ...resource.children.flatMap(withDescendants)];
}

export function primitivesOf(resource: Resource): Resource[] {
  return withDescendants(resource).filter(({ children }) => children.length === 0);
}

/** An id without an instance number stands for the first instance. */
export function findInstance(cluster: Cluster, id: string): Resource | undefined {
  return cluster.resources
    .flatMap(withDescendants)
    .find((one) => one.id === id || one.historyId === id || stripInstance(one.id) === id);
}

export function requireInstance(cluster: Cluster, id: string): Resource {
  const found = findInstance(cluster, id);
  if (found === undefined) throw resourceNotFound(id);
  return found;
}

export function nodesOf(resource: Resource): Node[] {
  const nodes: Node[] = [];
  collectNodes(resource, "current", nodes);
  return nodes;
}

export function isPromoted(resource: Resource): boolean {
  return resource.methods.state(resource, true) === Role.Promoted;
}

/** The nodes of all instances that an id stands for. `promoted` is undefined unless the resource is promotable. */
export function whereabouts(cib: Element, id: string) {
  const cluster = unpack(cib);
  const named = requireInstance(cluster, id);
  const all = cluster.resources.flatMap(withDescendants).filter((one) => one === named || stripInstance(one.id) === id);
  const instances = isClone(named) ? named.children : all;
  const names = (some: readonly Resource[]) => [...new Set(some.flatMap(nodesOf).map(({ name }) => name))];
  return {
    active: names(all),
    promoted: topResource(named).promotable ? names(instances.filter(isPromoted)) : undefined,
    isClone: topResource(named).variant === Variant.Clone,
  };
}
