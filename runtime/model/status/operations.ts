// Marks the instances that have an operation in progress. The CIB gets an operation only with its result, so a slow
// start would look like a stopped resource.

import { append } from "../../kernel/objects.ts";
import { baseId } from "../cib/resources.ts";
import { PENDING } from "./history.ts";
import type { Activity, ClusterStatus, ResourceStatus } from "./schema.ts";

export interface PendingOperation {
  readonly action: string;
  readonly resource: string;
  /** The id of a member, or the name of a remote node. */
  readonly node: number | string;
}

interface PendingInstance {
  readonly instance: string;
  readonly node: string;
  readonly pending: string;
}

export function withOperations(status: ClusterStatus, operations: readonly PendingOperation[]): ClusterStatus {
  const marks = new Map<string, PendingInstance[]>();
  for (const { action, resource, node: id } of operations) {
    const pending = PENDING[action];
    const node = status.nodes.find((one) => one.id === `${id}` && one.state !== "unclean" && one.state !== "offline");
    if (pending === undefined || node === undefined) continue;
    append(marks, baseId(resource), { instance: resource, node: node.name, pending });
  }
  if (marks.size === 0) return status;

  const marked = (resource: ResourceStatus): ResourceStatus => ({
    ...resource,
    activities: (marks.get(resource.id) ?? []).reduce(withMark, resource.activities),
    members: resource.members.map(marked),
  });
  return { ...status, resources: status.resources.map(marked) };
}

function withMark(activities: readonly Activity[], { instance, node, pending }: PendingInstance): readonly Activity[] {
  const present = activities.find((one) => one.node === node && (one.instance ?? instance) === instance);
  if (present !== undefined) return activities.map((one) => (one === present ? { ...one, pending } : one));
  if (pending !== "starting") return activities;

  const started: Activity = { node, role: "Started", pending, failed: false, blocked: false };
  return [...activities, started].sort((one, other) => (one.node < other.node ? -1 : 1));
}
