// Long work that says where it may be interrupted. A node does it in turns with its other work (os/turns.ts); everybody else does it at once.

/** Yields wherever other work may come in between. */
export type Steps<Result> = Generator<void, Result, void>;

/** Resources, histories or processes in one step: a millisecond or a few. */
export const ITEMS_A_STEP = 200;

/** Without any interruption. */
export function atOnce<Result>(steps: Steps<Result>): Result {
  for (;;) {
    const step = steps.next();
    if (step.done) return step.value;
  }
}

/** Does something with each item. */
export function* eachInSteps<Item>(items: Iterable<Item>, work: (item: Item) => void): Steps<void> {
  let count = 0;
  for (const item of items) {
    work(item);
    count += 1;
    if (count % ITEMS_A_STEP === 0) yield;
  }
}
