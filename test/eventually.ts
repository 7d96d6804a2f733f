// The polling loop of all tests that wait for real processes.

import { AssertionError } from "node:assert";
import { setTimeout as sleep } from "node:timers/promises";
import { inspect } from "node:util";

/** Generous: it only decides how long a failing test takes, also on an overloaded machine. */
const TIMEOUT_MS = 180_000;

/** The interval doubles, so that a cheap condition is seen at once. */
const FIRST_INTERVAL_MS = 5;
const MAX_INTERVAL_MS = 200;

/** A costly condition must not starve what it waits for: the pause is a multiple of the time that the poll took. */
const PAUSE_FACTOR = 3;
const MAX_PAUSE_MS = 1_000;

export interface EventuallyOptions {
  readonly timeoutMs?: number;
  /** Further state for the failure message, such as a log. Called only on failure. */
  readonly state?: () => unknown;
}

type NotYet = false | undefined | null;

/**
 * Polls until `condition` returns anything but false, undefined or null, and resolves to that value. A failed assertion
 * in `condition` also means "not yet"; the last one is part of the failure message. Any other error fails at once.
 */
export async function eventually<T>(
  condition: () => T | NotYet | Promise<T | NotYet>,
  what: string,
  { timeoutMs = TIMEOUT_MS, state }: EventuallyOptions = {},
): Promise<T> {
  const deadlineMs = performance.now() + timeoutMs;
  for (let intervalMs = FIRST_INTERVAL_MS; ; intervalMs = Math.min(2 * intervalMs, MAX_INTERVAL_MS)) {
    // Read before the poll: a process that was stalled past the deadline still polls once more.
    const startMs = performance.now();
    const isLast = startMs >= deadlineMs;
    let last: string;
    try {
      const value = await condition();
      if (value !== false && value !== undefined && value !== null) return value;
      last = String(value);
    } catch (error) {
      if (!(error instanceof AssertionError)) throw error;
      last = error.message;
    }
    if (isLast) {
      const more = state === undefined ? "" : `\nLast state: ${format(await state())}`;
      throw new Error(`Not within ${timeoutMs} ms: ${what}\nLast result: ${last}${more}`);
    }

    const pauseMs = Math.min(PAUSE_FACTOR * (performance.now() - startMs), MAX_PAUSE_MS);
    await sleep(Math.max(intervalMs, pauseMs));
  }
}

function format(state: unknown): string {
  return typeof state === "string" ? state : inspect(state, { depth: 6 });
}
