// The machine's time zone. The offset is looked up for each instant, because daylight saving time changes it while a
// node runs.

import { type Moment, momentAt } from "../model/cib/moment.ts";
import { epochMs } from "./clock.ts";

/** Minutes that local time is ahead of UTC at an instant. */
export function localZone(epochSeconds: number): number {
  return -new Date(epochSeconds * 1000).getTimezoneOffset();
}

/** Now, for date rules. */
export function momentNow(): Moment {
  return momentAt(epochMs(), localZone);
}
