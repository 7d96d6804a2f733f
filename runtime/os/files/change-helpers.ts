// Runs the system calls with which plugins change files (`ctx.fs`). Each call has a file helper process
// (helper-main.ts) to itself, which is killed if the call times out or is aborted. An operation, such as one start of a
// resource, is identified by its AbortSignal. See docs/internals/hung-file-systems.md.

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

/** The idle helpers, each with its `helperKey`. Module state, because the processes belong to the whole node. */
const idle = new Map<HelperProcess, string>();
const abandoned = new Set<AbandonedChange>();
/** The last change of each operation. */
const lastChanges = new WeakMap<AbortSignal, Promise<unknown>>();

function overlap(one: string, other: string): boolean {
  return `${one}/`.startsWith(`${other}/`) || `${other}/`.startsWith(`${one}/`);
}

/**
 * The abandoned changes that a new change must wait for: those on overlapping paths, and those of the same operation.
 * So an operation leaves at most one helper that cannot be killed.
 */
function obstacles({ signal }: Caller, paths: readonly string[]): Promise<unknown>[] {
  const isInTheWay = (change: AbandonedChange): boolean =>
    change.operation === signal || change.paths.some((path) => paths.some((other) => overlap(path, other)));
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

  // The helper has ended during the call. The change may have been made, so it is not repeated.
  if (outcome === ENDED) helperFailure(caller);
  idle.set(helper, key);
  if ("code" in outcome) throw systemError(outcome);
}

/**
 * Makes a change after the operation's earlier changes. `paths`: the paths among `args`. Rejects like `serviceCall`.
 */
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
