// Runs work under a timeout, with an AbortSignal. Use this instead of Node's own helpers: `AbortSignal.timeout` throws
// for fractions of a millisecond, and in Node 20 `AbortSignal.any` loses a timeout at the next garbage collection.

import { setMaxListeners } from "node:events";

/** The maximum of `setTimeout`. */
const LONGEST_TIMER_MS = 2_147_483_647;

/** The signal fires on timeout or when `outer` does. `perform` must obey it: this settles only when `perform` does. */
export async function withDeadline<Result>(
  timeoutMs: number,
  perform: (signal: AbortSignal) => Promise<Result>,
  outer?: AbortSignal,
): Promise<Result> {
  const controller = new AbortController();
  // One call may send a device many requests, which all listen to this signal.
  setMaxListeners(0, controller.signal);
  const giveUp = (): void => controller.abort(outer?.reason);
  const late = new Error(`It did not end within ${Math.round(timeoutMs)} ms.`);
  const timer = setTimeout(() => controller.abort(late), Math.min(Math.max(0, Math.ceil(timeoutMs)), LONGEST_TIMER_MS));
  if (outer?.aborted) giveUp();
  outer?.addEventListener("abort", giveUp, { once: true });
  try {
    return await perform(controller.signal);
  } finally {
    clearTimeout(timer);
    outer?.removeEventListener("abort", giveUp);
  }
}

/**
 * For work that cannot obey a signal, such as a call on a file system that hangs: rejects with the signal's reason, and
 * leaves the work behind.
 */
export function unlessAborted<Result>(work: Promise<Result>, signal: AbortSignal): Promise<Result> {
  return new Promise((resolve, reject) => {
    const onAbort = (): void => reject(signal.reason);
    if (signal.aborted) onAbort();
    signal.addEventListener("abort", onAbort);
    void work.then(resolve, reject).then(() => signal.removeEventListener("abort", onAbort));
  });
}
