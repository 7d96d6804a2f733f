// The longest silences of nodes that lived, day by day. A week of them shows whether this cluster could do with a shorter detection time: backups, live
// migrations and restarts of switches have happened by then.

const DAY_MS = 86_400_000;
const DAYS = 7;
/** What is proposed. docs/performance.md has the measurements. */
const SHORTER_MS = [300, 500];
/** It is so many times as long as every silence. */
const MARGIN = 1.2;

/** Of one other node. */
export class Silences {
  #sinceMs: number | undefined;
  #heardMs = 0;
  #incarnation: number | undefined;
  /** The longest one that ended on a day, by the number of that day. */
  readonly #longest = new Map<number, number>();

  /** On any link. A node that has started again was silent for a good reason. */
  heard(incarnation: number, nowMs: number): void {
    this.#sinceMs ??= nowMs;
    const day = Math.floor(nowMs / DAY_MS);
    const silenceMs = incarnation === this.#incarnation ? nowMs - this.#heardMs : 0;
    this.#incarnation = incarnation;
    this.#heardMs = nowMs;
    if (silenceMs <= (this.#longest.get(day) ?? 0)) return;
    this.#longest.set(day, silenceMs);
    for (const old of this.#longest.keys()) if (old < day - DAYS) this.#longest.delete(old);
  }

  /** Of the last week, with the one that goes on. Infinity unless the node was heard on each day of it. */
  longestMs(nowMs: number): number {
    if (nowMs - (this.#sinceMs ?? nowMs) < DAYS * DAY_MS || this.#longest.size < DAYS) return Number.POSITIVE_INFINITY;
    return Math.max(nowMs - this.#heardMs, ...this.#longest.values());
  }
}

/** What to tell people of a shorter detection time; undefined when there is none. `longestMs`: of each other node. */
export function detectionAdvice(longestMs: readonly number[], detectionTimeoutMs: number): string | undefined {
  const worstMs = Math.max(...longestMs);
  const shorterMs = SHORTER_MS.find((one) => one >= MARGIN * worstMs && one < detectionTimeoutMs);
  if (longestMs.length === 0 || shorterMs === undefined) return undefined;
  return (
    `In the last week, no node was silent for more than ${Math.ceil(worstMs)} ms. With "detectionTimeoutMs": ${shorterMs} on all nodes, ` +
    `services fail over ${detectionTimeoutMs - shorterMs} ms sooner. Change it only if every node shows this advice.`
  );
}
