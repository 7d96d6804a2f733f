// Intercepts the capability calls of a plugin, for the conformance kit and for `testCluster`.

/** Matches the capabilities that return a value rather than a promise. */
export const SYNCHRONOUS = /^(log\.|remainingMs$)/;

/** Calls the intercepted capability. */
export type Send = (args: readonly unknown[]) => unknown;

/**
 * Routes every function call below `context` to `onCall`, with its name (`fs.readText`). The members of `overrides` are
 * returned as they are.
 */
export function interceptContext<Context extends object>(
  context: Context,
  overrides: Readonly<Record<string, unknown>>,
  onCall: (name: string, args: readonly unknown[], send: Send) => unknown,
): Context {
  const wrap = <Target extends object>(target: Target, path: string): Target =>
    new Proxy(target, {
      get(from, key) {
        const value: unknown = Reflect.get(from, key);
        if (typeof key !== "string") return value;
        if (path === "" && Object.hasOwn(overrides, key)) return overrides[key];
        const isCapability = typeof value === "function" || (typeof value === "object" && value !== null);
        return isCapability ? wrap(value, path === "" ? key : `${path}.${key}`) : value;
      },
      apply: (from, _self, args: unknown[]) =>
        onCall(path, args, (sent) => (typeof from === "function" ? Reflect.apply(from, undefined, sent) : undefined)),
    });
  return wrap(context, "");
}

/** Performs a call of `ctx.state` on a map. */
export function accessState(state: Map<string, string>, name: string, [key, value]: readonly unknown[]) {
  if (name === "state.get") return state.get(String(key));
  if (name === "state.set") state.set(String(key), String(value));
  else state.delete(String(key));
  return undefined;
}
