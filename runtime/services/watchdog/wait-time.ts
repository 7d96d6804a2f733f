// The time after which a node without a lease counts as fenced.

import { type BugInjection, isBugInjected } from "../../kernel/injected-bug.ts";
import type { WatchdogPromise } from "../../model/watchdog.ts";

/** Allows for clock drift. */
const DRIFT = 1.02;

export function waitMsFor({ totalMs }: Pick<WatchdogPromise, "totalMs">, config: BugInjection): number {
  return isBugInjected(config, "watchdog-not-awaited") ? 0 : totalMs * DRIFT;
}
