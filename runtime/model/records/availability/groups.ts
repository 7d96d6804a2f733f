// Finds the group that a resource belongs to, for the availability record (record.ts), the cluster's account of
// outages.

import { memoize } from "../../../kernel/objects.ts";
import { baseId } from "../../cib/resources.ts";
import type { ResourceStatus } from "../../status/schema.ts";

const groupsByMember = memoize((tree: readonly ResourceStatus[]) => new Map(tree.flatMap(memberships)));

function memberships(resource: ResourceStatus): [member: string, group: ResourceStatus][] {
  const { kind, members } = resource;
  return kind === "group" ? members.map(({ id }) => [id, resource]) : members.flatMap(memberships);
}

export function groupOf(tree: readonly ResourceStatus[], resource: string): ResourceStatus | undefined {
  return groupsByMember(tree).get(baseId(resource));
}

/**
 * The id of a resource's group. Each instance of a globally unique clone is a separate service, so the instance number
 * is kept: `app:1` belongs to `web:1`.
 */
export function groupIdOf(tree: readonly ResourceStatus[], resource: string): string | undefined {
  const group = groupOf(tree, resource);
  return group && `${group.id}${resource.slice(baseId(resource).length)}`;
}
