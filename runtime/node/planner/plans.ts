// Calls the scheduler with this machine's hash, time zone and clock. Both threads plan through this module.

import { nowMs } from "../../os/clock.ts";
import { md5Hex } from "../../os/md5.ts";
import { localZone } from "../../os/time-zone.ts";
import { releaseVersion } from "../../os/version.ts";
import type { Scheduler } from "../../services/controller/effects.ts";
import { type ScheduleOptions, schedule } from "../../services/scheduler/mod.ts";

/**
 * Identifies the build that a thread runs. It is equal in both threads, unless another build was installed between
 * their starts: built files are named by their content.
 */
export const BUILD = `${releaseVersion()} ${new URL(import.meta.url).pathname}`;

export function optionsAt(nowEpochSeconds: number): ScheduleOptions {
  return { nowEpochSeconds, md5Hex, timeZoneOffsetMinutes: localZone };
}

export const timedSchedule: Scheduler = (cib, options) => {
  const beganMs = nowMs();
  const plan = schedule(cib, options);
  return { ...plan, tookMs: nowMs() - beganMs };
};
