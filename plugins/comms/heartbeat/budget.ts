// Token bucket that limits the work caused by incoming messages. Heartbeat's key is not Systole's, and `crc` has none,
// so a flood or a compression bomb must not delay this node's own heartbeats. Skipped messages count as lost.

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
