// Polls a condition at a fixed interval. For a plain sleep, use `node:timers/promises`.

import { setTimeout as sleep } from "node:timers/promises";
import { nowMs } from "./clock.ts";

export interface PollOptions {
  /** Pause between the end of one check and the start of the next. */
  readonly intervalMs: number;
  /** Unlimited by default. A running check is never interrupted. */
  readonly timeoutMs?: number;
  readonly signal?: AbortSignal | undefined;
}

/**
 * Calls `check` at once, and again until it returns something other than `false` or `undefined`. Resolves with that
 * value, or with `undefined` on timeout or abort. An error from `check` rejects.
 */
export async function poll<Value>(
  check: () => Value | false | undefined | Promise<Value | false | undefined>,
  { intervalMs, timeoutMs = Number.POSITIVE_INFINITY, signal }: PollOptions,
): Promise<Value | undefined> {
  const deadlineMs = nowMs() + timeoutMs;
  do {
    const value = await check();
    if (value !== false && value !== undefined) return value;
    if (nowMs() >= deadlineMs) break;
    // Rejects only on abort.
    await sleep(intervalMs, undefined, { signal }).catch(() => {});
  } while (signal?.aborted !== true);
  return undefined;
}
