// Flattens and filters the tree of resources for its table.

import type { ResourceStatus } from "../../../model/status/schema.ts";

export interface TreeRow {
  readonly resource: ResourceStatus;
  /** The group and the clone around it, outermost first. */
  readonly parents: readonly ResourceStatus[];
}

/** One row for each resource at any depth, each before its members. */
export function treeRows(resources: readonly ResourceStatus[], parents: readonly ResourceStatus[] = []): TreeRow[] {
  return resources.flatMap((resource) => [
    { resource, parents },
    ...(resource.members.length === 0 ? [] : treeRows(resource.members, [...parents, resource])),
  ]);
}

/** Keeps the rows that match, and the rows of their groups and clones. */
export function filterRows(rows: readonly TreeRow[], matches: (row: TreeRow) => boolean): TreeRow[] {
  const kept = new Set<ResourceStatus>();
  for (const row of rows) if (matches(row)) for (const part of [row.resource, ...row.parents]) kept.add(part);
  return rows.filter(({ resource }) => kept.has(resource));
}

/** The nodes on which the resource or any of its members is active or has failed. */
export function nodesOf({ activities, members }: ResourceStatus): string[] {
  return [...new Set([...activities.map(({ node }) => node), ...members.flatMap(nodesOf)])];
}

export function primariesOf({ activities, members }: ResourceStatus): string[] {
  const own = activities.flatMap(({ node, role }) => (role === "Promoted" ? node : []));
  return [...own, ...members.flatMap(primariesOf)];
}

/** Strips the number from the id of a clone's instance. */
export function withoutInstance(id: string): string {
  return id.replace(/:\d+$/, "");
}

const KINDS = {
  primitive: "resource",
  group: "group",
  clone: "clone",
  promotable: "promotable clone",
  bundle: "bundle",
};

export function kindOf({ kind, agent }: ResourceStatus): string {
  return agent?.startsWith("stonith:") ? "fence device" : KINDS[kind];
}
