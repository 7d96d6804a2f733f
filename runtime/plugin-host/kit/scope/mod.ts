// The globals of a plugin's bundle inside a test process: those of the sandbox, no more and no fewer. This prevents
// accidents; it is no sandbox.

import { types } from "node:util";

export interface Scope {
  /** Stands for the global object. */
  readonly global: object;
  /** Throws for a missing name, as an identifier does. */
  readonly strict: object;
}

let builtInsAdded: Promise<void> | undefined;

function refuseEvaluation(): never {
  throw new EvalError("Code generation from strings disallowed for this context");
}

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

/**
 * Adds the built-ins that the sandbox has and an older Node.js lacks. They go onto the test's own prototypes, which the
 * bundle shares. Most come from core-js. Those that it lacks, or only approximates, are written here.
 */
async function addBuiltIns(): Promise<void> {
  await addPolyfills();

  // In the sandbox, an uncaught error is only logged.
  complete(globalThis, { reportError: (error: unknown) => console.error(error) });
  complete(Atomics, { pause: () => undefined });
  complete(Error, { isError: (value: unknown) => types.isNativeError(value) || value instanceof DOMException });
  // The name under which compilers store the metadata of decorators where the symbol is missing.
  complete(Symbol, { metadata: Symbol.for("Symbol.metadata") });
}

/**
 * Creates the scope of a bundle. `missing` has the globals that the sandbox lacks. `isOtherRuntime`: the sandbox runs
 * Deno and the test does not, so that the built-ins differ too.
 */
export async function createScope(missing: readonly string[], isOtherRuntime: boolean): Promise<Scope> {
  if (isOtherRuntime) builtInsAdded ??= addBuiltIns();
  await builtInsAdded;

  const overrides: Record<PropertyKey, unknown> = {
    eval: refuseEvaluation,
    Function: new Proxy(Function, { apply: refuseEvaluation, construct: refuseEvaluation }),
  };
  const hidden = new Set<PropertyKey>(missing);
  const ownerOf = (name: PropertyKey): object =>
    hidden.has(name) || Object.hasOwn(overrides, name) ? overrides : globalThis;
  const global = new Proxy(overrides, {
    get: (_, name) => Reflect.get(ownerOf(name), name),
    set: (_, name, value) => Reflect.set(ownerOf(name), name, value),
    has: (_, name) => name in ownerOf(name),
    ownKeys: () =>
      [...new Set([overrides, globalThis].flatMap(Reflect.ownKeys))].filter((name) => name in ownerOf(name)),
  });
  overrides["globalThis"] = global;

  const strict = new Proxy(overrides, {
    get(_, name) {
      if (name in overrides) return overrides[name];
      throw new ReferenceError(`${String(name)} is not defined: the sandbox has no such global`);
    },
  });
  return { global, strict };
}
