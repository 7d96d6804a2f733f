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
import { dirname } from "node:path";
import { AgentError } from "../../../sdk/mod.ts";
import { oneLine } from "../../model/one-line.ts";
import { errorText } from "../../os/errors.ts";

const MEBIBYTE = 1024 * 1024;
/** Limit of a file that the host manages. */
const LONGEST_OWN_BYTES = MEBIBYTE;
/** A file that the operator chose is truncated only above this size, and when less than `FREE_SHARE` of the disk is free. */
const LONGEST_NAMED_BYTES = 64 * MEBIBYTE;
const FREE_SHARE = 0.1;
const KEPT_BYTES = 64 * 1024;
/** Poll intervals for a growing file, and for one that cannot be watched. */
const GROWING_LOOK_MS = 50;
const QUIET_LOOK_MS = 1_000;
const QUOTED_CHARACTERS = 400;
/** More is read and redacted first: a secret that the cut divides would not be recognized. */
const REDACTED_BYTES = 16_384;

/** Follows no link and never blocks on a FIFO: this is the node's main thread. */
const CAREFULLY = constants.O_NOFOLLOW | constants.O_NONBLOCK;
const APPENDING = constants.O_APPEND | CAREFULLY;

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
    const facts = fstatSync(descriptor);
    if (!facts.isFile() && !facts.isCharacterDevice()) throw new Error("it is neither a file nor a device");
    if (facts.isFile() && facts.nlink > 1) throw new Error("it has another name elsewhere, a hard link");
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
    descriptor = openSync(path, constants.O_RDONLY | CAREFULLY);
    const output = redact(endOf(descriptor, REDACTED_BYTES).toString("utf8"));
    return oneLine(output.slice(-QUOTED_CHARACTERS), QUOTED_CHARACTERS);
  } catch {
    return "";
  } finally {
    if (descriptor !== undefined) closeSync(descriptor);
  }
}

function endOf(descriptor: number, bytes: number): Buffer {
  const facts = fstatSync(descriptor);
  const size = facts.isFile() ? facts.size : 0;
  const buffer = Buffer.alloc(Math.min(size, bytes));
  return buffer.subarray(0, readSync(descriptor, buffer, 0, buffer.length, Math.max(0, size - buffer.length)));
}

export interface PrintedFile {
  readonly path: string;
  /** Device and inode. Unknown for daemons that an earlier release has started. */
  readonly file?: string | undefined;
  readonly pid: number;
  /** The operator chose the path. */
  readonly named: boolean;
}

/** Opens the file by name, or through the daemon's descriptors if the name now refers to another file. */
function reopen({ path, file, pid }: PrintedFile): number | undefined {
  const ways = [
    { path, flags: APPENDING | constants.O_RDWR },
    ...(file === undefined
      ? []
      : [1, 2].map((one) => ({
          path: `/proc/${pid}/fd/${one}`,
          flags: constants.O_RDWR | constants.O_APPEND | constants.O_NONBLOCK,
        }))),
  ];
  for (const way of ways) {
    let descriptor: number | undefined;
    try {
      descriptor = openSync(way.path, way.flags);
      const facts = fstatSync(descriptor);
      if (facts.isFile() && facts.nlink <= 1 && (file === undefined || identityOf(descriptor) === file))
        return descriptor;
    } catch {
      // Missing, or not accessible.
    }
    if (descriptor !== undefined) closeSync(descriptor);
  }
  return undefined;
}

function freeShareOf(folder: string): number {
  const { bavail, blocks } = statfsSync(folder);
  return blocks === 0 ? 1 : bavail / blocks;
}

/** Truncates the file to its tail if it is too long. Returns the size, or undefined if the file is gone. */
export function cutOutput(printed: PrintedFile, freeShare = freeShareOf): number | undefined {
  const descriptor = reopen(printed);
  if (descriptor === undefined) return undefined;
  try {
    const { size } = fstatSync(descriptor);
    if (size <= (printed.named ? LONGEST_NAMED_BYTES : LONGEST_OWN_BYTES)) return size;
    if (printed.named && freeShare(dirname(printed.path)) >= FREE_SHARE) return size;
    const end = endOf(descriptor, KEPT_BYTES);
    ftruncateSync(descriptor);
    const said = `[Systole cut this file: it had grown to ${Math.round(size / MEBIBYTE)} MiB. This is its end.]\n`;
    writeSync(descriptor, said);
    writeSync(descriptor, end.subarray(end.indexOf("\n") + 1));
    return fstatSync(descriptor).size;
  } finally {
    closeSync(descriptor);
  }
}

/** Polls one file while it grows, and watches it otherwise. */
class GuardedFile {
  readonly #printed: PrintedFile;
  #watcher: FSWatcher | undefined;
  #timer: NodeJS.Timeout | undefined;
  #size = -1;

  constructor(printed: PrintedFile) {
    this.#printed = printed;
    this.#look();
  }

  close(): void {
    this.#watcher?.close();
    clearTimeout(this.#timer);
  }

  #look(): void {
    const before = this.#size;
    const size = cutOutput(this.#printed);
    // Not a regular file, or gone with its daemon: it cannot grow.
    if (size === undefined) return;
    this.#size = size;
    if (size !== before) this.#lookIn(GROWING_LOOK_MS);
    else if (!this.#watch()) this.#lookIn(QUIET_LOOK_MS);
  }

  #lookIn(pauseMs: number): void {
    this.#watcher?.close();
    this.#watcher = undefined;
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => this.#look(), pauseMs).unref();
  }

  /** False if watching is impossible: watches go by name, and the name may refer to another file now. */
  #watch(): boolean {
    const { path, file } = this.#printed;
    try {
      const watcher = watch(path, { persistent: false }, () => this.#lookIn(0));
      this.#watcher = watcher.on("error", () => this.#lookIn(QUIET_LOOK_MS));
      const { dev, ino, size } = statSync(path, { bigint: true });
      // It may have grown before the watch began.
      if (size !== BigInt(this.#size)) this.#lookIn(0);
      return file === undefined || file === `${dev}:${ino}`;
    } catch {
      return false;
    }
  }
}

export class OutputGuard {
  readonly #files = new Map<string, GuardedFile>();

  /** Replaces the instance's earlier file. */
  guard(instance: string, printed: PrintedFile): void {
    this.release(instance);
    this.#files.set(instance, new GuardedFile(printed));
  }

  release(instance: string): void {
    this.#files.get(instance)?.close();
    this.#files.delete(instance);
  }

  close(): void {
    for (const instance of [...this.#files.keys()]) this.release(instance);
  }
}
