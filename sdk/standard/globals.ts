// The globals that the bundler substitutes in a plugin. The real global object is not changed: a transport or an
// exported agent shares it with the host.

import { type Call, findCall } from "./call.ts";
import { fetch } from "./fetch.ts";
import process from "./node/process.ts";
import { clearInterval, clearTimeout, queueMicrotask, setImmediate, setInterval, setTimeout } from "./node/timers.ts";
import { realGlobal } from "./real-global.ts";

/** The globals that a plugin sees in place of the real ones. */
const substitutes: Record<PropertyKey, unknown> = {
  fetch,
  process,
  setTimeout,
  clearTimeout,
  setInterval,
  clearInterval,
  setImmediate,
  queueMicrotask,
};

/**
 * The HTTP library undici keeps its default connection pool, which it calls a dispatcher, under such a global symbol.
 */
function isDispatcherKey(key: PropertyKey): boolean {
  return typeof key === "symbol" && key.description?.startsWith("undici.globalDispatcher") === true;
}

/** The default dispatchers that undici created when it was loaded. */
const defaults = new Map<PropertyKey, unknown>();
const perCall = new WeakMap<Call, Map<PropertyKey, unknown>>();

function dispatchersOf(call: Call): Map<PropertyKey, unknown> {
  const dispatchers = perCall.get(call) ?? new Map<PropertyKey, unknown>();
  perCall.set(call, dispatchers);
  return dispatchers;
}

/**
 * The connection pool of undici for the running call. Each call gets its own, because a connection ends with its call.
 */
function dispatcherFor(key: PropertyKey): unknown {
  const call = findCall();
  const shared = substitutes[key];
  if (call === undefined) return shared;
  const dispatchers = dispatchersOf(call);
  if (!dispatchers.has(key) && shared instanceof Object && shared === defaults.get(key)) {
    dispatchers.set(key, Reflect.construct(shared.constructor, []));
  }
  return dispatchers.get(key) ?? shared;
}

/** The first definition is undici's default. A later one within a call holds for that call only. */
function defineDispatcher(key: PropertyKey, descriptor: PropertyDescriptor): boolean {
  if (!defaults.has(key)) defaults.set(key, descriptor.value);
  else {
    const call = findCall();
    if (call !== undefined) {
      dispatchersOf(call).set(key, descriptor.value);
      return true;
    }
  }
  return Reflect.defineProperty(substitutes, key, descriptor);
}

const holderOf = (key: PropertyKey): object => (Object.hasOwn(substitutes, key) ? substitutes : realGlobal);

/** The plugin's `globalThis`: the substituted globals, and the real global object for all other names. */
const view: object = new Proxy(substitutes, {
  get: (_, key) => (isDispatcherKey(key) ? dispatcherFor(key) : Reflect.get(holderOf(key), key)),
  set: (_, key, value) => Reflect.set(holderOf(key), key, value),
  has: (_, key) => key in holderOf(key),
  deleteProperty: (_, key) => Reflect.deleteProperty(holderOf(key), key),
  // Once it is frozen, a proxy may list only what its own target has.
  ownKeys: () => [
    ...new Set([substitutes, ...(Object.isExtensible(substitutes) ? [realGlobal] : [])].flatMap(Reflect.ownKeys)),
  ],
  getOwnPropertyDescriptor(_, key) {
    if (Object.hasOwn(substitutes, key) || !Object.isExtensible(substitutes))
      return Reflect.getOwnPropertyDescriptor(substitutes, key);
    const descriptor = Reflect.getOwnPropertyDescriptor(realGlobal, key);
    return descriptor === undefined ? undefined : { ...descriptor, configurable: true };
  },
  defineProperty(_, key, descriptor) {
    if (isDispatcherKey(key)) return defineDispatcher(key, descriptor);
    // A proxy may report a non-configurable property only if its target has it, so define it there too.
    if (descriptor.configurable === false && !Reflect.defineProperty(substitutes, key, descriptor)) return false;
    return Reflect.defineProperty(holderOf(key), key, descriptor);
  },
});
Object.assign(substitutes, { global: view, globalThis: view, self: view });

export {
  clearInterval,
  clearTimeout,
  fetch,
  process,
  queueMicrotask,
  setImmediate,
  setInterval,
  setTimeout,
  view as global,
  view as globalThis,
  view as self,
};
