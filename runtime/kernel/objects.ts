// Helpers for plain objects. An absent member differs from an undefined one, in types (exactOptionalPropertyTypes) and
// on the wire.
//
// On hot paths, write `{ added, ...old }`: V8 gives each result of `{ ...old, added }` its own hidden class, which
// slows all code that reads it.

/** Makes members that may be undefined optional instead. */
type Given<T> = { [K in keyof T as undefined extends T[K] ? never : K]: T[K] } & {
  [K in keyof T as undefined extends T[K] ? K : never]?: Exclude<T[K], undefined>;
};

/** Omits undefined members: `{ name, ...given({ node, reason }) }`. */
export function given<T extends object>(members: T): Given<T>;
export function given(members: object): object {
  // A plain loop, because every message and call passes through here.
  const defined: Record<string, unknown> = {};
  for (const name in members) {
    const value: unknown = Reflect.get(members, name);
    if (value !== undefined) defined[name] = value;
  }
  return defined;
}

/** Returns `{ ...old, ...changes }`, but all copies share one hidden class. For objects that hot paths read. */
export function amended<T extends object, Changes extends Partial<T>>(old: T, changes: Changes): T & Changes {
  return Object.assign({}, old, changes);
}

export function isRecord(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

/** The empty list, for paths that are too hot to allocate one. */
export const NONE: readonly never[] = [];

export function append<Key, Value>(lists: Map<Key, Value[]>, key: Key, value: Value): void {
  const list = lists.get(key);
  if (list === undefined) lists.set(key, [value]);
  else list.push(value);
}

/** `Map.groupBy`, which ES2023 lacks. */
export function groupBy<Item, Key>(items: Iterable<Item>, keyOf: (item: Item) => Key): Map<Key, Item[]> {
  const groups = new Map<Key, Item[]>();
  for (const item of items) append(groups, keyOf(item), item);
  return groups;
}

/** `Array.flatMap` for hot paths: the built-in `flatMap` and `flat` are about ten times slower. */
export function flatMap<Item, Part>(items: readonly Item[], partsOf: (item: Item) => readonly Part[]): Part[] {
  // Most lists have one item, and the first `push` would allocate room for seventeen.
  const only = items.length === 1 ? items[0] : undefined;
  if (only !== undefined) return partsOf(only).slice();

  const parts: Part[] = [];
  for (const item of items) for (const part of partsOf(item)) parts.push(part);
  return parts;
}

export function flat<Item>(lists: readonly (readonly Item[])[]): Item[] {
  return flatMap(lists, (list) => list);
}

const MAX_INSERTION_SORT = 12;

/** A stable sort for hot paths. On a short list, `Array.sort` spends most of its time allocating work space. */
export function sortInPlace<Item extends object | string>(
  items: Item[],
  compare: (left: Item, right: Item) => number,
): Item[] {
  if (items.length > MAX_INSERTION_SORT) return items.sort(compare);

  for (let end = 1; end < items.length; end += 1) {
    for (let index = end; index > 0; index -= 1) {
      const left = items[index - 1];
      const right = items[index];
      if (left === undefined || right === undefined || compare(left, right) <= 0) break;
      items[index - 1] = right;
      items[index] = left;
    }
  }
  return items;
}

/** Caches `derive` by the identity of its key, which must be immutable. A result lives as long as its key. */
export function memoize<Key extends object, Value>(derive: (key: Key) => Value): (key: Key) => Value {
  const results = new WeakMap<Key, Value>();
  return (key) => {
    const known = results.get(key);
    if (known !== undefined) return known;

    const result = derive(key);
    results.set(key, result);
    return result;
  };
}
