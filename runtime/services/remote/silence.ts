// Counts how long the daemon of a remote node has been silent. The count runs only in a primary view: elsewhere, it may
// be the counting member that is cut off.

export class Silence {
  /** The coordinator has been told of the silence. */
  isReported = false;
  /** The end of the last attempt to reach the daemon, once that has begun. */
  givesUpAtMs: number | undefined;
  #sinceMs: number;
  /** When the count was paused; undefined while it runs. */
  #pausedMs: number | undefined;

  constructor(nowMs: number) {
    this.#sinceMs = nowMs;
    this.#pausedMs = nowMs;
  }

  get isCounting(): boolean {
    return this.#pausedMs === undefined;
  }

  /** Pauses the count while a view forms (undefined). After a view that is not primary, the count starts over. */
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

  /** When the silence will have lasted this long. Undefined while the count is paused. */
  reachesMs(durationMs: number): number | undefined {
    return this.isCounting ? this.#sinceMs + durationMs : undefined;
  }
}
