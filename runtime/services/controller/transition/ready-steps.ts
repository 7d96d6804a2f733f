// The steps of a plan that may start now, best first. There can be many thousands while only a few are taken at a time, so taking one must not look at the
// others: what was taken stays in its place until much of the list is like that.

/** What is known of a step: its rank, and whether it still waits to be taken. */
export interface Ranked {
  readonly priority: number;
  readonly id: number;
  readonly isReady: boolean;
}

/** So many places may be void before the list is written anew. */
const MIN_VOID = 64;

/** An ordered list. The higher priority is first, then the lower number. */
export class ReadySteps<Step extends Ranked> {
  #steps: Step[] = [];
  /** Everything before was taken. */
  #head = 0;
  #count = 0;

  get size(): number {
    return this.#count;
  }

  /** Its `isReady` is true from now on, until `took`. */
  add(step: Step): void {
    let [low, high] = [0, this.#steps.length];
    while (low < high) {
      const middle = (low + high) >> 1;
      const other = this.#steps[middle];
      if (other !== undefined && (other.priority - step.priority || step.id - other.id) > 0) low = middle + 1;
      else high = middle;
    }
    this.#steps.splice(low, 0, step);
    this.#head = Math.min(this.#head, low);
    this.#count += 1;
  }

  /** One of them is not ready any more. */
  took(): void {
    this.#count -= 1;
    while (this.#steps[this.#head]?.isReady === false) this.#head += 1;
    if (this.#steps.length - this.#count < Math.max(MIN_VOID, this.#count)) return;
    this.#steps = this.#steps.filter(({ isReady }) => isReady);
    this.#head = 0;
  }

  get first(): Step | undefined {
    return this.#count === 0 ? undefined : this.#steps[this.#head];
  }

  /**
   * In their order. Steps may be taken and added meanwhile: one that was taken does not come any more, one that was added may come or not.
   */
  *[Symbol.iterator](): Generator<Step> {
    const steps = this.#steps;
    for (let at = this.#head; at < steps.length; at += 1) {
      const step = steps[at];
      if (step?.isReady) yield step;
    }
  }
}
