// Bounds the log files of daemons. Output goes to files so that it needs no reader. A file that grows too long is truncated to its tail, which is safe because
// the daemon only appends.
//
// A file is watched while idle, and polled while it grows. A renamed or deleted file is found through the daemon's descriptors.

import {
  closeSync,
  constants,
  type FSWatcher,
  fstatSync,
  ftruncateSync,
  openSync,
  readSync,
  statfsSync,
  statSync,
  watch,
  writeSync,
} from "node:fs";
import { AgentError } from "../../../sdk/mod.ts";
import { oneLine } from "../../model/one-line.ts";
import { errorText, systemCode } from "../../os/errors.ts";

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
const QUOTED_CHARACTERS = 400;
/** More is read and redacted first: a secret that the cut divides would not be recognized. */
const REDACTED_BYTES = 16_384;

/** Follows no link and never blocks on a FIFO: this is the node's main thread. */
const SAFE_OPEN_FLAGS = constants.O_NOFOLLOW | constants.O_NONBLOCK;
const APPENDING = constants.O_APPEND | SAFE_OPEN_FLAGS;

/** An open file. `file` is its device and inode. */
export interface Output {
  readonly descriptor: number;
  readonly file: string;
}

function identityOf(descriptor: number): string {
  const { dev, ino } = fstatSync(descriptor, { bigint: true });
  return `${dev}:${ino}`;
}

/** Opens in append mode, so that the file can be truncated while the daemon writes. */
export function openOutput(path: string, fresh: boolean): Output {
  let descriptor: number | undefined;
  try {
    descriptor = openSync(path, APPENDING | constants.O_WRONLY | constants.O_CREAT, 0o600);
    const stats = fstatSync(descriptor);
    if (!stats.isFile() && !stats.isCharacterDevice()) throw new Error("it is neither a file nor a device");
    if (stats.isFile() && stats.nlink > 1) throw new Error("it has another name elsewhere, a hard link");
    if (fresh) ftruncateSync(descriptor);
    return { descriptor, file: identityOf(descriptor) };
  } catch (error) {
    if (descriptor !== undefined) closeSync(descriptor);
    throw new AgentError(
      "arguments",
      `The log file ${path} cannot be opened (${errorText(error)}): correct its path or permissions.`,
    );
  }
}

/** The tail of a daemon's output, for a message. */
export function lastOutput(path: string, redact: (text: string) => string): string {
  let descriptor: number | undefined;
  try {
    descriptor = openSync(path, constants.O_RDONLY | SAFE_OPEN_FLAGS);
    const output = redact(readTail(descriptor, REDACTED_BYTES).toString("utf8"));
    return oneLine(output.slice(-QUOTED_CHARACTERS), QUOTED_CHARACTERS);
  } catch {
    return "";
  } finally {
    if (descriptor !== undefined) closeSync(descriptor);
  }
}

function readTail(descriptor: number, bytes: number): Buffer {
  const stats = fstatSync(descriptor);
  const size = stats.isFile() ? stats.size : 0;
  const buffer = Buffer.alloc(Math.min(size, bytes));
  return buffer.subarray(0, readSync(descriptor, buffer, 0, buffer.length, Math.max(0, size - buffer.length)));
}

export interface LogFile {
  readonly path: string;
  /** Device and inode. Unknown for daemons that an earlier release has started. */
  readonly file?: string | undefined;
  readonly pid: number;
  /** The operator chose the path. */
  readonly named: boolean;
}

/** Opens the file by name, or through the daemon's descriptors if the name now refers to another file. */
function reopen({ path, file, pid }: LogFile): number | undefined {
  const candidates = [
    { path, flags: APPENDING | constants.O_RDWR },
    ...(file === undefined
      ? []
      : [1, 2].map((one) => ({
          path: `/proc/${pid}/fd/${one}`,
          flags: constants.O_RDWR | constants.O_APPEND | constants.O_NONBLOCK,
        }))),
  ];
  for (const candidate of candidates) {
    let descriptor: number | undefined;
    try {
      descriptor = openSync(candidate.path, candidate.flags);
      const stats = fstatSync(descriptor);
      if (stats.isFile() && stats.nlink <= 1 && (file === undefined || identityOf(descriptor) === file))
        return descriptor;
    } catch {
      // Missing, or not accessible.
    }
    if (descriptor !== undefined) closeSync(descriptor);
  }
  return undefined;
}

/** By the descriptor, since the file's directory may have been renamed. */
function freeShareOf(descriptor: number): number {
  const { bavail, blocks } = statfsSync(`/proc/self/fd/${descriptor}`);
  return blocks === 0 ? 1 : bavail / blocks;
}

/** Truncates the file to its tail if it is too long. Returns the size, or undefined if the file is gone. */
export function truncateOutput(logFile: LogFile, freeShare = freeShareOf): number | undefined {
  const descriptor = reopen(logFile);
  if (descriptor === undefined) return undefined;
  try {
    const { size } = fstatSync(descriptor);
    if (size <= (logFile.named ? MAX_CUSTOM_BYTES : MAX_MANAGED_BYTES)) return size;
    if (logFile.named && freeShare(descriptor) >= FREE_SHARE) return size;
    const end = readTail(descriptor, KEPT_BYTES);
    ftruncateSync(descriptor);
    const output = `[Systole cut this file: it had grown to ${Math.round(size / MEBIBYTE)} MiB. This is its end.]\n`;
    writeSync(descriptor, output);
    writeSync(descriptor, end.subarray(end.indexOf("\n") + 1));
    return fstatSync(descriptor).size;
  } finally {
    closeSync(descriptor);
  }
}

/** Polls one file while it grows, and watches it otherwise. */
class GuardedFile {
  readonly #logFile: LogFile;
  #watcher: FSWatcher | undefined;
  #timer: NodeJS.Timeout | undefined;
  #size = -1;

  constructor(logFile: LogFile) {
    this.#logFile = logFile;
    this.#check();
  }

  close(): void {
    this.#watcher?.close();
    clearTimeout(this.#timer);
  }

  /** A full or failing disk is the service's problem, and must not end the node. */
  #check(): void {
    try {
      this.#truncate();
    } catch (error) {
      if (systemCode(error) === "") throw error;
      this.#checkIn(IDLE_POLL_MS);
    }
  }

  #truncate(): void {
    const before = this.#size;
    const size = truncateOutput(this.#logFile);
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
    this.#timer = setTimeout(() => this.#check(), pauseMs).unref();
  }

  /** False if watching is impossible: watches go by name, and the name may refer to another file now. */
  #watch(): boolean {
    const { path, file } = this.#logFile;
    try {
      const watcher = watch(path, { persistent: false }, () => this.#checkIn(0));
      this.#watcher = watcher.on("error", () => this.#checkIn(IDLE_POLL_MS));
      const { dev, ino, size } = statSync(path, { bigint: true });
      // It may have grown before the watch began.
      if (size !== BigInt(this.#size)) this.#checkIn(0);
      return file === undefined || file === `${dev}:${ino}`;
    } catch {
      return false;
    }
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
