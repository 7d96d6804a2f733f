// A clock that stops while its thread is stopped, starved or blocked, so that local pauses never expire a deadline that
// is set for others.

/** Tolerated delay of an announced turn. */
const LATE_MS = 50;

export class RunClock {
  readonly #realMs: () => number;
  #dueMs = Number.POSITIVE_INFINITY;
  #lostMs = 0;

  constructor(realMs: () => number) {
    this.#realMs = realMs;
  }

  nowMs(): number {
    const realMs = this.#realMs();
    const lateMs = realMs - this.#dueMs - LATE_MS;
    if (lateMs > 0) {
      this.#lostMs += lateMs;
      this.#dueMs += lateMs;
    }
    return realMs - this.#lostMs;
  }

  /** Announces that the thread will run again within this time. */
  turn(nextWithinMs: number): void {
    this.nowMs();
    this.#dueMs = this.#realMs() + nextWithinMs;
  }
}
