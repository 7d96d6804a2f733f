// Node.js timers behind the driver's interface.

import type { Timers } from "../kernel/driver.ts";
import { nowMs } from "./clock.ts";

export const realTimers: Timers = {
  nowMs,
  after(delayMs, call) {
    // A deadline may have passed. For a negative delay, Node.js 24 writes a warning into the log.
    const timer = setTimeout(call, Math.max(0, delayMs));
    return () => clearTimeout(timer);
  },
  soon(call) {
    setImmediate(call);
  },
};
