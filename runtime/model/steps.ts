// Cooperative scheduling of long computations, as generators. A node interleaves them with other work
// (os/concurrency.ts); other callers run them to completion.

/** Yields wherever other work may run. */
export type Steps<Result> = Generator<void, Result, void>;

/** Resources, histories or processes per step: a few milliseconds at most. */
export const ITEMS_PER_STEP = 200;

export function runToCompletion<Result>(steps: Steps<Result>): Result {
  for (;;) {
    const step = steps.next();
    if (step.done) return step.value;
  }
}

export function* eachInSteps<Item>(items: Iterable<Item>, work: (item: Item) => void): Steps<void> {
  let count = 0;
  for (const item of items) {
    work(item);
    count += 1;
    if (count % ITEMS_PER_STEP === 0) yield;
  }
}
