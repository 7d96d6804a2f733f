// The observed state of a CIB, from which crm_resource and crm_mon answer their queries.

import { highestRole, nodesOf } from "../../formats/status/conditions.ts";
import { findResource, type Resource, treeOf, withDescendants } from "../../formats/status/resources.ts";
import type { Element } from "../../kernel/cib/element.ts";
import { baseId } from "../../model/cib/resources.ts";
import { md5Hex } from "../../os/md5.ts";
import { localZone } from "../../os/time-zone.ts";
import type { Cluster, Node } from "../../services/scheduler/mod.ts";
import { readCluster } from "../../services/scheduler/read.ts";
import { resourceNotFound } from "./call.ts";

export function clusterOf(cib: Element, nowEpochMs = Date.now()): Cluster {
  const nowEpochSeconds = Math.floor(nowEpochMs / 1_000);
  return readCluster(cib, { nowEpochSeconds, md5Hex, timeZoneOffsetMinutes: localZone, asRecorded: true });
}

export function primitivesOf(resource: Resource): Resource[] {
  return withDescendants(resource).filter(({ instance }) => instance !== undefined);
}

export function requireResource(cluster: Cluster, id: string): Resource {
  const found = findResource(cluster, id);
  if (found === undefined) throw resourceNotFound(id);
  return found;
}

/** A bundle has no role; its content has. */
export function isPromoted(resource: Resource): boolean {
  return resource.definition.kind !== "bundle" && highestRole(resource) === "Promoted";
}

/** The node of a resource that runs on exactly one. */
export function onlyNodeOf(cib: Element, id: string): Node | undefined {
  const [node, ...others] = nodesOf(requireResource(clusterOf(cib), id));
  return others.length === 0 ? node : undefined;
}

export type Whereabouts = ReturnType<typeof whereabouts>;

/** The nodes of all instances that an id stands for. `promoted` is undefined unless the resource is promotable. */
export function whereabouts(cib: Element, id: string) {
  const cluster = clusterOf(cib);
  const named = requireResource(cluster, id);
  const all = treeOf(cluster).all.filter((resource) => resource === named || baseId(resource.id) === id);
  const names = (resources: readonly Resource[]) => [...new Set(resources.flatMap(nodesOf).map(({ name }) => name))];
  return {
    active: names(all),
    promoted: named.service.pool?.promotable ? names(all.flatMap(primitivesOf).filter(isPromoted)) : undefined,
  };
}
