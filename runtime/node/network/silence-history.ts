// Records the longest daily silence of each live peer. A week of them shows whether a shorter detection timeout is
// safe: backups, live migrations and switch restarts have happened by then.

const DAY_MS = 86_400_000;
const DAYS = 7;
/** The timeouts that may be suggested. docs/test-results.md has the measurements. */
const SHORTER_MS = [300, 500];
/** A suggested timeout is at least this multiple of the longest silence. */
const MARGIN = 1.2;

/** The history of one peer. */
export class SilenceHistory {
  #sinceMs: number | undefined;
  #receivedMs = 0;
  #incarnation: number | undefined;
  /** By day number: the longest silence that ended on that day. */
  readonly #longest = new Map<number, number>();

  /** Records a datagram on any link. Silence across a restart does not count. */
  received(incarnation: number, nowMs: number): void {
    this.#sinceMs ??= nowMs;
    const day = Math.floor(nowMs / DAY_MS);
    const silenceMs = incarnation === this.#incarnation ? nowMs - this.#receivedMs : 0;
    this.#incarnation = incarnation;
    this.#receivedMs = nowMs;
    if (silenceMs <= (this.#longest.get(day) ?? 0)) return;
    this.#longest.set(day, silenceMs);
    for (const old of this.#longest.keys()) if (old < day - DAYS) this.#longest.delete(old);
  }

  /**
   * The longest silence of the last week, including the current one. Infinity unless the peer was reachable on each
   * day.
   */
  longestMs(nowMs: number): number {
    if (nowMs - (this.#sinceMs ?? nowMs) < DAYS * DAY_MS || this.#longest.size < DAYS) return Number.POSITIVE_INFINITY;
    return Math.max(nowMs - this.#receivedMs, ...this.#longest.values());
  }
}

/** Suggests a shorter detection timeout, if one is safe. `longestMs` has one entry for each peer. */
export function detectionAdvice(longestMs: readonly number[], detectionTimeoutMs: number): string | undefined {
  const worstMs = Math.max(...longestMs);
  const shorterMs = SHORTER_MS.find((ms) => ms >= MARGIN * worstMs && ms < detectionTimeoutMs);
  if (longestMs.length === 0 || shorterMs === undefined) return undefined;
  return (
    `In the last week, no node was silent for more than ${Math.ceil(worstMs)} ms. With "detectionTimeoutMs": ${shorterMs} on all nodes, ` +
    `services fail over ${detectionTimeoutMs - shorterMs} ms sooner. Change it only if every node shows this advice.`
  );
}
