// The demo's idle timeout: a wait fails only when the cluster stops making progress, because a busy machine is merely
// slow.

import type { EventEmitter } from "node:events";

/** Idle time is counted in polls, so time in which this process gets no CPU does not count. */
const POLL_INTERVAL_MS = 500;
const IDLE_POLLS = 120;
/** Bounds a wait for a cluster that is active but never converges. */
const MAX_POLLS = 2_400;

/** The end of a timeout message. */
export const IDLE_TIMEOUT_TEXT = `and the cluster has been idle for ${(IDLE_POLLS * POLL_INTERVAL_MS) / 1000} s`;

/** A duration in milliseconds, or a counter that grows while there is progress. */
export type WaitTimeout = number | (() => number);

/** Calls `end` on timeout. Returns a function that cancels the timer. */
export function onTimeout(timeout: WaitTimeout, end: () => void): () => void {
  if (typeof timeout === "number") {
    const timer = setTimeout(end, timeout);
    return () => clearTimeout(timer);
  }
  let polls = 0;
  let idle = 0;
  let before = timeout();
  const timer = setInterval(() => {
    const now = timeout();
    polls += 1;
    idle = now === before ? idle + 1 : 0;
    before = now;
    if (idle < IDLE_POLLS && polls < MAX_POLLS) return;
    clearInterval(timer);
    end();
  }, POLL_INTERVAL_MS);
  // A wait that was abandoned, because the user quit, must not keep the process alive.
  timer.unref();
  return () => clearInterval(timer);
}

/** Resolves with the first defined result of `check`, now or after an `event`; with undefined on timeout. */
export function untilEvent<T>(emitter: EventEmitter, event: string, check: () => T | undefined, timeout: WaitTimeout) {
  return new Promise<T | undefined>((resolve) => {
    const finish = (value: T | undefined): void => {
      cancel();
      emitter.off(event, listener);
      resolve(value);
    };
    const listener = (): void => {
      const value = check();
      if (value !== undefined) finish(value);
    };

    const cancel = onTimeout(timeout, () => finish(undefined));
    emitter.on(event, listener);
    listener();
  });
}
