// Opens and bounds the log files of daemons. Output goes to files so that it needs no reader. A file that grows too
// long is truncated to its tail, which is safe because the daemon only appends. Its first line then tells how much was
// dropped, so a position in the output stays valid.
//
// A file is watched while idle, and polled while it grows. A renamed or deleted file is found through the daemon's
// descriptors.
//
// `ownFacts` and `watchOwnFile` work only on the file systems that the node itself depends on. Any other path is
// "foreign": it may hang, so a separate process, the file helper, accesses it (os/files/resource-files.ts).

import { constants, type FSWatcher } from "node:fs";
import { AgentError } from "../../../sdk/errors.ts";
import { withoutAgentLines } from "../../model/plugins/agent-lines.ts";
import { KeyedQueues } from "../../os/concurrency.ts";
import { errorText, systemCode } from "../../os/errors.ts";
import type { FileFacts } from "../../os/files/calls.ts";
import {
  fileCall,
  hangingError,
  isForeign,
  type OpenFile,
  openFile,
  ownFacts,
  visibleFacts,
  watchOwnFile,
} from "../../os/files/resource-files.ts";
import { poll } from "../../os/poll.ts";
import type { Child } from "../../os/programs/child.ts";
import { isStartingIndirectly } from "../../os/programs/indirect-start.ts";

const MEBIBYTE = 1024 * 1024;
/** Limit of a file that the host manages. */
export const MAX_MANAGED_BYTES = MEBIBYTE;
/**
 * A file that the operator chose is truncated only above this size, and when less than `FREE_SHARE` of the disk is
 * free.
 */
const MAX_CUSTOM_BYTES = 64 * MEBIBYTE;
const FREE_SHARE = 0.1;
/** The size of the tail that a truncation keeps. */
export const KEPT_BYTES = 256 * 1024;
const CUT_NOTE = /^\[Systole cut this file: (\d{1,15}) earlier bytes were dropped\.\]\n/;
const MAX_NOTE_BYTES = 100;
/** The most readers that may wait for one file. They wait for as long as its file system hangs. */
const MAX_WAITING = 64;
/** Poll intervals for a growing file, and for one that cannot be watched. */
const GROWING_POLL_MS = 50;
const IDLE_POLL_MS = 1_000;
/** The poll interval of `closeOutput`. The daemon's starting shell opens the file within milliseconds. */
const HANDOVER_POLL_MS = 20;

/** The flags for appending. With O_NONBLOCK, a FIFO cannot block the open. */
const APPENDING = constants.O_APPEND | constants.O_NONBLOCK;

export interface Output {
  readonly file: OpenFile;
  /** Device and inode. */
  readonly identity: string;
  /** The position at which the daemon's output will begin. */
  readonly start: number;
}

/** For `catch`: ignores an error of the system, because a fault of the service's disk must not fail the host's work. */
export function ignoreSystemError(error: unknown): undefined {
  if (systemCode(error) === "") throw error;
  return undefined;
}

/**
 * Positions count the bytes that were ever written. `first` is the earliest that the file still has, and `shift` turns
 * an offset into a position.
 */
async function positionsIn({ path }: OpenFile): Promise<{ readonly first: number; readonly shift: number }> {
  const head = await fileCall("readRange", path, 0, MAX_NOTE_BYTES);
  const [note = "", dropped = 0] = CUT_NOTE.exec(head.toString("latin1")) ?? [];
  return { first: Number(dropped), shift: Number(dropped) - note.length };
}

/** Appends the separator line if there is earlier output, and resolves to the position after it. Errors are ignored. */
async function separate(file: OpenFile, size: number, separator: string | undefined): Promise<number> {
  const appendSeparator = async (): Promise<number> => {
    if (separator === undefined) return 0;
    const tail = await fileCall("readRange", file.path, Math.max(0, size - KEPT_BYTES), KEPT_BYTES);
    const earlier = withoutAgentLines(tail.toString("latin1"));
    if (earlier === "") return 0;

    const line = Buffer.from(`${earlier.endsWith("\n") ? "" : "\n"}${separator}\n`);
    await fileCall("write", file.path, line, APPENDING);
    return line.length;
  };

  const [positions, added = 0] = await Promise.all([
    positionsIn(file).catch(ignoreSystemError),
    appendSeparator().catch(ignoreSystemError),
  ]);
  return size + added + (positions?.shift ?? 0);
}

