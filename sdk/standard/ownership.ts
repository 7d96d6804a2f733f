// Ensures that a socket, request or program serves only the plugin call that opened it, its owner. The object emits
// nothing once its owner has ended, so another call that used it would wait until its deadline. That other call fails
// at once instead.

import { type Call, findCall } from "./call.ts";
import { sharedClientError } from "./errors.ts";

/** The methods that wait for an event if they get a callback. `once`, `pipe` and iteration are built on them. */
const WAITING = ["on", "addListener", "prependListener", "addEventListener", "end", "close"];

/**
 * Fails the running call unless it is the owner, and returns whether it is refused. It does not throw: a library would
 * report that as a service that does not answer.
 */
export function refuseForeignUse(owner: Call | undefined): boolean {
  const caller = findCall();
  if (owner === undefined || caller === undefined || caller === owner) return false;

  if (!caller.ended) caller.use().fail(sharedClientError());
  return true;
}

/** Like `refuseForeignUse`, for a call that only waits for an event. One that has ended may still add listeners. */
export function refuseForeignWait(owner: Call | undefined): boolean {
  return findCall()?.ended !== true && refuseForeignUse(owner);
}

/**
 * Whether these arguments of a WAITING method make it wait. Listeners for `error` do not count, because cleanup code
 * adds them only to ignore errors. Neither do the symbol events that node:stream uses internally.
 */
function isWait(args: readonly unknown[]): boolean {
  const [event] = args;
  return event !== "error" && typeof event !== "symbol" && args.some((argument) => typeof argument === "function");
}

/**
 * Wraps the methods of `target` so that only its owner may call those in `operations`, or wait for an event. Other
 * calls may still close the object. A refusal leaves the object unchanged, so that its owner is not disturbed.
 */
export function restrictToOwner(
  target: object,
  owner: () => Call | undefined,
  operations: readonly string[] = [],
): void {
  for (const name of new Set([...WAITING, ...operations])) {
    const method: unknown = Reflect.get(target, name);
    if (typeof method !== "function") continue;

    const value = function (this: unknown, ...args: unknown[]): unknown {
      const isRefused = operations.includes(name)
        ? refuseForeignUse(owner())
        : isWait(args) && refuseForeignWait(owner());
      if (!isRefused) return Reflect.apply(method, this, args);
      return name === "write" ? false : this;
    };
    Object.defineProperty(target, name, { value, writable: true, configurable: true });
  }
}
