// The lease by which a command of several steps marks its work on a resource as planned. It is a transient attribute of
// the command's node, so it enters neither the history nor a backup. Its value is its end, in ms since the epoch.

export const PLANNED_PREFIX = "systole-planned-";

/** The mark of a command that was killed ends after this time. */
export const PLANNED_LEASE_MS = 60_000;
