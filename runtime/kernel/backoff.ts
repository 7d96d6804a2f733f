// Exponential backoff.

/**
 * The delay before retry number `retry`, counted from 0: `initialMs`, doubled for each earlier retry, and at most
 * `maxMs`.
 */
export function backoff(retry: number, initialMs: number, maxMs: number): number {
  // The exponent is capped so that an initial delay of 0 never gives 0 * Infinity.
  return Math.min(initialMs * 2 ** Math.min(retry, 64), maxMs);
}
