// Token bucket that limits the work caused by incoming messages, so that a flood or a compression bomb cannot delay
// this node's own heartbeats. Authentication does not prevent those: Heartbeat's key is not Systole's, and the method
// `crc` has none. Skipped messages count as lost.

export interface Budget {
  /** Work may overdraw the budget; the debt is paid from the next refill. */
  isLeft(): boolean;
  spend(cost: number): void;
}

/** `perSecond` is also the burst size. */
export function createBudget(perSecond: number, nowMs: () => number): Budget {
  let left = perSecond;
  let countedMs = nowMs();
  return {
    isLeft() {
      const atMs = nowMs();
      left = Math.min(perSecond, left + ((atMs - countedMs) * perSecond) / 1_000);
      countedMs = atMs;
      return left > 0;
    },
    spend(cost) {
      left -= cost;
    },
  };
}
