// The names and texts for a monitor that cannot tell whether its service runs. services/executor/unknown-states.ts has
// the rules.

import type { Report } from "../records/resource-report.ts";

/** The meta attribute that says how long a monitor may be unable to tell. */
export const UNKNOWN_TIMEOUT = "unknown-timeout";
export const DEFAULT_UNKNOWN_TIMEOUT = "10min";

export function unknownReport(reason: string): Report {
  return { degraded: unknownText(reason), assumed: true };
}

export function unknownText(reason: string): string {
  return `Its monitor cannot tell: ${reason}`;
}

/** `why` is an `unknownText`. */
export function unknownStateText(resource: string, nodes: string, why: string): string {
  return `The state of ${resource} on ${nodes} is unknown. ${why}`;
}
