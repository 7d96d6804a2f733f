// A clock that stops while its thread is stopped, starved or blocked, so that a local pause never makes another node or
// process miss a deadline. The thread announces when it will run next (`turn`), and the clock stops if it is overdue.

/** How overdue the thread may be before the clock stops. */
const LATE_MS = 50;

export class RunClock {
  readonly #realMs: () => number;
  #dueMs = Number.POSITIVE_INFINITY;
  #pausedMs = 0;

  constructor(realMs: () => number) {
    this.#realMs = realMs;
  }

  nowMs(): number {
    const realMs = this.#realMs();
    const lateMs = realMs - this.#dueMs - LATE_MS;
    if (lateMs > 0) {
      this.#pausedMs += lateMs;
      this.#dueMs += lateMs;
    }
    return realMs - this.#pausedMs;
  }

  /** Announces that the thread will run again within this time. */
  turn(nextWithinMs: number): void {
    this.nowMs();
    this.#dueMs = this.#realMs() + nextWithinMs;
  }
}
