// Restart backoff for a plugin's process. The delay is capped while a call waits, because that may be a stop whose
// failure gets the node fenced.

import { backoff } from "../../kernel/backoff.ts";

/** The first restart is immediate, and the second has this delay. */
const INITIAL_DELAY_MS = 250;
const MAX_DELAY_MS = 30_000;
/** The longest delay while a call waits. */
const MAX_DELAY_FOR_CALL_MS = 500;
/** A process that has lived this long resets the backoff. */
const HEALTHY_AFTER_MS = 60_000;

export class Restarts {
  readonly #start: () => void;
  #failures = 0;
  #startedMs = 0;
  #endedMs = 0;
  #pauseMs = 0;
  #timer: NodeJS.Timeout | undefined;

  constructor(start: () => void) {
    this.#start = start;
  }

  began(): void {
    this.#startedMs = performance.now();
  }

  /** Schedules the next start, and returns its delay. `wanted`: a call is waiting. */
  ended(wanted: boolean): number {
    this.#endedMs = performance.now();
    if (this.#startedMs > 0 && this.#endedMs - this.#startedMs >= HEALTHY_AFTER_MS) this.#failures = 0;
    this.#startedMs = 0;
    const pauseMs = this.#failures === 0 ? 0 : backoff(this.#failures - 1, INITIAL_DELAY_MS, MAX_DELAY_MS);
    this.#failures += 1;
    this.#arm(wanted ? Math.min(pauseMs, MAX_DELAY_FOR_CALL_MS) : pauseMs);
    return this.#pauseMs;
  }

  /** Shortens the delay, because a call is now waiting. */
  hasten(): void {
    if (this.#timer === undefined || this.#pauseMs <= MAX_DELAY_FOR_CALL_MS) return;
    this.#arm(Math.max(0, this.#endedMs + MAX_DELAY_FOR_CALL_MS - performance.now()));
  }

  stop(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
  }

  #arm(pauseMs: number): void {
    clearTimeout(this.#timer);
    this.#pauseMs = pauseMs;
    this.#timer = setTimeout(() => {
      this.#timer = undefined;
      this.#start();
    }, pauseMs);
  }
}
