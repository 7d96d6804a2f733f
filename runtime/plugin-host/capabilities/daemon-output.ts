// Opens and bounds the log files of daemons. Output goes to files so that it needs no reader. A file that grows too long is truncated to its tail, which is
// safe because the daemon only appends.
//
// A file is watched while idle, and polled while it grows. A renamed or deleted file is found through the daemon's descriptors.

import { constants, type FSWatcher } from "node:fs";
import { AgentError } from "../../../sdk/mod.ts";
import { oneLine } from "../../model/one-line.ts";
import { unlessAborted, withDeadline } from "../../os/deadline.ts";
import { errorText, systemCode } from "../../os/errors.ts";
import type { FileFacts } from "../../os/files/calls.ts";
import {
  fileCall,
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
const MAX_MANAGED_BYTES = MEBIBYTE;
/** A file that the operator chose is truncated only above this size, and when less than `FREE_SHARE` of the disk is free. */
const MAX_CUSTOM_BYTES = 64 * MEBIBYTE;
const FREE_SHARE = 0.1;
const KEPT_BYTES = 64 * 1024;
/** Poll intervals for a growing file, and for one that cannot be watched. */
const GROWING_POLL_MS = 50;
const IDLE_POLL_MS = 1_000;
/** A shell opens the file within milliseconds. */
const HANDOVER_POLL_MS = 20;
const QUOTED_CHARACTERS = 400;
/** More is read and redacted first: a secret that the cut divides would not be recognized. */
const REDACTED_BYTES = 16_384;
/** The report of an exit does not wait longer for the last output. */
const QUOTE_TIMEOUT_MS = 1_000;

/** Never blocks on a FIFO. */
const APPENDING = constants.O_APPEND | constants.O_NONBLOCK;

export interface Output {
  readonly file: OpenFile;
  /** Device and inode. */
  readonly identity: string;
}

/** The service's disk is the service's problem. */
function ignoreSystemError(error: unknown): undefined {
  if (systemCode(error) === "") throw error;
  return undefined;
}

/** Opens in append mode, so that the file can be truncated while the daemon writes. */
export async function openOutput(path: string, fresh: boolean): Promise<Output> {
  let file: OpenFile | undefined;
  try {
    file = await openFile(path, APPENDING | constants.O_NOFOLLOW | constants.O_WRONLY | constants.O_CREAT);
    const { type, nlink, size, identity } = ownFacts(file.path) ?? (await fileCall("stat", file.path));
    if (type !== "file" && type !== "character-device") throw new Error("it is neither a file nor a device");
    if (type === "file" && nlink > 1) throw new Error("it has another name elsewhere, a hard link");

    if (fresh && size > 0) await fileCall("write", file.path, new Uint8Array(), constants.O_TRUNC);
    return { file, identity };
  } catch (error) {
    await file?.close().catch(ignoreSystemError);
    throw new AgentError(
      "arguments",
      `The log file ${path} cannot be opened (${errorText(error)}): correct its path or permissions.`,
    );
  }
}

/** Closes the file once the daemon, if there is one, has it: a file of the helper is opened by the new process itself. */
export async function closeOutput({ file }: Output, daemon?: Child): Promise<void> {
  if (daemon !== undefined && file.descriptor === undefined) {
    const hasFile = async () => daemon.hasExited || !(await isStartingIndirectly(daemon.pid, file.path));
    await poll(hasFile, { intervalMs: HANDOVER_POLL_MS });
  }
  await file.close().catch(ignoreSystemError);
}

/** The tail of a daemon's output, for a message. */
export async function lastOutput(path: string, redact: (text: string) => string): Promise<string> {
  try {
    const reading = fileCall("readTail", path, REDACTED_BYTES, constants.O_NOFOLLOW);
    const tail = await withDeadline(QUOTE_TIMEOUT_MS, (signal) => unlessAborted(reading, signal));
    return oneLine(redact(tail.toString("utf8")).slice(-QUOTED_CHARACTERS), QUOTED_CHARACTERS);
  } catch {
    return "";
  }
}

export interface LogFile {
  readonly path: string;
  /** Device and inode. Unknown for daemons that an earlier release has started. */
  readonly file?: string | undefined;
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

const freeShareOf = (path: string): Promise<number> => fileCall("freeShare", path);

/** Truncates the file to its tail if it is too long. Resolves to the size, or to undefined if the file is gone. */
export async function truncateOutput(logFile: LogFile, freeShare = freeShareOf): Promise<number | undefined> {
  const found = await locate(logFile);
  if (found === undefined) return undefined;
  const { path, size } = found;
  if (size <= (logFile.named ? MAX_CUSTOM_BYTES : MAX_MANAGED_BYTES)) return size;
  if (logFile.named && (await freeShare(path)) >= FREE_SHARE) return size;

  const file = await openFile(path, constants.O_RDWR | APPENDING | (path === logFile.path ? constants.O_NOFOLLOW : 0));
  try {
    // The name may refer to another file by now.
    if (!isLogFile(await fileCall("stat", file.path), logFile)) return size;

    const end = await fileCall("readTail", file.path, KEPT_BYTES, 0);
    const note = `[Systole cut this file: it had grown to ${Math.round(size / MEBIBYTE)} MiB. This is its end.]\n`;
    const kept = Buffer.concat([Buffer.from(note), end.subarray(end.indexOf("\n") + 1)]);
    // Not appended: the daemon may write first, and the note belongs at the top.
    await fileCall("write", file.path, kept, constants.O_TRUNC);
    return kept.length;
  } finally {
    await file.close();
  }
}

/** Polls one file while it grows, and watches it otherwise. Its checks do not overlap, so a file system that hangs holds at most one. */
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

  /** False if watching is impossible: watches go by name, and the name may refer to another file now. */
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

  /** Replaces the instance's earlier file. */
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
