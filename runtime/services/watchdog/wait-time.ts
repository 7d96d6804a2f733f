// The time after which a node without a lease counts as fenced.

import type { WatchdogPromise } from "../../model/watchdog.ts";

/** The promised time is extended by 2%, to allow for clock drift. */
const DRIFT = 1.02;

export function waitMsFor({ totalMs }: Pick<WatchdogPromise, "totalMs">): number {
  return totalMs * DRIFT;
}
