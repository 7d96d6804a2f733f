// The globals of a plugin's bundle inside a test process: those of the sandbox, no more and no fewer. This prevents
// accidents; it is no sandbox.

import { addBuiltIns } from "./built-ins.ts";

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
