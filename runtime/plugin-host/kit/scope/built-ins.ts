// Adds the built-ins that the sandbox has and an older Node.js lacks. They go onto the test's own prototypes, which the
// bundle shares.
//
// Most come from core-js. Those that it lacks, or only approximates, are written here, or come from the mirror: a
// process of the sandbox's Deno (../mirror/main.ts).

import { types } from "node:util";
import type { Mirror } from "../mirror/client.ts";

const CORE_JS_STORE = "__core-js_shared__";

/** Defines the members that `owner` lacks. Like all built-ins, they are not enumerable. */
function complete(owner: object, members: object): void {
  for (const name of Reflect.ownKeys(members)) {
    const descriptor = Object.getOwnPropertyDescriptor(members, name);
    if (!Object.hasOwn(owner, name)) Object.defineProperty(owner, name, { ...descriptor, enumerable: false });
  }
}

/** Loads the polyfills, and undoes the two changes that core-js makes for its own use. */
async function addPolyfills(): Promise<void> {
  const originalToString = Function.prototype.toString;
  const isUsedByTest = CORE_JS_STORE in globalThis;

  await import("./polyfills.ts");

  Function.prototype.toString = originalToString;
  if (!isUsedByTest) Reflect.deleteProperty(globalThis, CORE_JS_STORE);
}

/** Defines a missing member through a getter, so that the mirror starts only for a plugin that uses the value. */
function addLazily(owner: object, name: string, create: () => unknown): void {
  const settle = (value: unknown): unknown => {
    Object.defineProperty(owner, name, { value, writable: true, configurable: true });
    return value;
  };
  if (!(name in owner))
    Object.defineProperty(owner, name, { get: () => settle(create()), set: settle, configurable: true });
}

/** `Temporal` from the mirror. Its `Now.instant` follows the kit's virtual clock, as `Date.now` does. */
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

export async function addBuiltIns(mirror: Mirror): Promise<void> {
  await addPolyfills();

  // In the sandbox, an uncaught error is only logged.
  complete(globalThis, { reportError: (error: unknown) => console.error(error) });
  complete(Atomics, { pause: () => undefined });
  complete(Error, { isError: (value: unknown) => types.isNativeError(value) || value instanceof DOMException });
  // The name under which compilers store the metadata of decorators where the symbol is missing.
  complete(Symbol, { metadata: Symbol.for("Symbol.metadata") });

  addLazily(globalThis, "Temporal", () => temporalOf(mirror));
  addLazily(globalThis, "URLPattern", () => mirror.get("globalThis.URLPattern"));
  addLazily(Intl, "DurationFormat", () => mirror.get("globalThis.Intl.DurationFormat"));
  complete(Date.prototype, {
    toTemporalInstant(this: Date) {
      return mirror.call("globalThis.Temporal.Instant.fromEpochMilliseconds", [this.getTime()]);
    },
  });
}
