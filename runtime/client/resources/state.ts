// Predicates on the status of a resource and its members.

import type { ResourceStatus } from "../../model/status/schema.ts";

/** Whether any part runs, or is about to. */
export function isActive({ activities, members }: ResourceStatus): boolean {
  return activities.some(({ role, pending }) => role !== "Stopped" || pending !== undefined) || members.some(isActive);
}

/** Whether the cluster may start and stop all of it. */
export function isManaged({ managed, maintenance, members }: ResourceStatus): boolean {
  return managed && !maintenance && members.every(isManaged);
}
