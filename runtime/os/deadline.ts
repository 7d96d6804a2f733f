// The one way to give work a time by a signal. Node has two others, and both fail: `AbortSignal.timeout` throws for a part of a
// millisecond, and of what `AbortSignal.any` joins, Node 20 forgets the timeout as soon as garbage was collected.

import { setMaxListeners } from "node:events";

/** A timer holds no more. */
const LONGEST_TIMER_MS = 2_147_483_647;

/**
 * Does the work under a signal that fires when the time is over, or when `outer` does. Whoever did the work has to obey it: this
 * settles when the work does.
 */
export async function withDeadline<Result>(
  timeoutMs: number,
  perform: (signal: AbortSignal) => Promise<Result>,
  outer?: AbortSignal,
): Promise<Result> {
  const controller = new AbortController();
  // One call asks a device many things, and each of them waits for the same end.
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