/**
 * Opens in append mode, so that the file can be truncated while the daemon writes. `separator`: a line to put after
 * earlier output.
 */
export async function openOutput(path: string, separator?: string): Promise<Output> {
  let file: OpenFile | undefined;
  try {
    file = await openFile(path, APPENDING | constants.O_NOFOLLOW | constants.O_WRONLY | constants.O_CREAT);
    const { type, nlink, size, identity } = ownFacts(file.path) ?? (await fileCall("stat", file.path));
    if (type !== "file" && type !== "character-device") throw new Error("it is neither a file nor a device");
    if (type === "file" && nlink > 1) throw new Error("it has more than one hard link");

    return { file, identity, start: size === 0 ? 0 : await separate(file, size, separator) };
  } catch (error) {
    await file?.close().catch(ignoreSystemError);
    throw new AgentError(
      "arguments",
      `The log file ${path} cannot be opened (${errorText(error)}): correct its path or permissions.`,
    );
  }
}

/**
 * Closes the host's copy of a log file. If the file helper holds the file, the new daemon opens it by itself, so this
 * waits until the daemon has done so.
 */
export async function closeOutput({ file }: Output, daemon?: Child): Promise<void> {
  if (daemon !== undefined && file.descriptor === undefined) {
    const hasFile = async () => daemon.hasExited || !(await isStartingIndirectly(daemon.pid, file.path));
    await poll(hasFile, { intervalMs: HANDOVER_POLL_MS });
  }
  await file.close().catch(ignoreSystemError);
}

/** Appends to a file that the host manages, and keeps it within its limit. */
export async function appendText(path: string, text: string): Promise<void> {
  const output = await openOutput(path);
  await fileCall("write", output.file.path, Buffer.from(text), APPENDING).finally(() => closeOutput(output));
  await truncateOutput({ path, pid: 0, named: false });
}

export interface LogFile {
  readonly path: string;
  /** The file's device and inode. Unknown for a daemon that an earlier release has started. */
  readonly file?: string | undefined;
  /** The daemon, whose descriptors lead to the file after a rename. 0 if none is known. */
  readonly pid: number;
  /** The operator chose the path. */
  readonly named: boolean;
}

function isLogFile({ type, nlink, identity }: FileFacts, { file }: LogFile): boolean {
  return type === "file" && nlink <= 1 && (file === undefined || identity === file);
}

/** Finds the file by name, or through the daemon's descriptors if the name now refers to another file. */
async function locate(logFile: LogFile): Promise<{ readonly path: string; readonly size: number } | undefined> {
  const descriptors = logFile.file === undefined ? [] : [1, 2].map((one) => `/proc/${logFile.pid}/fd/${one}`);
  for (const path of [logFile.path, ...descriptors]) {
    const facts = await (path === logFile.path ? fileCall("lstat", path).catch(ignoreSystemError) : visibleFacts(path));
    if (facts !== undefined && isLogFile(facts, logFile)) return { path, size: facts.size };
  }
  return undefined;
}

/** An open log file. Positions count the bytes that were ever written to it. */
export interface OpenLog {
  readonly file: OpenFile;
  readonly facts: FileFacts;
  readonly first: number;
  readonly end: number;
  read(position: number, bytes: number): Promise<Buffer>;
}

/** Serializes the access to each path, so that no reader sees a file that is half truncated. */
const turns = new KeyedQueues<string>(1);

/**
 * Runs `use` on the daemon's own log file, even if its name refers to another file by now. Undefined if the file is
 * gone. Never settles while its file system hangs.
 */
export async function withLogFile<Result>(
  logFile: LogFile,
  use: (log: OpenLog) => Promise<Result>,
): Promise<Result | undefined> {
  if (turns.size(logFile.path) >= MAX_WAITING) throw hangingError();

  return await turns.run(logFile.path, async () => {
    const path = (await locate(logFile))?.path;
    if (path === undefined) return undefined;

    const file = await openFile(path, constants.O_NONBLOCK | (path === logFile.path ? constants.O_NOFOLLOW : 0));
    try {
      // The name may refer to another file by now.
      const facts = ownFacts(file.path) ?? (await fileCall("stat", file.path));
      if (!isLogFile(facts, logFile)) return undefined;

      const { first, shift } = await positionsIn(file);
      const read = (position: number, bytes: number) => fileCall("readRange", file.path, position - shift, bytes);
      return await use({ file, facts, first, end: facts.size + shift, read });
    } finally {
      await file.close();
    }
  });
}

