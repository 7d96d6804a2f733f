// The timers of Node for a driver.

import type { Timers } from "../kernel/driver.ts";
import { nowMs } from "./clock.ts";

/** Real time. */
export const realTimers: Timers = {
  nowMs,
  after(delayMs, call) {
    const timer = setTimeout(call, delayMs);
    return () => clearTimeout(timer);
  },
  soon(call) {
    setImmediate(call);
  },
};
