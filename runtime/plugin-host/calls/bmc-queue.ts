// Serializes calls per BMC across this node's fence devices. Many BMCs refuse a second session, or confuse it with the
// first.
//
// A more urgent call preempts a less urgent one, which is queued again: a fence never waits for a monitor, nor an "off"
// for an "on". Monitors also avoid the BMCs that a fence on another node has reserved.

import { createController, LONGEST_TIMER_MS, whenAborted } from "../../os/deadline.ts";

/** In the order of urgency. */
const URGENCIES = ["monitor", "power-on", "fence"] as const;
export type Urgency = (typeof URGENCIES)[number];

/** An aborted call that does not return holds its BMC no longer than this. */
export const ABORT_GRACE_MS = 500;
/**
 * A monitor that had to wait is skipped after this share of its timeout, so that the wait never shows as a failure of
 * the device.
 */
const MONITOR_SHARE = 0.9;

/** The monitor did not complete, because other calls needed the BMC. */
export const SKIPPED = Symbol("skipped");

export interface QueuedCall {
  readonly bmcs: readonly string[];
  readonly urgency: Urgency;
  readonly timeoutMs: number;
  readonly signal: AbortSignal;
}

export interface Reservation {
  readonly bmcs: readonly string[];
  readonly forMs: number;
}

interface Entry {
  readonly call: QueuedCall;
  /** Aborts the current attempt. Present while the call runs. */
  attempt: AbortController | undefined;
  /** Lets the call begin an attempt. Present while the call waits. */
  admit: ((attempt: AbortController) => void) | undefined;
}

const rank = ({ call }: Entry): number => URGENCIES.indexOf(call.urgency);
const overlap = (one: readonly string[], other: readonly string[]): boolean => one.some((bmc) => other.includes(bmc));

export class BmcQueue {
  readonly #entries = new Set<Entry>();
  readonly #reserved = new Map<NodeJS.Timeout, readonly string[]>();

  /** Replaces all earlier reservations. */
  reserve(reservations: readonly Reservation[]): void {
    for (const timer of this.#reserved.keys()) clearTimeout(timer);
    this.#reserved.clear();
    for (const { bmcs, forMs } of reservations) {
      const expire = (): void => {
        this.#reserved.delete(timer);
        this.#schedule();
      };
      const timer = setTimeout(expire, Math.min(forMs, LONGEST_TIMER_MS)).unref();
      this.#reserved.set(timer, bmcs);
    }
    this.#schedule();
  }

  /** Runs `work` when its BMCs are free, and again if it was preempted. Rejects if the call ends while it waits. */
  async run<Result>(
    call: QueuedCall,
    work: (attempt: AbortSignal) => Promise<Result>,
  ): Promise<Result | typeof SKIPPED> {
    const entry: Entry = { call, attempt: undefined, admit: undefined };
    const wanted = createController(call.signal);
    let hasWaited = false;
    const skip = (): void => {
      if (hasWaited) wanted.abort(new Error("The BMC is busy with other calls."));
    };
    const timer = call.urgency === "monitor" ? setTimeout(skip, call.timeoutMs * MONITOR_SHARE) : undefined;

    this.#entries.add(entry);
    try {
      while (!wanted.signal.aborted) {
        const admitted = this.#admission(entry, wanted.signal);
        hasWaited ||= entry.attempt === undefined;
        const attempt = await admitted;
        const finished = attempt.aborted ? undefined : await runAttempt(attempt, work);
        if (finished !== undefined) return finished.result;
        hasWaited = true;
      }
      call.signal.throwIfAborted();
      return SKIPPED;
    } finally {
      clearTimeout(timer);
      this.#entries.delete(entry);
      this.#schedule();
    }
  }

  /**
   * Waits for the call's turn, and returns the attempt's signal. If the call ends first, that signal is already
   * aborted.
   */
  #admission(entry: Entry, wanted: AbortSignal): Promise<AbortSignal> {
    return new Promise((resolve) => {
      entry.attempt = undefined;
      entry.admit = (attempt) => {
        whenAborted(wanted, () => attempt.abort(wanted.reason));
        resolve(attempt.signal);
      };
      whenAborted(wanted, () => resolve(wanted));
      this.#schedule();
    });
  }

  /** Admits every call that is first in line, and preempts calls that block a more urgent one. */
  #schedule(): void {
    const entries = [...this.#entries].sort((one, other) => rank(other) - rank(one));
    const reserved = [...this.#reserved.values()].flat();
    for (const [at, entry] of entries.entries()) {
      const { bmcs, urgency } = entry.call;
      const conflicting = (list: readonly Entry[]) =>
        list.filter((other) => other !== entry && overlap(other.call.bmcs, bmcs));
      const isMonitorOfReservedBmc = urgency === "monitor" && overlap(bmcs, reserved);
      const before = conflicting(entries.slice(0, at));

      if (entry.attempt !== undefined) {
        if (isMonitorOfReservedBmc || before.some((other) => rank(other) > rank(entry)))
          entry.attempt.abort(new Error("A fence needs the BMC."));
        continue;
      }

      const areBmcsFree = conflicting(entries).every(({ attempt }) => attempt === undefined);
      if (!isMonitorOfReservedBmc && before.length === 0 && areBmcsFree) {
        entry.attempt = createController();
        entry.admit?.(entry.attempt);
      }
    }
  }
}

/**
 * Runs one attempt. If it is aborted, this resolves to undefined once the work has returned or the grace period is
 * over.
 */
async function runAttempt<Result>(
  attempt: AbortSignal,
  work: (attempt: AbortSignal) => Promise<Result>,
): Promise<{ readonly result: Result } | undefined> {
  let timer: NodeJS.Timeout | undefined;
  let hasReturned = false;
  const abandoned = new Promise<undefined>((resolve) => {
    whenAborted(attempt, () => {
      if (!hasReturned) timer = setTimeout(() => resolve(undefined), ABORT_GRACE_MS);
    });
  });
  try {
    const finished = await Promise.race([work(attempt).then((result) => ({ result })), abandoned]);
    return attempt.aborted ? undefined : finished;
  } catch (error) {
    if (attempt.aborted) return undefined;
    throw error;
  } finally {
    hasReturned = true;
    clearTimeout(timer);
  }
}
