// What the scheduler needs of this machine, for a plan that a client computes.

import { md5Hex } from "../os/md5.ts";
import { localZone } from "../os/time-zone.ts";

export function scheduleOptionsAt(epochMs: number) {
  return { nowEpochSeconds: Math.floor(epochMs / 1_000), md5Hex, timeZoneOffsetMinutes: localZone };
}
