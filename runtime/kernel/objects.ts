// Helpers for plain objects. An absent member differs from an undefined one, in types (exactOptionalPropertyTypes) and on the wire.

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

export function isRecord(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

/** `Map.groupBy`, which ES2023 lacks. */
export function groupBy<Item, Key>(items: Iterable<Item>, keyOf: (item: Item) => Key): Map<Key, Item[]> {
  const groups = new Map<Key, Item[]>();
  for (const item of items) {
    const key = keyOf(item);
    const group = groups.get(key);
    if (group === undefined) groups.set(key, [item]);
    else group.push(item);
  }
  return groups;
}
