// Classifies and traverses the nodes and resources of a status. It reads no CIB, so that `systole status` loads little.

import { REMOTE_AGENT } from "../agent-names.ts";
import type { Activity, NodeStatus, ResourceStatus } from "./schema.ts";

export function isRemote({ kind }: Pick<NodeStatus, "kind">): boolean {
  return kind === "remote" || kind === "guest";
}

/** A connection is no service: its state is that of its node. */
export function isConnection({ agent, orphan }: ResourceStatus): boolean {
  return agent === REMOTE_AGENT && !orphan;
}

/** An operator has stopped or deleted its connection or its host. */
export function isDisabledNode({ connection }: NodeStatus): boolean {
  return connection?.state === "disabled" || connection?.state === "deleted";
}

/** Whether an instance's state is known now. False if its role is only the last that was known. */
export function isObserved({ unclean, unknown }: Activity): boolean {
  return !unclean && !unknown;
}

/**
 * Whether counts and metrics take an instance as running. An instance that was left running on purpose keeps its last
 * role, so that an upgrade raises no alarm.
 */
export function countsAsRunning(activity: Activity): boolean {
  return activity.role !== "Stopped" && (isObserved(activity) || activity.leftRunning === true);
}

/** True if the resource's own activities tell whether it serves: a primitive, or a bundle without a resource inside. */
export function isLeaf({ kind, members }: Pick<ResourceStatus, "kind" | "members">): boolean {
  return kind === "primitive" || (kind === "bundle" && members.length === 0);
}

export function promotablePrimitives(resources: readonly ResourceStatus[], isPromotable = false): ResourceStatus[] {
  return resources.flatMap((resource) => {
    const { kind, members } = resource;
    if (kind === "primitive") return isPromotable ? [resource] : [];
    const hasRoles = members.some(({ activities }) =>
      activities.some(({ role }) => role === "Promoted" || role === "Unpromoted"),
    );
    return promotablePrimitives(members, isPromotable || kind === "promotable" || (kind === "bundle" && hasRoles));
  });
}

/** A resource and all resources within it, each before its members. */
export function withMembers(resource: ResourceStatus): ResourceStatus[] {
  return [resource, ...resource.members.flatMap(withMembers)];
}

/** The activities of a resource and of all resources within it. */
export function activitiesIn({ activities, members }: ResourceStatus): readonly Activity[] {
  return [...activities, ...members.flatMap(activitiesIn)];
}

/** True if a probe could not tell whether the instance runs, on a node that has not started it. */
export function cannotTell({ role, unknown, failed, pending }: Activity): boolean {
  return unknown === true && role === "Stopped" && !failed && pending === undefined;
}
