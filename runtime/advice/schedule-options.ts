// The scheduler's options for a plan that is computed on this machine: the time, the hash function and the time zone.

import { md5Hex } from "../os/md5.ts";
import { localZone } from "../os/time-zone.ts";

export function scheduleOptionsAt(epochMs: number) {
  return { nowEpochSeconds: Math.floor(epochMs / 1_000), md5Hex, timeZoneOffsetMinutes: localZone };
}
