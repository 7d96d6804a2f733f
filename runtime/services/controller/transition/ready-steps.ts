// Priority queue of a transition's ready steps. There can be thousands, so removal is lazy.

export interface Ranked {
  readonly priority: number;
  readonly id: number;
  readonly isReady: boolean;
}

/** Minimum number of stale entries before compaction. */
const MIN_STALE = 64;

/** Ordered by descending priority, then by id. */
export class ReadySteps<Step extends Ranked> {
  #steps: Step[] = [];
  /** Everything before this index was taken. */
  #head = 0;
  #count = 0;

  get size(): number {
    return this.#count;
  }

  /** Inserts a step. Its `isReady` must stay true until just before `took` is called for it. */
  add(step: Step): void {
    let low = 0;
    let high = this.#steps.length;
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

  /** Call after a step's `isReady` has become false. */
  took(): void {
    this.#count -= 1;
    while (this.#steps[this.#head]?.isReady === false) this.#head += 1;
    if (this.#steps.length - this.#count < Math.max(MIN_STALE, this.#count)) return;
    this.#steps = this.#steps.filter(({ isReady }) => isReady);
    this.#head = 0;
  }

  get first(): Step | undefined {
    return this.#count === 0 ? undefined : this.#steps[this.#head];
  }

  /** Steps may be taken and added during iteration; added ones may or may not be visited. */
  *[Symbol.iterator](): Generator<Step> {
    const steps = this.#steps;
    for (let at = this.#head; at < steps.length; at += 1) {
      const step = steps[at];
      if (step?.isReady) yield step;
    }
  }
}
