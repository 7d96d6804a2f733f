// Predicates on the status of a resource and its members.

import type { Activity, ResourceStatus } from "../../model/status/schema.ts";

/** Whether any part runs, or is about to, on a node that is not ignored. */
export function isActive({ activities, members }: ResourceStatus, ignored: readonly string[] = []): boolean {
  return (
    activities.some(
      ({ node, role, pending }) => !ignored.includes(node) && (role !== "Stopped" || pending !== undefined),
    ) || members.some((member) => isActive(member, ignored))
  );
}

/** Whether the cluster may start and stop all of it. */
export function isManaged({ managed, maintenance, members }: ResourceStatus): boolean {
  return managed && !maintenance && members.every(isManaged);
}

/**
 * Whether the resource is blocked on a node that has only probed it. That holds up neither a deletion nor a shutdown.
 */
export const isOnlyProbed = ({ role, blocked }: Activity): boolean => blocked && role === "Stopped";
