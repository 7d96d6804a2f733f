// How long a guest has had time to do something. On a busy machine that is much less than the clock says: a guest that waits for a
// processor or for the disk is late, and being late is no verdict. So a limit counts the time in which the guest computed, or in
// which it could have computed and did nothing.

import { readdirSync, readFileSync } from "node:fs";
import { familyOf } from "./memory.ts";

/** Between two looks. More is never counted for one of them: if it was longer, this process was late itself. */
const LOOK_MS = 100;
/** A guest that gets no time of its own for so long is given up all the same. */
const PATIENCE_MS = 60_000;
/** Linux counts processor time in hundredths of a second, whatever its clock. */
const TICK_MS = 10;
/** CPU time for the start of a sandbox on the slowest machine for which the limits are meant as they stand. A server needs a third of it. */
const REFERENCE_START_MS = 100;

/** What a guest does at a moment. */
export interface GuestActivity {
  /** Processor time that it has used since it began. */
  readonly usedMs: number;
  /** It wants nothing: neither a processor nor the disk. */
  readonly rests: boolean;
}

/** What all threads of a process and its descendants do; undefined where there is no /proc. */
export function activityOf(pid: number): GuestActivity | undefined {
  let usedMs = 0;
  let rests = true;
  let threads = 0;
  for (const process of familyOf(pid)) {
    for (const thread of threadsOf(process)) {
      // Behind the name in brackets, which may hold anything: state, ..., user time (12th), system time (13th).
      const fields = thread.slice(thread.lastIndexOf(")") + 2).split(" ");
      usedMs += (Number(fields[11]) + Number(fields[12])) * TICK_MS;
      rests &&= fields[0] !== "R" && fields[0] !== "D";
      threads += 1;
    }
  }
  return threads === 0 ? undefined : { usedMs, rests };
}

function threadsOf(pid: number): string[] {
  try {
    return readdirSync(`/proc/${pid}/task`).map((thread) => readFileSync(`/proc/${pid}/task/${thread}/stat`, "latin1"));
  } catch {
    // It has just ended, or a thread of it has: the next look sees the others.
    return [];
  }
}

/** How many times slower than the reference this machine is, by the CPU time that a guest has used before it is given any plugin. */
export function slowdownOf(atStart: GuestActivity | undefined): number {
  return Math.max(1, Math.floor((atStart?.usedMs ?? 0) / REFERENCE_START_MS));
}

/** A limit on a guest's own time. */
export interface OwnTimeLimit {
  readonly limitMs: number;
  /** Undefined: unknown, so that the clock has to do. */
  readonly look: () => GuestActivity | undefined;
  /** Called once, when the guest has had the time and its last words have been read. `busy`: it never had it, as the machine was busy. */
  readonly over: (why: "had its time" | "busy machine") => void;
}

/** Counts until it is stopped. */
export function limitOwnTime({ limitMs, look, over }: OwnTimeLimit): () => void {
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
    const now = look();
    const usedMs = now === undefined || before === undefined ? 0 : now.usedMs - before.usedMs;
    ownMs += now === undefined || now.rests ? LOOK_MS : Math.min(Math.max(0, usedMs), LOOK_MS);
    waitedMs += LOOK_MS;
    before = now;
    if (ownMs < limitMs && waitedMs < Math.max(PATIENCE_MS, limitMs)) return;
    stop();
    over(ownMs < limitMs ? "busy machine" : "had its time");
  };
  // What the guest has said until now is read before it is judged.
  const timer = setInterval(() => setImmediate(turn), LOOK_MS);
  return stop;
}
