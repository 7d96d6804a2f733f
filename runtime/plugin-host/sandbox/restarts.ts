// When a plugin's process that has ended is started again: at once, and ever later when that does not help. But a call that waits for
// it, perhaps a stop whose failure would get the node fenced, never waits long for the next attempt.

/** Pauses before the first, second, ... restart in a row; the last one from then on. */
const PAUSES_MS = [0, 250, 500, 1_000, 2_000, 4_000, 8_000, 16_000, 30_000];
/** The longest pause while a call waits. */
const WANTED_PAUSE_MS = 500;
/** A process that has lived so long is well: the pauses begin anew. */
const HEALTHY_AFTER_MS = 60_000;

/** The restarts of one plugin. */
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

  /** A process is at work. */
  began(): void {
    this.#startedMs = performance.now();
  }

  /** It has ended; the next start is in so many milliseconds. `wanted`: a call waits for it. */
  ended(wanted: boolean): number {
    this.#endedMs = performance.now();
    if (this.#startedMs > 0 && this.#endedMs - this.#startedMs >= HEALTHY_AFTER_MS) this.#failures = 0;
    this.#startedMs = 0;
    const pauseMs = PAUSES_MS[Math.min(this.#failures, PAUSES_MS.length - 1)] ?? 0;
    this.#failures += 1;
    this.#arm(wanted ? Math.min(pauseMs, WANTED_PAUSE_MS) : pauseMs);
    return this.#pauseMs;
  }

  /** A call waits from now on. */
  hasten(): void {
    if (this.#timer === undefined || this.#pauseMs <= WANTED_PAUSE_MS) return;
    this.#arm(Math.max(0, this.#endedMs + WANTED_PAUSE_MS - performance.now()));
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
