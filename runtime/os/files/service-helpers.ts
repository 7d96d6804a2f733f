// Runs the system calls of the plugins' `ctx.fs` in file helper processes, one for each user. When a call times out or
// is aborted, its helper is retired: new calls go to a new helper, and the old helper is killed once nobody waits for
// it. See docs/internals/hung-file-systems.md.

import { AgentError } from "../../../sdk/errors.ts";
import type { ProbeFailure } from "../../../sdk/mod.ts";
import { nowMs } from "../clock.ts";
import { concurrencyLimit } from "../concurrency.ts";
import { findAccount } from "../programs/user.ts";
import { type Arguments, callHere, type Results } from "./calls.ts";
import { ENDED, HelperProcess, systemError } from "./helper-process.ts";
import { FOR_SERVICES } from "./helper-protocol.ts";
import { callIfOwn, ownFacts } from "./resource-files.ts";
import type { ServiceCallName } from "./service-calls.ts";

/**
 * The most retired helpers that still exist, because they hang. Beyond this number, a helper stays in use, and further
 * calls hang in its threads.
 */
const MAX_RETIRED = 16;
/** How long the result of a write probe that has timed out is kept for the next monitor. */
const LATE_RESULT_MS = 120_000;
const LONGEST_TIMER_MS = 2 ** 31 - 1;
/**
 * The calls that the node makes itself on its own file systems. They only look a path up. Each preflight check on a
 * standby makes them, and the start of a helper costs far more.
 */
const LOOKUPS: ReadonlySet<ServiceCallName> = new Set(["resolveLinks", "inodeStatus"]);

export interface Caller {
  readonly user?: string | undefined;
  readonly timeoutMs?: number | undefined;
  readonly signal: AbortSignal;
}

/** A helper in use. */
interface Lease {
  readonly helper: HelperProcess;
  /** The number of its calls that a caller still waits for. */
  awaited: number;
}

/** The helper that takes new calls, by `helperKey`. Module state, because the processes belong to the whole node. */
const current = new Map<string, Lease>();
const retired = new Set<Lease>();
/**
 * The calls that were given up and have not ended. An equal call waits for their end, so that hanging calls do not pile
 * up.
 */
const abandonedCalls = new Map<string, Promise<unknown>>();
const lateProbes = new Map<string, { readonly failures: ProbeFailure[]; readonly atMs: number }>();
const oneAtATime = concurrencyLimit(1);

const timedOut = (): Error => systemError({ code: "ETIMEDOUT", message: "its file system does not respond" });

export function accountOf(user: string): { readonly uid: number; readonly gid: number } {
  const account = findAccount(user);
  if (account !== undefined) return account;
  throw new AgentError("not-installed", `This node has no user ${JSON.stringify(user)} in /etc/passwd.`);
}

/** The helper's arguments for this user. None for the node's own. */
export function identityOf(user: string | undefined): string[] {
  if (user === undefined) return [];

  const account = accountOf(user);
  if (account.uid === process.getuid?.()) return [];
  if (process.getuid?.() !== 0)
    throw new AgentError("privileges", `Files cannot be used as the user ${user}: this node does not run as root.`);
  return [user, `${account.uid}`, `${account.gid}`];
}

/**
 * The key under which a helper is reused. It includes the time of /etc/group, because a helper keeps the groups that it
 * had at its start.
 */
export function helperKey(identity: readonly string[]): string {
  return [...identity, ownFacts("/etc/group")?.mtimeMs].join(" ");
}

function leaseFor(identity: readonly string[]): Lease {
  for (const [key, { helper }] of current) if (helper.hasEnded) current.delete(key);

  const key = helperKey(identity);
  const lease = current.get(key) ?? { helper: new HelperProcess([FOR_SERVICES, ...identity]), awaited: 0 };
  lease.helper.unref();
  current.set(key, lease);
  return lease;
}

function retire(lease: Lease): void {
  for (const other of retired) if (other.helper.hasEnded) retired.delete(other);
  if (retired.size >= MAX_RETIRED) return;

  retired.add(lease);
  for (const [key, other] of current) if (other === lease) current.delete(key);
}

