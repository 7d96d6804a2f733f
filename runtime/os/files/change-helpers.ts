// Runs the system calls of `ctx.fs` that change files. Each has a file helper to itself, which is killed when the call is
// given up. See docs/internals/hung-file-systems.md.

import type { Arguments } from "./calls.ts";
import type { ChangeName } from "./change-calls.ts";
import { ENDED, HelperProcess, systemError } from "./helper-process.ts";
import { FOR_SERVICES } from "./helper-protocol.ts";
import { type Caller, helperFailure, helperKey, identityOf, within } from "./service-helpers.ts";

/** A change that was given up, and whose helper still exists. A call that cannot be interrupted may yet take effect. */
interface AbandonedChange {
  readonly paths: readonly string[];
  readonly operation: AbortSignal;
  readonly ended: Promise<unknown>;
}

/** With the keys of their identities. Module state, because the processes belong to the whole node. */
const idle = new Map<HelperProcess, string>();
const abandoned = new Set<AbandonedChange>();
/** The last change of each operation. */
const lastChanges = new WeakMap<AbortSignal, Promise<unknown>>();

function overlap(one: string, other: string): boolean {
  return `${one}/`.startsWith(`${other}/`) || `${other}/`.startsWith(`${one}/`);
}

/** An operation also waits for its own, so that it leaves at most one helper that cannot die. */
function obstacles({ signal }: Caller, paths: readonly string[]): Promise<unknown>[] {
  const isInTheWay = (change: AbandonedChange): boolean =>
    change.operation === signal || change.paths.some((one) => paths.some((other) => overlap(one, other)));
  return [...abandoned].filter(isInTheWay).map(({ ended }) => ended);
}

function takeHelper(identity: readonly string[], key: string): HelperProcess {
  for (const [helper, itsKey] of idle) {
    if (helper.hasEnded) idle.delete(helper);
    else if (itsKey === key && idle.delete(helper)) return helper;
  }

  const helper = new HelperProcess([FOR_SERVICES, ...identity]);
  helper.unref();
  return helper;
}

async function perform<Name extends ChangeName>(
  caller: Caller,
  paths: readonly string[],
  name: Name,
  args: Arguments[Name],
): Promise<void> {
  await within(Promise.all(obstacles(caller, paths)), caller);

  const identity = identityOf(caller.user);
  const key = helperKey(identity);
  const helper = takeHelper(identity, key);
  if (!(await within(helper.started, { signal: caller.signal }, () => helper.kill()))) helperFailure(caller);

  const call = helper.request(name, args);
  const outcome = await within(call, caller, () => {
    helper.kill();
    const change: AbandonedChange = {
      paths,
      operation: caller.signal,
      ended: call.then(() => abandoned.delete(change)),
    };
    abandoned.add(change);
  });

  // It may have been made, so it is not repeated.
  if (outcome === ENDED) helperFailure(caller);
  idle.set(helper, key);
  if ("code" in outcome) throw systemError(outcome);
}

/** `paths`: those among the arguments. Rejects like `serviceCall`. */
export function serviceChange<Name extends ChangeName>(
  caller: Caller,
  paths: readonly string[],
  name: Name,
  ...args: Arguments[Name]
): Promise<void> {
  const change = Promise.allSettled([lastChanges.get(caller.signal)]).then(() => perform(caller, paths, name, args));
  lastChanges.set(caller.signal, change);
  return change;
}
