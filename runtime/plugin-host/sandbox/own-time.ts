// Timeouts in the "own time" of a plugin's process (the guest): the time in which it uses a CPU or is idle. Time spent
// waiting for a CPU or the disk does not count, so that a busy machine does not make a guest look hung.

import { procText, threadsOf } from "../../os/processes/proc.ts";
import { processTree } from "./memory.ts";

/** The poll interval. One poll counts at most this much, because a longer gap means that the node itself was late. */
const POLL_MS = 100;
/** Wall-clock limit for a guest that never gets to run. */
const MAX_WALL_CLOCK_MS = 60_000;
/** Linux reports CPU time in hundredths of a second (USER_HZ). */
const TICK_MS = 10;
/**
 * The CPU time of a sandbox's start on the reference machine. On a slower machine, the limits are scaled up. A server
 * needs a third of this time.
 */
const REFERENCE_START_MS = 100;

export interface GuestActivity {
  /** CPU time since its start. */
  readonly usedMs: number;
  /** No thread is runnable or waiting for the disk. */
  readonly isIdle: boolean;
}

/** Samples all threads of a process and its descendants. Undefined without /proc. */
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
  /** Samples the guest's activity. If it returns undefined, wall-clock time counts. */
  readonly sample: () => GuestActivity | undefined;
  /** Called once at the limit, after pending output was read. "busy machine": the guest never got its time. */
  readonly over: (why: "had its time" | "busy machine") => void;
}

/** Starts a timeout in the guest's own time. Returns a function that cancels it. */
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
