// Timeouts that exclude the time a guest waits for a CPU or the disk, so that a busy machine does not make it look
// hung. They count only its CPU time and its idle time.

import { procText, threadsOf } from "../../os/processes/proc.ts";
import { processTree } from "./memory.ts";

/** Poll interval, and the most that one poll counts: a longer gap means that this process was late itself. */
const POLL_MS = 100;
/** Wall-clock limit for a guest that never gets to run. */
const MAX_WALL_CLOCK_MS = 60_000;
/** Linux reports CPU time in hundredths of a second (USER_HZ). */
const TICK_MS = 10;
/**
 * CPU time of a sandbox's start on the slowest machine for which the limits are not scaled. A server needs a third of
 * it.
 */
const REFERENCE_START_MS = 100;

export interface GuestActivity {
  /** CPU time since its start. */
  readonly usedMs: number;
  /** No thread is runnable or waiting for the disk. */
  readonly isIdle: boolean;
}

/** Covers all threads of a process and its descendants. Undefined without /proc. */
export function activityOf(pid: number): GuestActivity | undefined {
  let usedMs = 0;
  let isIdle = true;
  let threads = 0;
  for (const process of processTree(pid)) {
    for (const thread of threadsOf(process)) {
      const stat = procText(`${process}/task/${thread}/stat`);
      if (stat === undefined) continue;

      // After the name in parentheses, which may contain anything: state, ..., user time (12th), system time (13th).
      const fields = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
      usedMs += (Number(fields[11]) + Number(fields[12])) * TICK_MS;
      isIdle &&= fields[0] !== "R" && fields[0] !== "D";
      threads += 1;
    }
  }
  return threads === 0 ? undefined : { usedMs, isIdle };
}

/**
 * How many times slower than the reference this machine is, by the CPU time that a guest has used before it is given
 * any plugin.
 */
export function slowdownOf(atStart: GuestActivity | undefined): number {
  return Math.max(1, Math.floor((atStart?.usedMs ?? 0) / REFERENCE_START_MS));
}

export interface OwnTimeLimit {
  readonly limitMs: number;
  /** If it returns undefined, wall-clock time counts. */
  readonly sample: () => GuestActivity | undefined;
  /** Called once at the limit, after pending output was read. "busy machine": the guest never got its time. */
  readonly over: (why: "had its time" | "busy machine") => void;
}

/** Returns a function that cancels the limit. */
export function limitOwnTime({ limitMs, sample, over }: OwnTimeLimit): () => void {
  let before: GuestActivity | undefined;
  let ownMs = 0;
  let waitedMs = 0;
  let stopped = false;
  const stop = (): void => {
    stopped = true;
    clearInterval(timer);
  };
  const turn = (): void => {
    if (stopped) return;
    const now = sample();
    const usedMs = now === undefined || before === undefined ? 0 : now.usedMs - before.usedMs;
    ownMs += now === undefined || now.isIdle ? POLL_MS : Math.min(Math.max(0, usedMs), POLL_MS);
    waitedMs += POLL_MS;
    before = now;
    if (ownMs < limitMs && waitedMs < Math.max(MAX_WALL_CLOCK_MS, limitMs)) return;
    stop();
    over(ownMs < limitMs ? "busy machine" : "had its time");
  };
  // Pending output of the guest is read before each check.
  const timer = setInterval(() => setImmediate(turn), POLL_MS);
  return stop;
}
