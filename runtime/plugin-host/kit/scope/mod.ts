// The globals of a plugin's bundle inside a test process: those of the sandbox, no more and no fewer. This prevents
// accidents; it is no sandbox. What Node.js lacks comes from the mirror, a process of the sandbox's Deno
// (../mirror/main.ts).

import nodeCrypto from "node:crypto";
import { Mirror, type MirrorCommand } from "../mirror/client.ts";
import { addBuiltIns } from "./built-ins.ts";
import { mirroredCrypto, mirroredWebCrypto } from "./crypto.ts";

export interface Scope {
  /** Stands for the global object. */
  readonly global: object;
  /** Throws for a missing name, as an identifier does. */
  readonly strict: object;
  /** The exports of node:crypto. */
  cryptoModule(): object;
}

/** The mirror that all bundles of the process share. */
let mirror: Mirror | undefined;
let builtInsAdded: Promise<void> | undefined;

function refuseEvaluation(): never {
  throw new EvalError("Code generation from strings disallowed for this context");
}

/**
 * Creates the scope of a bundle. `missing` has the globals that the sandbox lacks. `command` starts the mirror. It is
 * absent if the sandbox has the same runtime as the test, so that only the globals differ.
 */
export async function createScope(missing: readonly string[], command?: MirrorCommand): Promise<Scope> {
  if (mirror === undefined && command !== undefined) {
    mirror = new Mirror(command);
    builtInsAdded = addBuiltIns(mirror);
  }
  await builtInsAdded;

  const webCrypto = mirror === undefined ? crypto : mirroredWebCrypto(mirror);
  const overrides: Record<PropertyKey, unknown> = {
    eval: refuseEvaluation,
    Function: new Proxy(Function, { apply: refuseEvaluation, construct: refuseEvaluation }),
    crypto: webCrypto,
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
  return {
    global,
    strict,
    cryptoModule: () => (mirror === undefined ? nodeCrypto : mirroredCrypto(mirror, webCrypto)),
  };
}
