// Adds the built-ins that the sandbox has and an older Node.js lacks. They go onto the test's own prototypes, which the
// bundle shares.
//
// Most come from core-js. Those that it lacks, or only approximates, are written here.

import { types } from "node:util";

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

export async function addBuiltIns(): Promise<void> {
  await addPolyfills();

  // In the sandbox, an uncaught error is only logged.
  complete(globalThis, { reportError: (error: unknown) => console.error(error) });
  complete(Atomics, { pause: () => undefined });
  complete(Error, { isError: (value: unknown) => types.isNativeError(value) || value instanceof DOMException });
  // The name under which compilers store the metadata of decorators where the symbol is missing.
  complete(Symbol, { metadata: Symbol.for("Symbol.metadata") });
}
