// Finds a `stonith-watchdog-timeout` that is too short for a node's other timeouts. The lease (the time for which a
// node may run services without renewal) would then be so short that no node would arm its watchdog.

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

/**
 * Why a timeout of `totalMs` is too short, and how long it must be. Undefined if it is long enough. A watchdog driver
 * may need more, which shows only when it is armed.
 */
export function shortfallOf(totalMs: number, { detectionTimeoutMs, watchdog }: WatchdogTiming): Shortfall | undefined {
  const leastMs = (fromMs: number) => leastTotalMs(fromMs, detectionTimeoutMs, watchdog?.timeoutMs);
  if (leastMs(totalMs) === totalMs) return undefined;

  const device = watchdog?.timeoutMs === undefined ? "" : ` and a watchdog.timeoutMs of ${watchdog.timeoutMs}`;
  return {
    neededSeconds: leastMs(Math.ceil(totalMs / 1_000) * 1_000) / 1_000,
    cause: `A stonith-watchdog-timeout of ${totalMs / 1_000} s is too short for a detection timeout of ${detectionTimeoutMs} ms${device}`,
  };
}

/**
 * Warns if the configured timeout is too short. A negative value never is, because each node then chooses its own time.
 */
export function watchdogTimeoutProblems(cib: Element, moment: Moment, timing: WatchdogTiming): Diagnostic[] {
  const use = watchdogUse(cib, moment);
  const shortfall = use === undefined || use.isDerived ? undefined : shortfallOf(use.totalMs, timing);
  if (shortfall === undefined) return [];

  const text = `${shortfall.cause}, so no watchdog would fence its node. Set it to ${shortfall.neededSeconds}s.`;
  const place = { element: "crm_config", path: "/cib/configuration/crm_config" };
  return [{ severity: "warning", code: SHORT_TIMEOUT, ...place, text }];
}
