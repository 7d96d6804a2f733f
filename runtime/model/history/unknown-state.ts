// A monitor that cannot tell, in the configuration and in the history. services/executor/unknown-states.ts has the rules.

import type { Element } from "../../kernel/cib/element.ts";
import { configurationAt } from "../cib/configuration.ts";
import type { Moment } from "../cib/moment.ts";
import { baseId } from "../cib/resources.ts";
import { primitivesById } from "../records/preflight.ts";
import type { Report } from "../records/resource-report.ts";
import { parseIntervalMs } from "../values/duration.ts";

/** The meta attribute that says how long a monitor may be unable to tell. */
export const UNKNOWN_TIMEOUT = "unknown-timeout";
export const DEFAULT_UNKNOWN_TIMEOUT = "10min";

/** 0 for no limit. */
export function unknownTimeoutMs(instance: string, cib: Element, moment: Moment): number {
  const resource = primitivesById(configurationAt(cib, moment)).get(baseId(instance));
  return parseIntervalMs(resource?.meta.get(UNKNOWN_TIMEOUT) ?? DEFAULT_UNKNOWN_TIMEOUT);
}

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
