// Polling and exponential backoff for plugins.

import type { BaseContext } from "./context.ts";

/** Computes the next delay from the sum of the earlier ones. */
export type Backoff = (waitedMs: number) => number;

/** Options of `pollUntil`. */
export interface PollOptions {
  /** Delay between two attempts: milliseconds, or a `backoff()`. */
  readonly interval: number | Backoff;
  /** Limit for the sum of the delays. Default: poll until the call's deadline. */
  readonly timeoutMs?: number;
}

/** Exponential backoff: starts at `initialMs` and doubles up to `maxMs`. */
export function backoff(initialMs: number, maxMs = Number.POSITIVE_INFINITY): Backoff {
  return (waitedMs) => Math.min(waitedMs + initialMs, maxMs);
}

/**
 * Polls until `condition` is true. Resolves with false after `timeoutMs`. Rejects if `condition` rejects or the call's
 * deadline passes.
 */
export async function pollUntil(
  { sleep }: Pick<BaseContext<unknown>, "sleep">,
  { interval, timeoutMs = Number.POSITIVE_INFINITY }: PollOptions,
  condition: (waitedMs: number) => Promise<boolean>,
): Promise<boolean> {
  for (let waitedMs = 0; !(await condition(waitedMs)); ) {
    if (waitedMs >= timeoutMs) return false;
    // A delay of 0 would never reach the timeout.
    const delayMs = Math.max(1, typeof interval === "number" ? interval : interval(waitedMs));
    await sleep(Math.min(delayMs, timeoutMs - waitedMs));
    waitedMs = Math.min(waitedMs + delayMs, timeoutMs);
  }
  return true;
}
