// Rate limit for the scheduler. Most plans are made at once, but a flood of changes or unexpected results is coalesced
// into a few.

/** Mean interval between throttled plans. */
export const PLAN_INTERVAL_MS = 50;
/** Burst allowance. */
export const PLAN_BURST = 8;
/** Throttled plans get at most 1/N of the coordinator's time. */
export const PLAN_TIME_DIVISOR = 5;
/** Upper bound on the delay, however long plans take. */
export const MAX_PLAN_DELAY_MS = 2000;

export class PlanThrottle {
  /** The first reason for a plan since the last one. */
  reason: string | undefined;
  /**
   * The end of the delay, for the plan and for the remaining actions of the previous one. Only a tick ends it, even if
   * it is over already, so that a client's change is answered before planning.
   */
  pausesUntilMs: number | undefined;
  /** The delay only collects results, so the previous plan's probes may continue. */
  collectsResults = false;
  /** Virtual time of the leaky bucket. */
  #plannedUpToMs = 0;
  /** End of the rest period after the last plan. */
  #restsUntilMs = 0;

  atOnce(reason: string): void {
    this.reason ??= reason;
    this.pausesUntilMs = undefined;
    this.collectsResults = false;
  }

  /** Requests a throttled plan. A plan that is already due at once is not delayed. */
  afterChange(reason: string, nowMs: number): void {
    const canWait = this.reason === undefined || this.pausesUntilMs !== undefined;
    this.atOnce(reason);
    if (canWait)
      this.pausesUntilMs = Math.max(this.#plannedUpToMs - PLAN_BURST * PLAN_INTERVAL_MS, this.#restsUntilMs, nowMs);
  }

  /** Like `afterChange`, but probes continue during the delay, unless something else has also requested the plan. */
  afterResult(reason: string, nowMs: number): void {
    const gathers = this.reason === undefined || this.collectsResults;
    this.afterChange(reason, nowMs);
    this.collectsResults = gathers;
  }

  made(nowMs: number, tookMs: number): void {
    this.clear();
    this.#count(nowMs, tookMs);
  }

  /** Accounts for a stale plan. The next one is still needed. */
  discarded(nowMs: number, tookMs: number): void {
    this.#count(nowMs, tookMs);
    if (this.reason !== undefined) this.afterChange(this.reason, this.pausesUntilMs ?? nowMs);
  }

  #count(nowMs: number, tookMs: number): void {
    this.#plannedUpToMs = Math.max(nowMs, this.#plannedUpToMs) + PLAN_INTERVAL_MS;
    this.#restsUntilMs = nowMs + Math.min(tookMs * PLAN_TIME_DIVISOR, MAX_PLAN_DELAY_MS);
  }

  clear(): void {
    this.reason = undefined;
    this.pausesUntilMs = undefined;
    this.collectsResults = false;
  }
}
