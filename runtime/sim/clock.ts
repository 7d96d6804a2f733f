// Simulated clocks of one machine: a drifting monotonic clock that restarts at an arbitrary value on each boot, and a
// wall clock with an offset.

export class Clock {
  /** 1 is exact, 1.0002 is 200 ppm fast. */
  readonly #rate: number;
  #wallOffsetMs: number;
  #bootWorldMs = 0;
  #bootLocalMs = 0;

  constructor(rate: number, wallOffsetMs: number) {
    this.#rate = rate;
    this.#wallOffsetMs = wallOffsetMs;
  }

  boot(worldMs: number, localMs: number): void {
    this.#bootWorldMs = worldMs;
    this.#bootLocalMs = localMs;
  }

  monotonicMs(worldMs: number): number {
    return this.#bootLocalMs + (worldMs - this.#bootWorldMs) * this.#rate;
  }

  /**
   * The simulation time at which the monotonic clock shows this; rounded up, so that the deadline has really passed.
   */
  worldMs(monotonicMs: number): number {
    return this.#bootWorldMs + (monotonicMs - this.#bootLocalMs) / this.#rate + 1e-6;
  }

  setWallOffset(offsetMs: number): void {
    this.#wallOffsetMs = offsetMs;
  }

  epochMs(worldMs: number): number {
    return Math.floor(WORLD_EPOCH_MS + this.#wallOffsetMs + worldMs * this.#rate);
  }
}

/** The start of every simulation: 2026-01-05T00:00:00Z, a Monday. */
export const WORLD_EPOCH_MS = 1_767_571_200_000;
