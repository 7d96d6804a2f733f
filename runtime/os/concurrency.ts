// Cooperative scheduling: time slices for long computations, and concurrency limiters.

import { setImmediate as nextTurn } from "node:timers/promises";
import type { Steps } from "../model/steps.ts";
import { SystoleError } from "./errors.ts";

/** Long work runs for this long before yielding to sockets and timers. */
export const SLICE_MS = 10;
/**
 * On a busy node a slice lasts as long as the other work took, up to this. Otherwise the work would hardly progress.
 */
export const MAX_SLICE_MS = 40;

/** Runs the steps, and yields to the event loop between time slices. */
export async function runInSlices<Result>(steps: Steps<Result>, nowMs = () => performance.now()): Promise<Result> {
  for (let untilMs = nowMs() + SLICE_MS; ; ) {
    const step = steps.next();
    if (step.done) return step.value;
    const pausedMs = nowMs();
    if (pausedMs < untilMs) continue;
    await nextTurn();
    untilMs = nowMs() + Math.min(MAX_SLICE_MS, Math.max(SLICE_MS, nowMs() - pausedMs));
  }
}

/** Returns a function that runs at most `count` tasks at a time, in order. */
export function concurrencyLimit(count: number): <Result>(start: () => Promise<Result>) => Promise<Result> {
  let free = count;
  const waiting: (() => void)[] = [];
  return async (start) => {
    if (free > 0) free -= 1;
    else await new Promise<void>((resolve) => waiting.push(resolve));
    try {
      return await start();
    } finally {
      const next = waiting.shift();
      if (next === undefined) free += 1;
      else next();
    }
  };
}

/** A `concurrencyLimit` for each key. A key without tasks takes no memory. */
export class KeyedQueues<Key> {
  readonly #count: number;
  readonly #queues = new Map<Key, { readonly turn: ReturnType<typeof concurrencyLimit>; tasks: number }>();

  constructor(count: number) {
    this.#count = count;
  }

  /** The number of tasks that run or wait. */
  size(key: Key): number {
    return this.#queues.get(key)?.tasks ?? 0;
  }

  async run<Result>(key: Key, start: () => Promise<Result>): Promise<Result> {
    const queue = this.#queues.get(key) ?? { turn: concurrencyLimit(this.#count), tasks: 0 };
    this.#queues.set(key, queue);
    queue.tasks += 1;
    try {
      return await queue.turn(start);
    } finally {
      queue.tasks -= 1;
      if (queue.tasks === 0) this.#queues.delete(key);
    }
  }
}

/** `Promise.withResolvers`, which Node.js 20 lacks, without `reject`. */
export function withResolvers<Value = void>(): { readonly promise: Promise<Value>; resolve(value: Value): void } {
  let resolve: (value: Value) => void = () => undefined;
  const promise = new Promise<Value>((settle) => {
    resolve = settle;
  });
  return { promise, resolve };
}

/**
 * Returns a function to await in each round of a long asynchronous loop. It yields to the event loop after each time
 * slice, which a loop over settled promises would never do. It rejects with SystoleError `request-too-large` once the
 * work has taken `limitMs`.
 */
export function pacer(limitMs = 60_000, nowMs = () => performance.now()): () => Promise<void> {
  const beganMs = nowMs();
  let untilMs = beganMs + SLICE_MS;
  return async () => {
    if (nowMs() < untilMs) return;
    if (nowMs() - beganMs > limitMs)
      throw new SystoleError("request-too-large", `The node aborted this request after ${limitMs / 1000} s of work.`);
    await nextTurn();
    untilMs = nowMs() + SLICE_MS;
  };
}
