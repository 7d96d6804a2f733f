// Adds the built-ins that the sandbox has and an older Node.js lacks. They go onto the test's own prototypes, which the
// bundle shares.
//
// What only computes with data is left to the mirror. What takes callbacks, or changes an object, is written here.

import { types } from "node:util";
import type { Mirror } from "../mirror/client.ts";
import { MAP_METHODS, SET_METHODS } from "./collections.ts";
import { AsyncDisposableStack, DisposableStack, SuppressedError } from "./disposal.ts";
import { ITERATOR_METHODS, ITERATOR_PROTOTYPE, ITERATOR_STATICS, Iterator } from "./iterators.ts";

/** Defines the members that `owner` lacks, getters included. Like all built-ins, they are not enumerable. */
function complete(owner: object, members: object): void {
  for (const name of Reflect.ownKeys(members)) {
    const descriptor = Object.getOwnPropertyDescriptor(members, name);
    if (!Object.hasOwn(owner, name)) Object.defineProperty(owner, name, { ...descriptor, enumerable: false });
  }
}

function groupBy<Item, Key>(items: Iterable<Item>, keyOf: (item: Item, index: number) => Key): Map<Key, Item[]> {
  const groups = new Map<Key, Item[]>();
  for (const [index, item] of [...items].entries()) {
    const key = keyOf(item, index);
    const group = groups.get(key) ?? [];
    group.push(item);
    groups.set(key, group);
  }
  return groups;
}

const OBJECT_STATICS = {
  groupBy<Item>(items: Iterable<Item>, keyOf: (item: Item, index: number) => unknown): object {
    const propertyOf = (key: unknown): PropertyKey => (typeof key === "symbol" ? key : String(key));
    const groups = groupBy(items, (item, index) => propertyOf(keyOf(item, index)));
    return Object.setPrototypeOf(Object.fromEntries(groups), null);
  },
};

const ARRAY_STATICS = {
  async fromAsync(
    items: AsyncIterable<unknown> | Iterable<unknown> | ArrayLike<unknown>,
    convert = (item: unknown, _index: number): unknown => item,
  ): Promise<unknown[]> {
    const result: unknown[] = [];
    const isAsync = (value: unknown): value is AsyncIterable<unknown> => Symbol.asyncIterator in Object(value);
    for await (const item of isAsync(items) ? items : Array.from(items))
      result.push(await convert(item, result.length));
    return result;
  },
};

const PROMISE_STATICS = {
  try: async (work: (...args: unknown[]) => unknown, ...args: unknown[]): Promise<unknown> => await work(...args),
  withResolvers(): object {
    const resolvers = {};
    const promise = new Promise((resolve, reject) => void Object.assign(resolvers, { resolve, reject }));
    return { promise, ...resolvers };
  },
};

function transfer(this: ArrayBuffer, length = this.byteLength): ArrayBuffer {
  const moved = new Uint8Array(structuredClone(this, { transfer: [this] }));
  const resized = new Uint8Array(length);
  resized.set(moved.subarray(0, length));
  return resized.buffer;
}

const ARRAY_BUFFER_METHODS = {
  transfer,
  transferToFixedLength: transfer,
  get detached(): boolean {
    try {
      // Only a detached buffer cannot be sliced.
      Reflect.apply(ArrayBuffer.prototype.slice, this, [0, 0]);
      return false;
    } catch {
      return true;
    }
  },
};

function addOwnBuiltIns(): void {
  complete(globalThis, { AsyncDisposableStack, DisposableStack, Iterator, SuppressedError });
  // In the sandbox, an uncaught error is only logged.
  complete(globalThis, { reportError: (error: unknown) => console.error(error) });
  complete(Array, ARRAY_STATICS);
  complete(ArrayBuffer.prototype, ARRAY_BUFFER_METHODS);
  complete(Atomics, { pause: () => undefined });
  complete(Error, { isError: (value: unknown) => types.isNativeError(value) || value instanceof DOMException });
  complete(Reflect.get(globalThis, "Iterator"), ITERATOR_STATICS);
  complete(ITERATOR_PROTOTYPE, ITERATOR_METHODS);
  complete(Map, { groupBy });
  complete(Map.prototype, MAP_METHODS);
  complete(Object, OBJECT_STATICS);
  complete(Promise, PROMISE_STATICS);
  complete(Set.prototype, SET_METHODS);
  // The name under which compilers store the metadata of decorators where the symbol is missing.
  complete(Symbol, { metadata: Symbol.for("Symbol.metadata") });
  complete(WeakMap.prototype, MAP_METHODS);
}

/** A getter, so that the mirror starts only for a plugin that uses the value. */
function addLazily(owner: object, name: string, create: () => unknown): void {
  const settle = (value: unknown): unknown => {
    Object.defineProperty(owner, name, { value, writable: true, configurable: true });
    return value;
  };
  if (!(name in owner))
    Object.defineProperty(owner, name, { get: () => settle(create()), set: settle, configurable: true });
}

/** Its `Now.instant` follows the kit's virtual clock, as `Date.now` does. */
function temporalOf(mirror: Mirror): object {
  const membersOf = (path: string): object => {
    const original = Object(mirror.get(path));
    const members = Reflect.ownKeys(original).map((name) => {
      const member: unknown = original[name];
      const isMethod = typeof member === "function" && /^[a-z]/.test(String(name));
      return [name, isMethod ? (...args: unknown[]) => mirror.call(`${path}.${String(name)}`, args) : member];
    });
    return Object.fromEntries(members);
  };
  const instant = () => mirror.call("globalThis.Temporal.Instant.fromEpochMilliseconds", [Math.floor(Date.now())]);
  return { ...membersOf("globalThis.Temporal"), Now: { ...membersOf("globalThis.Temporal.Now"), instant } };
}

function addByteEncodings(mirror: Mirror): void {
  for (const encoding of ["Base64", "Hex"]) {
    const from = (...args: unknown[]) => mirror.call(`globalThis.Uint8Array.from${encoding}`, args);
    complete(Uint8Array, { [`from${encoding}`]: from });
    complete(Uint8Array.prototype, {
      [`to${encoding}`](this: Uint8Array, ...args: unknown[]) {
        return mirror.call(`globalThis.Uint8Array.prototype.to${encoding}`, args, this);
      },
      [`setFrom${encoding}`](this: Uint8Array, text: string, options: unknown) {
        const counts = mirror.call(`globalThis.Uint8Array.prototype.setFrom${encoding}`, [text, options], this);
        // The mirror has filled a copy.
        this.set(Object(from(text.slice(0, Object(counts).read), options)));
        return counts;
      },
    });
  }
}

export function addBuiltIns(mirror: Mirror): void {
  addOwnBuiltIns();
  addByteEncodings(mirror);

  addLazily(globalThis, "Temporal", () => temporalOf(mirror));
  addLazily(globalThis, "URLPattern", () => mirror.get("globalThis.URLPattern"));
  addLazily(Intl, "DurationFormat", () => mirror.get("globalThis.Intl.DurationFormat"));
  complete(RegExp, { escape: (text: string) => mirror.call("globalThis.RegExp.escape", [text]) });
  complete(Math, {
    f16round: (value: number) => mirror.call("globalThis.Math.f16round", [value]),
    sumPrecise: (values: Iterable<number>) => mirror.call("globalThis.Math.sumPrecise", [[...values]]),
  });
  complete(Date.prototype, {
    toTemporalInstant(this: Date) {
      return mirror.call("globalThis.Temporal.Instant.fromEpochMilliseconds", [this.getTime()]);
    },
  });
}
