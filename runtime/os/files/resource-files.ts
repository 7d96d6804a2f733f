// All access to the paths that resources name goes through this module, because such a path may be on a file system
// that hangs. The node itself makes only the calls on its own file systems, which it cannot run without (mounts.ts).
// Calls on any other, foreign file system go to a separate process, the file helper. See
// docs/internals/hung-file-systems.md.

import { closeSync, constants, type FSWatcher, openSync, readSync, statSync, watch } from "node:fs";
import { tryOrUndefined } from "../best-effort.ts";
import { concurrencyLimit, KeyedQueues } from "../concurrency.ts";
import { systemCode } from "../errors.ts";
import { type Arguments, type Call, type CallName, callHere, type FileFacts, factsOf, type Results } from "./calls.ts";
import type { MountId, Mounts } from "./mounts.ts";
import type { ServiceCallName } from "./service-calls.ts";

/**
 * The most calls that the node makes itself at once. This is half of libuv's thread pool, which the store needs too: a
 * file in /proc or /sys can block as well.
 */
const OWN_CALLS = 2;
const CALLS_PER_MOUNT = 4;
/** The limit of one mount's queue. Calls wait as long as their file system hangs, and each monitor adds another. */
const MAX_WAITING_CALLS = 1_000;
/** These act on a symbolic link itself. */
const ON_LINK: ReadonlySet<CallName> = new Set([
  "lstat",
  "describe",
  "readlink",
  "readHead",
  "unlink",
  "rename",
  "create",
]);

interface Isolation {
  readonly mounts: Pick<Mounts, "foreignMountOf">;
  readonly callHelper: Call;
}

/** Module state, because the threads that it protects belong to the whole process. */
let isolation: Isolation | undefined;
const scratch = Buffer.alloc(64 * 1024);
const limitOwnCalls = concurrencyLimit(OWN_CALLS);
const mountQueues = new KeyedQueues<MountId>(CALLS_PER_MOUNT);

/**
 * Sends the calls on foreign file systems to the helper from now on. Only a node calls this; other processes make all
 * calls themselves.
 */
export function isolateForeignFiles(wanted: Isolation): void {
  isolation = wanted;
}

/** Whether a call on this path could reach a file system that the node does not depend on. */
export function isForeign(path: string): boolean {
  return isolation?.mounts.foreignMountOf(path) !== undefined;
}

/** For a call that is refused because too many wait. As in the system's errors, the message begins with the code. */
export function hangingError(): Error {
  return Object.assign(new Error("EAGAIN: its file system does not respond"), { code: "EAGAIN" });
}

/** Each mount has its own queue, so that one that hangs delays no other. */
async function callOn<Name extends CallName>(
  mount: MountId | undefined,
  name: Name,
  args: Arguments[Name],
): Promise<Results[Name]> {
  if (mount === undefined || isolation === undefined) return await limitOwnCalls(() => callHere(name, args));
  const { callHelper } = isolation;

  if (mountQueues.size(mount) >= MAX_WAITING_CALLS && name !== "close") throw hangingError();

  return await mountQueues.run(mount, () => callHelper(name, args));
}

/** Makes a call on `path` in this process. Undefined unless that is a node, and the path is on its own file systems. */
export function callIfOwn<Name extends CallName>(
  path: string,
  name: Name,
  args: Arguments[Name],
): Promise<Results[Name]> | undefined {
  return isolation === undefined || isForeign(path) ? undefined : callOn(undefined, name, args);
}

/** Rejects with the system's error. Never settles while the file system hangs. */
export async function fileCall<Name extends Exclude<CallName, "open" | "close" | ServiceCallName>>(
  name: Name,
  ...args: Arguments[Name]
): Promise<Results[Name]> {
  const [path, target] = args;
  const paths = name === "rename" && typeof target === "string" ? [path, target] : [path];
  const mounts = paths.map((named) => isolation?.mounts.foreignMountOf(named, !ON_LINK.has(name)));
  return await callOn(mounts[0] ?? mounts[1], name, args);
}

export interface OpenFile {
  /** On Linux, a name that stays with the file through renames. */
  readonly path: string;
  /** Undefined if the file helper holds it. */
  readonly descriptor: number | undefined;
  /** Rejects if the file helper has ended meanwhile: a call on `path` may have taken that for a missing file. */
  close(): Promise<void>;
}

/** Opens a file, in the helper if its path is foreign. A new file gets the mode 0600. */
export async function openFile(name: string, flags: number, isRaw = false): Promise<OpenFile> {
  const mount = isolation?.mounts.foreignMountOf(name);
  const { pid, descriptor } = await callOn(mount, "open", [name, flags, isRaw]);

  const path = `/proc/${isolation === undefined ? "self" : pid}/fd/${descriptor}`;
  const close = () => callOn(mount, "close", [path, descriptor]);
  return { path, descriptor: pid === process.pid ? descriptor : undefined, close };
}

/** Undefined for whatever the node cannot see: a missing file, or one below a directory that it may not search. */
export async function visibleFacts(path: string): Promise<FileFacts | undefined> {
  return isForeign(path) ? await fileCall("stat", path).catch(ifInvisible) : factsHere(path);
}

/** The first of these paths that is a regular file. Later ones are not touched. */
export async function firstFile(paths: readonly string[]): Promise<string | undefined> {
  for (const path of paths) if ((await visibleFacts(path))?.type === "file") return path;
  return undefined;
}

/**
 * A handler for `catch`: an error means that the file is not visible. The errors of a failing file system are rethrown,
 * because they say nothing about the file.
 */
function ifInvisible(error: unknown): undefined {
  if (["EIO", "EAGAIN"].includes(systemCode(error))) throw error;
  return undefined;
}

/** Like `visibleFacts`, and undefined for a foreign path too. */
export function ownFacts(path: string): FileFacts | undefined {
  return isForeign(path) ? undefined : factsHere(path);
}

function factsHere(path: string): FileFacts | undefined {
  const stats = tryOrUndefined(() => statSync(path, { bigint: true, throwIfNoEntry: false }));
  return stats && factsOf(stats);
}

/** The start of a file; undefined if it is foreign or unreadable. */
export function readOwnFile(path: string, maxBytes: number): Buffer | undefined {
  let descriptor: number | undefined;
  try {
    if (isForeign(path)) return undefined;
    descriptor = openSync(path, constants.O_RDONLY | constants.O_NONBLOCK);

    const chunks: Buffer[] = [];
    for (let size = 0, more = 1; more > 0 && size < maxBytes; size += more) {
      more = readSync(descriptor, scratch, 0, Math.min(scratch.length, maxBytes - size), null);
      chunks.push(Buffer.from(scratch.subarray(0, more)));
    }
    return Buffer.concat(chunks);
  } catch {
    return undefined;
  } finally {
    if (descriptor !== undefined) closeSync(descriptor);
  }
}

/** Undefined if the file is foreign or cannot be watched. */
export function watchOwnFile(path: string, onChange: () => void): FSWatcher | undefined {
  return tryOrUndefined(() =>
    isForeign(path) ? undefined : watch(path, { persistent: false }, onChange).on("error", onChange),
  );
}
