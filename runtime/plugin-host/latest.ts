// What is remembered of the instances that were called last. Every call writes here, so that must not take longer when there are many.

/** Values by key. Beyond `most`, the one that was set longest ago is forgotten. */
export class Latest<Value> {
  readonly #most: number;
  readonly #values = new Map<string, Value>();
  /** Stands before the oldest key, as long as each new one pushes one out. A new iterator would first pass over all that were deleted. */
  #oldest: Iterator<string> | undefined;

  constructor(most: number) {
    this.#most = most;
  }

  set(key: string, value: Value): void {
    // An iterator that does not move would keep every table alive that the map has had since.
    if (this.#values.delete(key)) this.#oldest = undefined;
    this.#values.set(key, value);
    if (this.#values.size <= this.#most) return;
    this.#oldest ??= this.#values.keys();
    const first = this.#oldest.next();
    if (!first.done) this.#values.delete(first.value);
  }

  values(): Iterable<Value> {
    return this.#values.values();
  }
}
