// Modules that cannot work in the sandbox. Libraries import many that they never use, so only the use fails.

import { systemError, unavailable } from "./errors.ts";

/** Thrown by `require` and `import()` for a module that is not in the bundle. */
export function missingModule(name: string): never {
  const advice = name.endsWith(".node")
    ? "A native addon needs full trust."
    : "A plugin has only the modules that it imports by a fixed name, from its own directory.";
  throw systemError("MODULE_NOT_FOUND", `Cannot find module '${name}'. ${advice}`);
}

/** Values that libraries read when they are loaded. */
const VALUES: Readonly<Record<string, unknown>> = {
  isMainThread: true,
  isPrimary: true,
  isMaster: true,
  isWorker: false,
  parentPort: null,
  threadId: 0,
  constants: {},
  markAsUncloneable: () => undefined,
};
/** Names that tools and `await` probe on any object, and optional features that libraries test for. */
const ABSENT = new Set(["__esModule", "default", "then", "toJSON", "startupSnapshot"]);

/**
 * The exports of an unavailable module: any name is a function that throws. They are inherited from the prototype, so
 * that a copy of the namespace keeps them.
 */
export function unavailableModule(name: string, instead: string): object {
  const get = (base: object, key: string | symbol): unknown => {
    if (typeof key === "symbol" || key in base || ABSENT.has(key)) return Reflect.get(base, key);
    return key in VALUES ? VALUES[key] : unavailable(`${key} of node:${name}`, instead);
  };
  return Object.create(new Proxy({}, { get }));
}
