// Timeouts and cancellation with AbortSignal. Use these instead of Node's own helpers: `AbortSignal.timeout` throws for
// fractions of a millisecond, and in Node 20 `AbortSignal.any` loses a timeout at the next garbage collection.

import { setMaxListeners } from "node:events";

/** The maximum of `setTimeout`. */
export const LONGEST_TIMER_MS = 2_147_483_647;

/** Calls the listener at once if the signal has fired already. Returns a function that removes the listener. */
export function whenAborted(signal: AbortSignal, listener: () => void): () => void {
  if (signal.aborted) listener();
  else signal.addEventListener("abort", listener, { once: true });
  return () => signal.removeEventListener("abort", listener);
}

/** A controller that also aborts when `parent` does. The parent holds it in memory until either of them aborts. */
export function createController(parent?: AbortSignal): AbortController {
  const controller = new AbortController();
  // One call may send a device many requests, which all listen to this signal.
  setMaxListeners(0, controller.signal);

  if (parent !== undefined) {
    const detach = whenAborted(parent, () => controller.abort(parent.reason));
    whenAborted(controller.signal, detach);
  }
  return controller;
}

/** The signal fires on timeout or when `outer` does. `perform` must obey it: this settles only when `perform` does. */
export async function withDeadline<Result>(
  timeoutMs: number,
  perform: (signal: AbortSignal) => Promise<Result>,
  outer?: AbortSignal,
): Promise<Result> {
  const controller = createController();
  const late = new Error(`It did not end within ${Math.round(timeoutMs)} ms.`);
  const timer = setTimeout(() => controller.abort(late), Math.min(Math.max(0, Math.ceil(timeoutMs)), LONGEST_TIMER_MS));
  const detach = outer && whenAborted(outer, () => controller.abort(outer.reason));

  try {
    return await perform(controller.signal);
  } finally {
    clearTimeout(timer);
    detach?.();
  }
}

/**
 * For work that cannot obey a signal, such as a call on a file system that hangs: rejects with the signal's reason, and
 * leaves the work behind.
 */
export function unlessAborted<Result>(work: Promise<Result>, signal: AbortSignal): Promise<Result> {
  return new Promise((resolve, reject) => {
    const detach = whenAborted(signal, () => reject(signal.reason));
    void work.then(resolve, reject).then(detach);
  });
}

/** Settles like `work`, or resolves to undefined after the timeout and leaves the work behind. */
export function resultWithin<Result>(timeoutMs: number, work: Promise<Result>): Promise<Result | undefined> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(resolve, timeoutMs, undefined);
    void work.then(resolve, reject).then(() => clearTimeout(timer));
  });
}
