// The globals that the bundler substitutes in a plugin. The real global object is not changed: a transport or an
// exported agent shares it with the host.

import { type Call, findCall } from "./call.ts";
import { fetch } from "./fetch.ts";
import process from "./node/process.ts";
import { clearInterval, clearTimeout, queueMicrotask, setImmediate, setInterval, setTimeout } from "./node/timers.ts";
import { realGlobal } from "./real-global.ts";

const own: Record<PropertyKey, unknown> = {
  fetch,
  process,
  setTimeout,
  clearTimeout,
  setInterval,
  clearInterval,
  setImmediate,
  queueMicrotask,
};

/** undici keeps its default connection pool under such a symbol. */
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

/** A connection serves one call, so each call gets its own pool. */
function dispatcherFor(key: PropertyKey): unknown {
  const call = findCall();
  const shared = own[key];
  if (call === undefined) return shared;
  const dispatchers = dispatchersOf(call);
  if (!dispatchers.has(key) && shared instanceof Object && shared === defaults.get(key)) {
    dispatchers.set(key, Reflect.construct(shared.constructor, []));
  }
  return dispatchers.get(key) ?? shared;
}

function defineDispatcher(key: PropertyKey, descriptor: PropertyDescriptor): boolean {
  if (!defaults.has(key)) defaults.set(key, descriptor.value);
  else {
    const call = findCall();
    if (call !== undefined) {
      dispatchersOf(call).set(key, descriptor.value);
      return true;
    }
  }
  return Reflect.defineProperty(own, key, descriptor);
}

const holderOf = (key: PropertyKey): object => (Object.hasOwn(own, key) ? own : realGlobal);

const view: object = new Proxy(own, {
  get: (_, key) => (isDispatcherKey(key) ? dispatcherFor(key) : Reflect.get(holderOf(key), key)),
  set: (_, key, value) => Reflect.set(holderOf(key), key, value),
  has: (_, key) => key in holderOf(key),
  deleteProperty: (_, key) => Reflect.deleteProperty(holderOf(key), key),
  // Once it is frozen, a proxy may list only what its own target has.
  ownKeys: () => [...new Set([own, ...(Object.isExtensible(own) ? [realGlobal] : [])].flatMap(Reflect.ownKeys))],
  getOwnPropertyDescriptor(_, key) {
    if (Object.hasOwn(own, key) || !Object.isExtensible(own)) return Reflect.getOwnPropertyDescriptor(own, key);
    const descriptor = Reflect.getOwnPropertyDescriptor(realGlobal, key);
    return descriptor === undefined ? undefined : { ...descriptor, configurable: true };
  },
  defineProperty(_, key, descriptor) {
    if (isDispatcherKey(key)) return defineDispatcher(key, descriptor);
    // A proxy may only report a fixed property that its own target has.
    if (descriptor.configurable === false && !Reflect.defineProperty(own, key, descriptor)) return false;
    return Reflect.defineProperty(holderOf(key), key, descriptor);
  },
});
Object.assign(own, { global: view, globalThis: view, self: view });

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
