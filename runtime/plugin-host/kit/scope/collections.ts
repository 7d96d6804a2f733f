// The newer methods of Set, Map and WeakMap, for a Node.js without them.

/** What the set operations need of their argument. A Map has it too. */
interface SetLike {
  has(value: unknown): boolean;
  keys(): Iterable<unknown>;
}

type AnySet = ReadonlySet<unknown>;
type AnyMap = Pick<Map<unknown, unknown>, "get" | "has" | "set">;

export const SET_METHODS = {
  union(this: AnySet, other: SetLike): AnySet {
    return new Set([...this, ...other.keys()]);
  },
  intersection(this: AnySet, other: SetLike & Pick<AnySet, "size">): AnySet {
    // The result has the order of the smaller set.
    const candidates = this.size <= other.size ? this : other.keys();
    return new Set([...candidates].filter((value) => this.has(value) && other.has(value)));
  },
  difference(this: AnySet, other: SetLike): AnySet {
    return new Set([...this].filter((value) => !other.has(value)));
  },
  symmetricDifference(this: AnySet, other: SetLike): AnySet {
    return new Set([...this, ...other.keys()].filter((value) => this.has(value) !== other.has(value)));
  },
  isSubsetOf(this: AnySet, other: SetLike): boolean {
    return [...this].every((value) => other.has(value));
  },
  isSupersetOf(this: AnySet, other: SetLike): boolean {
    return [...other.keys()].every((value) => this.has(value));
  },
  isDisjointFrom(this: AnySet, other: SetLike): boolean {
    return ![...this].some((value) => other.has(value));
  },
};

export const MAP_METHODS = {
  getOrInsert(this: AnyMap, key: unknown, value: unknown): unknown {
    if (!this.has(key)) this.set(key, value);
    return this.get(key);
  },
  getOrInsertComputed(this: AnyMap, key: unknown, compute: (key: unknown) => unknown): unknown {
    if (!this.has(key)) this.set(key, compute(key));
    return this.get(key);
  },
};
