// What an alert can select: kinds of event, problems and heartbeats.

/** As named on the command line and in the <select_*> elements. */
export const ALERT_KINDS = ["nodes", "fencing", "resources", "attributes"] as const;
export type AlertKind = (typeof ALERT_KINDS)[number];

/** The meta attribute of an alert or a recipient that filters out everything but failures. Pacemaker ignores it. */
export const FAILURES_ONLY = "failures-only";
/**
 * The meta attribute that lets the end of a reported failure through that filter. It is optional, because a pager may
 * ring for every alert.
 */
export const OUTAGE_ENDS = "outage-ends";

/** The meta attribute of a recipient that is told of problems instead of events. */
export const PROBLEMS = "problems";
/** The meta attribute with the interval of a recipient's heartbeats. */
export const HEARTBEAT = "heartbeat";
