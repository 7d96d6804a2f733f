// Monotonic and wall clocks. All threads read the same monotonic clock, so their times are comparable.

import { readFileSync } from "node:fs";
import { RunClock } from "../kernel/run-clock.ts";
import { tryOrUndefined } from "./best-effort.ts";

/**
 * Monotonic milliseconds, with fractions. Advances while the process is stopped (SIGSTOP), but not while the machine is
 * suspended.
 */
export function nowMs(): number {
  const time = process.hrtime();
  return time[0] * 1e3 + time[1] / 1e6;
}

/** Wall-clock milliseconds since 1970. */
export function epochMs(): number {
  return Date.now();
}

/**
 * A clock that pauses while a node's main thread stalls. That thread ticks it (main-thread-keepalive.ts). In other
 * processes it never pauses.
 */
export const runClock = new RunClock(nowMs);

class Stopwatch {
  #pastMs = 0;
  #startedMs: number | undefined;

  get totalMs(): number {
    return this.#pastMs + (this.#startedMs === undefined ? 0 : performance.now() - this.#startedMs);
  }

  start(): void {
    this.#startedMs ??= performance.now();
  }

  stop(): void {
    this.#pastMs = this.totalMs;
    this.#startedMs = undefined;
  }

  /** Returns a function that gives the deadline plus the time measured since this call. */
  postpone(deadlineMs: number): () => number {
    const beforeMs = this.totalMs;
    return () => deadlineMs + (this.totalMs - beforeMs);
  }
}

/**
 * A stopwatch that runs while an agent on a remote node waits for a broken link (runtime/remote/owner.ts), and
 * postpones the deadlines of calls. In other processes it never runs.
 */
export const linkWait = new Stopwatch();

/** A larger jump of the wall clock triggers the check for a suspend. */
const JUMP_MS = 500;

/**
 * Detects a suspend of the machine, during which the monotonic clock stops.
 * A jump of the wall clock raises the suspicion (it may also have been set); the time since boot, which includes
 * suspend, decides.
 */
export class SuspendDetector {
  #wallAheadMs = epochMs() - nowMs();
  #bootAheadMs = bootMs() - nowMs();

  /** Time suspended since the last call. */
  sleptMs(): number {
    const wallAheadMs = epochMs() - nowMs();
    if (Math.abs(wallAheadMs - this.#wallAheadMs) < JUMP_MS) return 0;
    this.#wallAheadMs = wallAheadMs;
    const bootAheadMs = bootMs() - nowMs();
    const sleptMs = bootAheadMs - this.#bootAheadMs;
    this.#bootAheadMs = bootAheadMs;
    return sleptMs > JUMP_MS ? sleptMs : 0;
  }
}

/** The time since the boot, including time suspended. Falls back to the monotonic clock without /proc. */
function bootMs(): number {
  const seconds = tryOrUndefined(() => readFileSync("/proc/uptime", "utf8"))?.split(" ")[0];
  return seconds === undefined ? nowMs() : Number(seconds) * 1000;
}
