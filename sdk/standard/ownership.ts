// The rule that a socket, request or program serves only the call that opened it. It emits nothing once that call has
// ended, so another call that used it would wait until its deadline. That call fails at once instead.

import { type Call, findCall } from "./call.ts";
import { sharedClientError } from "./errors.ts";
import { keepsEarlierBehaviour } from "./options.ts";

/** They wait if they get a callback. `once`, `pipe` and iteration are built on them. */
const WAITING = ["on", "addListener", "prependListener", "addEventListener", "end", "close"];
const SHARED_EVENTS = "A call waits for an object of another call, whose events end with that call.";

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

/** Like `refuseForeignUse`, for a call that only waits for an event. */
export function refuseForeignWait(owner: Call | undefined): boolean {
  const caller = findCall();
  if (owner === undefined || caller === undefined || caller === owner || caller.ended) return false;
  return (owner.ended || !keepsEarlierBehaviour(SHARED_EVENTS)) && refuseForeignUse(owner);
}

/** Cleanup code listens for errors only to ignore them, and node:stream has symbols for its internal events. */
function isWait(args: readonly unknown[]): boolean {
  const [event] = args;
  return event !== "error" && typeof event !== "symbol" && args.some((argument) => typeof argument === "function");
}

/**
 * Refuses other calls the methods in `operations`, and every wait. They may still close the object. A refusal leaves it
 * unchanged, so that its owner is not disturbed.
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
