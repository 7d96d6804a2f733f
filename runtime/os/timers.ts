// Node.js timers behind `Timers`, the interface through which a node's driver gets its time.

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

/** A timer may fire this much early by the wall clock, because the two clocks round differently. */
const EARLY_MS = 1;

/** The time until the next multiple of the interval. Periodic work that is aligned in this way shares one wake-up. */
export function alignedDelayMs(intervalMs: number): number {
  return intervalMs + EARLY_MS - ((Date.now() + EARLY_MS) % intervalMs);
}
