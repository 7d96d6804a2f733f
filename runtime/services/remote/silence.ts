// Counts how long a daemon has been silent for its owner. Outside a primary view, the silence may be the owner's.

export class Silence {
  /** The coordinator has been told of it. */
  isReported = false;
  /** The end of the last attempt to reach the daemon, once that has begun. */
  givesUpAtMs: number | undefined;
  #sinceMs: number;
  /** Set while the count rests. */
  #pausedMs: number | undefined;

  constructor(nowMs: number) {
    this.#sinceMs = nowMs;
    this.#pausedMs = nowMs;
  }

  get isCounting(): boolean {
    return this.#pausedMs === undefined;
  }

  /** The count rests while a view forms (undefined), and starts over after one that is not primary. */
  setPrimary(isPrimary: boolean | undefined, nowMs: number): void {
    this.#sinceMs += nowMs - (this.#pausedMs ?? nowMs);
    this.#pausedMs = isPrimary === true ? undefined : nowMs;
    if (isPrimary !== true) this.givesUpAtMs = undefined;
    if (isPrimary === false) this.#sinceMs = nowMs;
  }

  /** `expectedMs`: when the next sign of life is due. */
  heard(expectedMs: number, nowMs: number): void {
    this.#sinceMs = expectedMs;
    this.givesUpAtMs = undefined;
    if (this.#pausedMs !== undefined) this.#pausedMs = nowMs;
  }

  countedMs(nowMs: number): number {
    return Math.max(0, Math.round((this.#pausedMs ?? nowMs) - this.#sinceMs));
  }

  /** When it will have lasted this long. Undefined while the count rests. */
  reachesMs(durationMs: number): number | undefined {
    return this.isCounting ? this.#sinceMs + durationMs : undefined;
  }
}
