// Finds a `stonith-watchdog-timeout` that leaves too short a lease, so that no node would arm its watchdog.

import type { Element } from "../kernel/cib/element.ts";
import { leastTotalMs } from "../kernel/watchdog/types.ts";
import type { Moment } from "./cib/moment.ts";
import type { Diagnostic } from "./validate/diagnostic.ts";
import { watchdogUse } from "./watchdog.ts";

export const SHORT_TIMEOUT = "watchdog-timeout";

/** The settings of a node's file that the timeout must allow for. */
export interface WatchdogTiming {
  readonly detectionTimeoutMs: number;
  readonly watchdog?: { readonly timeoutMs?: number | undefined } | undefined;
}

export interface Shortfall {
  readonly neededSeconds: number;
  readonly cause: string;
}

/** Undefined if the timeout is long enough. A driver may need more, which shows only when it is armed. */
export function shortfallOf(totalMs: number, { detectionTimeoutMs, watchdog }: WatchdogTiming): Shortfall | undefined {
  const leastMs = (fromMs: number) => leastTotalMs(fromMs, detectionTimeoutMs, watchdog?.timeoutMs);
  if (leastMs(totalMs) === totalMs) return undefined;

  const device = watchdog?.timeoutMs === undefined ? "" : ` and a watchdog.timeoutMs of ${watchdog.timeoutMs}`;
  return {
    neededSeconds: leastMs(Math.ceil(totalMs / 1_000) * 1_000) / 1_000,
    cause: `A stonith-watchdog-timeout of ${totalMs / 1_000} s is too short for a detection timeout of ${detectionTimeoutMs} ms${device}`,
  };
}

/** With a negative value, each node chooses a time that is long enough. */
export function watchdogTimeoutProblems(cib: Element, moment: Moment, timing: WatchdogTiming): Diagnostic[] {
  const use = watchdogUse(cib, moment);
  const shortfall = use === undefined || use.isDerived ? undefined : shortfallOf(use.totalMs, timing);
  if (shortfall === undefined) return [];

  const text = `${shortfall.cause}, so no watchdog would fence its node. Set it to ${shortfall.neededSeconds}s.`;
  const place = { element: "crm_config", path: "/cib/configuration/crm_config" };
  return [{ severity: "warning", code: SHORT_TIMEOUT, ...place, text }];
}
