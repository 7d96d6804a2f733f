// When the next plan is made. Most are made at once. But a flood of changes or of surprising results must cost a few plans, not one each: those
// wait until the time of the last plan is made up for.

/** Plans that can wait are this far apart in the mean. */
export const CHANGES_PAUSE_MS = 50;
/** So many are made at once before that. */
export const CHANGES_AT_ONCE = 8;
/** Of the time of the coordinator, they take one part in so many. */
export const PLAN_TIME_PARTS = 5;
/** They come after this time at the latest, however long plans take. */
export const MAX_CHANGES_PAUSE_MS = 2000;

/** Whether a plan is wanted, and from when on. */
export class PlanPace {
  /** Why a plan is wanted: the first reason since the last one. */
  reason: string | undefined;
  /**
   * The plan waits until then, and so do the actions of the one before. It is made by a tick: who made a change is answered first, and does not
   * pay for the plan.
   */
  pausesUntilMs: number | undefined;
  /** It waits for nothing but further results, so the plan before may go on looking. */
  gathers = false;
  /** How far plans are ahead of one each CHANGES_PAUSE_MS, as a moment. */
  #plannedUpToMs = 0;
  /** Until then the time of the last plan is made up for. */
  #restsUntilMs = 0;

  atOnce(reason: string): void {
    this.reason ??= reason;
    this.pausesUntilMs = undefined;
    this.gathers = false;
  }

  /** The CIB has changed. */
  afterChange(reason: string, nowMs: number): void {
    const canWait = this.reason === undefined || this.pausesUntilMs !== undefined;
    this.atOnce(reason);
    if (canWait)
      this.pausesUntilMs = Math.max(
        this.#plannedUpToMs - CHANGES_AT_ONCE * CHANGES_PAUSE_MS,
        this.#restsUntilMs,
        nowMs,
      );
  }

  /** A result was not the one that the plan expected. */
  afterResult(reason: string, nowMs: number): void {
    const gathers = this.reason === undefined || this.gathers;
    this.afterChange(reason, nowMs);
    this.gathers = gathers;
  }

  /** A plan was begun at that time. */
  made(nowMs: number, tookMs: number): void {
    this.clear();
    this.#count(nowMs, tookMs);
  }

  /** The same for one that was stale. The next one is still wanted. */
  inVain(nowMs: number, tookMs: number): void {
    this.#count(nowMs, tookMs);
    if (this.reason !== undefined) this.afterChange(this.reason, this.pausesUntilMs ?? nowMs);
  }

  #count(nowMs: number, tookMs: number): void {
    this.#plannedUpToMs = Math.max(nowMs, this.#plannedUpToMs) + CHANGES_PAUSE_MS;
    this.#restsUntilMs = nowMs + Math.min(tookMs * PLAN_TIME_PARTS, MAX_CHANGES_PAUSE_MS);
  }

  clear(): void {
    this.reason = undefined;
    this.pausesUntilMs = undefined;
    this.gathers = false;
  }
}
