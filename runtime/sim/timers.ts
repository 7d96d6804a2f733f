// Simulated timers for a driver: slightly late, never early, and held while the thread is stopped.

import type { Timers } from "../kernel/driver.ts";
import type { Clock } from "./clock.ts";
import type { EventQueue } from "./queue.ts";
import type { Random } from "./random.ts";
import type { Thread } from "./thread.ts";

const TIMER_SLACK_MS = 1;

export function timersOf(queue: EventQueue, clock: Clock, random: Random, thread: Thread): Timers {
  const nowMs = (): number => clock.monotonicMs(queue.nowMs);
  return {
    nowMs,
    after(delayMs, call) {
      let cancelled = false;
      const ring = (): void => {
        if (!cancelled) call();
      };
      const atMs = clock.worldMs(nowMs() + delayMs) + random.fraction() * TIMER_SLACK_MS;
      queue.at(atMs, () => thread.run(ring));
      return () => {
        cancelled = true;
      };
    },
    soon(call) {
      queue.after(0, () => thread.run(call));
    },
  };
}
