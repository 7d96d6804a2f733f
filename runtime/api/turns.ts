// Spreads the work for clients with full access over turns of the event loop. Hundreds of calls can become ready at
// once, and a main thread that serves them all without a break counts as hung. Each pool of clients (access.ts) has its
// own queue.

import { append } from "../kernel/objects.ts";
import { SLICE_MS } from "../os/concurrency.ts";
import type { Pool } from "./access.ts";

/** The queue of each pool that has waiting callers. The first pool is served next. */
const waiting = new Map<Pool, (() => void)[]>();
/** The end of this turn's time slice. Undefined until the first step of a turn. */
let sliceEndsMs: number | undefined;
let isReleasing = false;
/** A connection has been accepted since the last slice began. */
let hasAccepted = false;
let skippedSlices = 0;

/** The most slices in a row that are skipped. Accepting so many connections takes about the time of one slice. */
const MAX_SKIPPED_SLICES = 32;

/**
 * Call for each new connection. Node.js accepts one in each turn, so the next time slice is skipped to reach the next
 * turn sooner. Otherwise a client would wait in the kernel's queue, which all pools share, until those before it have
 * been served.
 */
export function noteConnection(): void {
  hasAccepted = true;
}

/**
 * Await it before a costly step. The callers of a pool proceed in order, and the pools alternate: at once while the
 * time slice of this turn lasts, and otherwise in a later turn.
 */
export function takeTurn(pool: Pool): Promise<void> {
  return new Promise((resolve) => {
    append(waiting, pool, resolve);
    void release();
  });
}

async function release(): Promise<void> {
  if (isReleasing) return;
  isReleasing = true;
  // The iteration also visits the entries that are added meanwhile.
  for (const [pool, queue] of waiting) {
    if (!hasTimeLeft()) break;
    queue.shift()?.();
    waiting.delete(pool);
    if (queue.length > 0) waiting.set(pool, queue);

    // Wait until the released caller has done its step: `nextTick` fires once no promise continuation is left.
    await Promise.resolve();
    await new Promise((resolve) => process.nextTick(resolve));
  }
  isReleasing = false;
}

function hasTimeLeft(): boolean {
  if (sliceEndsMs !== undefined) return performance.now() < sliceEndsMs;

  const isSkipped = hasAccepted && skippedSlices < MAX_SKIPPED_SLICES;
  hasAccepted = false;
  skippedSlices = isSkipped ? skippedSlices + 1 : 0;

  sliceEndsMs = isSkipped ? 0 : performance.now() + SLICE_MS;
  setImmediate(() => {
    sliceEndsMs = undefined;
    void release();
  });
  return !isSkipped;
}
