// The global `Iterator` and its helper methods, for a Node.js without them.

type Source = IterableIterator<unknown>;
type Callback = (value: unknown, index: number) => unknown;

/** The prototype that all built-in iterators and generators share. */
export const ITERATOR_PROTOTYPE: object = Object.getPrototypeOf(Object.getPrototypeOf([].values()));

/** A function, because the prototype of a class cannot be replaced. */
export function Iterator(): void {}
Iterator.prototype = ITERATOR_PROTOTYPE;

function* indexed(source: Source): Generator<[value: unknown, index: number]> {
  let index = 0;
  for (const value of source) {
    yield [value, index];
    index += 1;
  }
}

/** The first entry that matches. It closes the source then. */
function search(source: Source, matches: Callback): [value: unknown, index: number] | undefined {
  for (const entry of indexed(source)) if (matches(...entry)) return entry;
  return undefined;
}

export const ITERATOR_STATICS = {
  *from(source: unknown): Source {
    const given = Object(source);
    yield* Symbol.iterator in given ? given : { [Symbol.iterator]: () => given };
  },
  *concat(...sources: Iterable<unknown>[]): Source {
    for (const source of sources) yield* source;
  },
};

export const ITERATOR_METHODS = {
  *map(this: Source, convert: Callback): Source {
    for (const entry of indexed(this)) yield convert(...entry);
  },
  *filter(this: Source, matches: Callback): Source {
    for (const entry of indexed(this)) if (matches(...entry)) yield entry[0];
  },
  *flatMap(this: Source, convert: Callback): Source {
    for (const entry of indexed(this)) yield* ITERATOR_STATICS.from(convert(...entry));
  },
  *take(this: Source, count: number): Source {
    if (count < 1) return;
    for (const [value, index] of indexed(this)) {
      yield value;
      if (index + 1 >= count) return;
    }
  },
  *drop(this: Source, count: number): Source {
    for (const [value, index] of indexed(this)) if (index >= count) yield value;
  },
  reduce(this: Source, ...args: Parameters<unknown[]["reduce"]>): unknown {
    return [...this].reduce(...args);
  },
  toArray(this: Source): unknown[] {
    return [...this];
  },
  forEach(this: Source, visit: Callback): void {
    for (const entry of indexed(this)) visit(...entry);
  },
  some(this: Source, matches: Callback): boolean {
    return search(this, matches) !== undefined;
  },
  every(this: Source, matches: Callback): boolean {
    return search(this, (value, index) => !matches(value, index)) === undefined;
  },
  find(this: Source, matches: Callback): unknown {
    return search(this, matches)?.[0];
  },
  [Symbol.dispose](this: Source): void {
    this.return?.();
  },
};
