// Reads how long the monitor of a resource may be unable to tell whether the service runs, before it counts as failed.

import type { Element } from "../../kernel/cib/element.ts";
import { configurationAt } from "../cib/configuration.ts";
import type { Moment } from "../cib/moment.ts";
import { baseId } from "../cib/resources.ts";
import { primitivesById } from "../records/preflight.ts";
import { parseIntervalMs } from "../values/duration.ts";
import { DEFAULT_UNKNOWN_TIMEOUT, UNKNOWN_TIMEOUT } from "./unknown-state.ts";

/** 0 for no limit. */
export function unknownTimeoutMs(instance: string, cib: Element, moment: Moment): number {
  const resource = primitivesById(configurationAt(cib, moment)).get(baseId(instance));
  return parseIntervalMs(resource?.meta.get(UNKNOWN_TIMEOUT) ?? DEFAULT_UNKNOWN_TIMEOUT);
}
