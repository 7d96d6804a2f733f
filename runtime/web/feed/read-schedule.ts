// Decides when the status is read. The node computes it on its main thread, so reads must stay rare while the cluster
// is busy. The first change after a quiet time is read at once. After that, reads take a fixed share of the time.

/** A read is followed by a pause of this many times its duration. */
const PAUSE_FACTOR = 20;
const MIN_PAUSE_MS = 100;
/** On an overloaded machine a read mostly waits, and a longer pause would only leave the page behind. */
const MAX_PAUSE_MS = 2_500;
/** Changes have stopped when none has come for two of the node's push intervals. */
const SETTLE_MS = 100;
/** The wait after an event, which arrives a few milliseconds before the status changes. */
const GATHER_MS = 30;
/**
 * The interval of reads without a push, for what time alone changes, such as a silent link: `factor` times the duration
 * of a read, within these bounds.
 */
const RECHECK = { factor: 100, minMs: 2_000, maxMs: 10_000 } as const;

/** `membership`: the members or the quorum have changed. */
export type Notice = "change" | "event" | "membership";

export class ReadSchedule {
  /** The notices that no read has covered yet. */
  #pending: { readonly firstDueMs: number; readonly lastMs: number; readonly isUrgent: boolean } | undefined;
  #isRecheck = true;
  #pauseMs = 0;
  #pausedUntilMs = Number.NEGATIVE_INFINITY;
  /** The earliest time for any read after a change, even an urgent read: one read's duration after the last. */
  #idleFromMs = Number.NEGATIVE_INFINITY;
  #recheckAtMs = Number.NEGATIVE_INFINITY;
  #startedMs = 0;

  notice(notice: Notice, nowMs: number): void {
    const dueMs = notice === "change" ? nowMs : nowMs + GATHER_MS;
    const { firstDueMs = dueMs, isUrgent = false } = this.#pending ?? {};
    this.#pending = {
      firstDueMs: Math.min(firstDueMs, dueMs),
      lastMs: nowMs,
      isUrgent: isUrgent || notice === "membership",
    };
  }

  dueAtMs(): number {
    if (this.#pending === undefined) return this.#recheckAtMs;
    const { firstDueMs, lastMs, isUrgent } = this.#pending;
    if (isUrgent) return Math.max(firstDueMs, this.#idleFromMs);
    // The last change of a burst is the result that the viewer waits for, so its read may come one pause early. The
    // next pause is longer by as much.
    const settledMs = Math.max(lastMs + SETTLE_MS, this.#pausedUntilMs - this.#pauseMs, this.#idleFromMs);
    return Math.min(Math.max(firstDueMs, this.#pausedUntilMs), settledMs);
  }

  readStarted(nowMs: number): void {
    this.#isRecheck = this.#pending === undefined;
    this.#pending = undefined;
    this.#startedMs = nowMs;
  }

  readEnded(nowMs: number): void {
    const tookMs = nowMs - this.#startedMs;
    this.#recheckAtMs = nowMs + clamp(RECHECK.factor * tookMs, RECHECK.minMs, RECHECK.maxMs);
    // A recheck must not delay the first change after it.
    if (this.#isRecheck) return;
    this.#idleFromMs = nowMs + tookMs;
    this.#pauseMs = clamp(PAUSE_FACTOR * tookMs, MIN_PAUSE_MS, MAX_PAUSE_MS);
    this.#pausedUntilMs = nowMs + this.#pauseMs + clamp(this.#pausedUntilMs - nowMs, 0, this.#pauseMs);
  }
}

function clamp(value: number, min: number, max: number): number {
  return Math.min(max, Math.max(min, value));
}
