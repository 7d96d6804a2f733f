// The globals of a bundle inside a test process: those of the sandbox, no more and no fewer. This prevents accidents;
// it is no sandbox.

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
 * Creates the scope of a bundle. `missing` has the globals that the sandbox lacks. Without `command`, the sandbox has
 * this runtime, and only the globals differ.
 */
export async function createScope(missing: readonly string[], command?: MirrorCommand): Promise<Scope> {
  if (mirror === undefined && command !== undefined) {
    mirror = new Mirror(command);
    builtInsAdded = addBuiltIns(mirror);
  }
  await builtInsAdded;

  const webCrypto = mirror === undefined ? crypto : mirroredWebCrypto(mirror);
  const own: Record<PropertyKey, unknown> = {
    eval: refuseEvaluation,
    Function: new Proxy(Function, { apply: refuseEvaluation, construct: refuseEvaluation }),
    crypto: webCrypto,
  };
  const hidden = new Set<PropertyKey>(missing);
  const ownerOf = (name: PropertyKey): object => (hidden.has(name) || Object.hasOwn(own, name) ? own : globalThis);
  const global = new Proxy(own, {
    get: (_, name) => Reflect.get(ownerOf(name), name),
    set: (_, name, value) => Reflect.set(ownerOf(name), name, value),
    has: (_, name) => name in ownerOf(name),
    ownKeys: () => [...new Set([own, globalThis].flatMap(Reflect.ownKeys))].filter((name) => name in ownerOf(name)),
  });
  own["globalThis"] = global;

  const strict = new Proxy(own, {
    get(_, name) {
      if (name in own) return own[name];
      throw new ReferenceError(`${String(name)} is not defined: the sandbox has no such global`);
    },
  });
  return {
    global,
    strict,
    cryptoModule: () => (mirror === undefined ? nodeCrypto : mirroredCrypto(mirror, webCrypto)),
  };
}
