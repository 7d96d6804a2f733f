// Spreads the work for clients with full access over turns of the event loop. Hundreds of calls can become ready at once, and a main thread that serves them
// all without a break counts as hung.

import { SLICE_MS } from "../os/concurrency.ts";

const waiting: (() => void)[] = [];
/** Undefined until the first step of a turn. */
let sliceEndsMs: number | undefined;
let isReleasing = false;

/** Await it before a costly step. Callers proceed in order: at once while the time slice of this turn lasts, and otherwise in a later turn. */
export function takeTurn(): Promise<void> {
  return new Promise((resolve) => {
    waiting.push(resolve);
    void release();
  });
}

async function release(): Promise<void> {
  if (isReleasing) return;
  isReleasing = true;
  while (waiting.length > 0 && hasTimeLeft()) {
    waiting.shift()?.();
    // A tick runs when no promise continuation is left, so the released step is over by then.
    await Promise.resolve();
    await new Promise((resolve) => process.nextTick(resolve));
  }
  isReleasing = false;
}

function hasTimeLeft(): boolean {
  if (sliceEndsMs !== undefined) return performance.now() < sliceEndsMs;

  sliceEndsMs = performance.now() + SLICE_MS;
  setImmediate(() => {
    sliceEndsMs = undefined;
    void release();
  });
  return true;
}