/** Rejects at the timeout or the abort, whatever becomes of the work. Its timer keeps this process alive. */
export function within<Result>(
  work: Promise<Result>,
  { signal, timeoutMs }: Caller,
  onGivenUp?: () => void,
): Promise<Result> {
  return new Promise((resolve, reject) => {
    const cleanUp = (): void => {
      clearTimeout(timer);
      signal.removeEventListener("abort", giveUp);
    };
    const giveUp = (): void => {
      cleanUp();
      onGivenUp?.();
      reject(signal.aborted ? signal.reason : timedOut());
    };
    const timer = setTimeout(giveUp, Math.min(timeoutMs ?? LONGEST_TIMER_MS, LONGEST_TIMER_MS));

    signal.addEventListener("abort", giveUp);
    work.finally(cleanUp).then(resolve, reject);
    if (signal.aborted) giveUp();
  });
}

/**
 * Makes a call once. Resolves with undefined if the helper has ended. At the timeout or abort, `onGivenUp` gets the
 * call, which goes on. The start of a helper does not count towards the timeout.
 */
async function attempt<Name extends ServiceCallName>(
  caller: Caller,
  name: Name,
  args: Arguments[Name],
  onGivenUp: (call: Promise<{ readonly result: Results[Name] } | undefined>, lease: Lease) => void,
): Promise<{ readonly result: Results[Name] } | undefined> {
  const identity = identityOf(caller.user);
  const lease = leaseFor(identity);
  const request = async () => {
    const outcome = await lease.helper.request(name, args);
    if (outcome === ENDED) return undefined;
    if ("code" in outcome) throw systemError(outcome);
    return outcome;
  };

  lease.awaited += 1;
  try {
    const isStarted = await within(lease.helper.started, { signal: caller.signal });
    // Without a helper, the node makes the call itself, but never on behalf of another user.
    if (!isStarted && identity.length > 0) return undefined;

    const call = isStarted ? request() : oneAtATime(async () => ({ result: await callHere(name, args) }));
    return await within(call, caller, () => onGivenUp(call, lease));
  } finally {
    lease.awaited -= 1;
    if (lease.awaited === 0 && retired.has(lease)) lease.helper.kill();
  }
}

function noteAbandoned(key: string, call: Promise<unknown>): void {
  const ended = Promise.allSettled([abandonedCalls.get(key), call]).then(() => {
    if (abandonedCalls.get(key) === ended) abandonedCalls.delete(key);
  });
  abandonedCalls.set(key, ended);
}

/** Throws the error for a helper that has ended. It has no system code, because it says nothing about the file. */
export function helperFailure({ user }: Caller): never {
  const helper = user === undefined ? "The file helper" : `The file helper for the user ${user}`;
  throw new AgentError("generic", `${helper} has ended. Restart the node if Systole was upgraded.`);
}

/** Rejects with the system's error, with ETIMEDOUT, or with AgentError if the call could not be made. */
export async function serviceCall<Name extends Exclude<ServiceCallName, "probeWrites">>(
  caller: Caller,
  name: Name,
  ...args: Arguments[Name]
): Promise<Results[Name]> {
  const [path] = args;
  // A link in /proc can lead to a detached mount, which the mount table does not list.
  const isLookup = LOOKUPS.has(name) && caller.user === undefined && !path.startsWith("/proc/");
  const ownCall = isLookup ? callIfOwn(path, name, args) : undefined;
  if (ownCall !== undefined) return await within(ownCall, caller);

  const key = JSON.stringify([caller.user, name, args]);
  const earlier = abandonedCalls.get(key);
  if (earlier !== undefined) await within(earlier, caller);

  const perform = () =>
    attempt(caller, name, args, (call, lease) => {
      noteAbandoned(key, call);
      retire(lease);
    });
  // Repeat the call once if its helper has ended, except for a flush: the kernel reports a failed flush only once, so a
  // second flush proves nothing.
  const outcome = (await perform()) ?? (name === "flushPath" ? undefined : await perform());
  return (outcome ?? helperFailure(caller)).result;
}

/**
 * Tests whether the paths can be written. A probe that is given up keeps its helper, so that a slow disk can complete
 * it; the next probe then gets that result.
 */
export async function probeWrites(caller: Caller, paths: string[]): Promise<ProbeFailure[]> {
  const key = JSON.stringify([caller.user, paths]);
  if (abandonedCalls.has(key)) throw timedOut();

  for (const [other, { atMs }] of lateProbes) if (nowMs() - atMs > LATE_RESULT_MS) lateProbes.delete(other);
  const late = lateProbes.get(key);
  lateProbes.delete(key);
  if (late !== undefined) return late.failures;

  const outcome = await attempt(caller, "probeWrites", paths, (call) =>
    noteAbandoned(
      key,
      call.then((ended) => ended && lateProbes.set(key, { failures: ended.result, atMs: nowMs() })),
    ),
  );
  return (outcome ?? helperFailure(caller)).result;
}