const freeShareOf = (path: string): Promise<number> => fileCall("freeShare", path);

/** Truncates the file to its tail if it is too long. Resolves to the size, or to undefined if the file is gone. */
export async function truncateOutput(logFile: LogFile, freeShare = freeShareOf): Promise<number | undefined> {
  const found = await locate(logFile);
  if (found === undefined) return undefined;
  const { path, size } = found;
  if (size <= (logFile.named ? MAX_CUSTOM_BYTES : MAX_MANAGED_BYTES)) return size;
  if (logFile.named && (await freeShare(path)) >= FREE_SHARE) return size;

  return (await withLogFile(logFile, cut)) ?? size;
}

async function cut({ file, first, end, read }: OpenLog): Promise<number> {
  const from = Math.max(first, end - KEPT_BYTES);
  // Reads beyond `end`, to include what the daemon has written meanwhile.
  const tail = await read(from, 2 * KEPT_BYTES);
  const lineEnd = tail.indexOf("\n") + 1;
  const skipped = lineEnd < tail.length ? lineEnd : 0;

  const note = `[Systole cut this file: ${from + skipped} earlier bytes were dropped.]\n`;
  const kept = Buffer.concat([Buffer.from(note), tail.subarray(skipped)]);
  // Not appended: the daemon may write first, and the note belongs at the top.
  await fileCall("write", file.path, kept, constants.O_TRUNC);
  return kept.length;
}

/**
 * Polls one file while it grows, and watches it otherwise. Its checks do not overlap, so a file system that hangs holds
 * at most one.
 */
class GuardedFile {
  readonly #logFile: LogFile;
  #watcher: FSWatcher | undefined;
  #timer: NodeJS.Timeout | undefined;
  #size = -1;
  #isClosed = false;

  constructor(logFile: LogFile) {
    this.#logFile = logFile;
    this.#checkIn(0);
  }

  close(): void {
    this.#isClosed = true;
    this.#watcher?.close();
    clearTimeout(this.#timer);
  }

  async #check(): Promise<void> {
    const before = this.#size;
    const size = await truncateOutput(this.#logFile).catch((error: unknown) => ignoreSystemError(error) ?? null);
    if (this.#isClosed) return;
    // Null: the check has failed, and is repeated. A foreign file cannot be watched, so it is polled.
    if (size === null || isForeign(this.#logFile.path)) return this.#checkIn(IDLE_POLL_MS);
    // Not a regular file, or gone with its daemon: it cannot grow.
    if (size === undefined) return;

    this.#size = size;
    if (size !== before) this.#checkIn(GROWING_POLL_MS);
    else if (!this.#watch()) this.#checkIn(IDLE_POLL_MS);
  }

  #checkIn(pauseMs: number): void {
    this.#watcher?.close();
    this.#watcher = undefined;
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => void this.#check(), pauseMs).unref();
  }

  /**
   * Watches the file for changes. False if that is impossible: a watch goes by name, which may refer to another file.
   */
  #watch(): boolean {
    const { path } = this.#logFile;
    this.#watcher = watchOwnFile(path, () => this.#checkIn(0));
    const facts = ownFacts(path);
    if (this.#watcher === undefined || facts === undefined || !isLogFile(facts, this.#logFile)) return false;

    // It may have grown before the watch began.
    if (facts.size !== this.#size) this.#checkIn(0);
    return true;
  }
}

export class OutputGuard {
  readonly #files = new Map<string, GuardedFile>();

  /** Keeps this file within its limit, in place of the instance's earlier file. */
  guard(instance: string, logFile: LogFile): void {
    this.release(instance);
    this.#files.set(instance, new GuardedFile(logFile));
  }

  release(instance: string): void {
    this.#files.get(instance)?.close();
    this.#files.delete(instance);
  }

  close(): void {
    for (const instance of [...this.#files.keys()]) this.release(instance);
  }
}
