// Node.js timers behind the driver's interface.

import type { Timers } from "../kernel/driver.ts";
import { nowMs } from "./clock.ts";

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
