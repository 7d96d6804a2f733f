// What daemons print goes to files, so that they need nobody who reads. A program that prints without end must not fill the disk: a file
// that has grown too long is cut to its end. This is safe while the daemon writes, because it always appends.
//
// The system says when a file changes; then it is looked at, and again after short pauses while it grows. A file that somebody has
// renamed or deleted is still written to, so it is found through the daemon itself.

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
/** The longest file that the host keeps by itself. */
const LONGEST_OWN_BYTES = MEBIBYTE;
/** A file that the operator chose is his, and is cut only when it is longer than this and the disk has less than this share left. */
const LONGEST_NAMED_BYTES = 64 * MEBIBYTE;
const FREE_SHARE = 0.1;
/** What stays of a file that is cut. */
const KEPT_BYTES = 64 * 1024;
/** Pauses between looks at a file that grows, and at one of which the system does not tell. */
const GROWING_LOOK_MS = 50;
const QUIET_LOOK_MS = 1_000;
/** Of the output, in a message. */
const QUOTED_CHARACTERS = 400;
/** More is read and redacted first: a secret that the cut divides would not be recognized. */
const REDACTED_BYTES = 16_384;

/** No link is followed, and nobody waits for the other end of a pipe: this is the node's main thread. */
const CAREFULLY = constants.O_NOFOLLOW | constants.O_NONBLOCK;
const APPENDING = constants.O_APPEND | CAREFULLY;

/** An opened file: which one it is, whatever its name will be. */
export interface Output {
  readonly descriptor: number;
  readonly file: string;
}

function identityOf(descriptor: number): string {
  const { dev, ino } = fstatSync(descriptor, { bigint: true });
  return `${dev}:${ino}`;
}

/** Opens a file for a daemon's output: always appending, so that it can be cut while the daemon writes. */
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

/** The end of what a daemon printed, for a message. */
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

/** The file that a daemon prints to. */
export interface PrintedFile {
  readonly path: string;
  /** Which file it is (Output.file); unknown for daemons that an earlier release has started. */
  readonly file?: string | undefined;
  readonly pid: number;
  /** The operator has chosen it; the host keeps the others. */
  readonly named: boolean;
}

/** Opens it for cutting: by its name, or as what the daemon has open when the name means another file now. */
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
      // Gone, or not for us.
    }
    if (descriptor !== undefined) closeSync(descriptor);
  }
  return undefined;
}

/** Which part of a disk can still be written to. */
function freeShareOf(folder: string): number {
  const { bavail, blocks } = statfsSync(folder);
  return blocks === 0 ? 1 : bavail / blocks;
}

/** Cuts the file to its end when it is too long; its size then, undefined when there is no such file any more. */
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

/** Looks after one file: while it grows by pauses, else when the system says that it has changed. */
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
    // What is no file, or is gone together with its daemon, cannot grow.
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

  /** False when the system cannot tell: it watches names, and this one may mean another file now. */
  #watch(): boolean {
    const { path, file } = this.#printed;
    try {
      const watcher = watch(path, { persistent: false }, () => this.#lookIn(0));
      this.#watcher = watcher.on("error", () => this.#lookIn(QUIET_LOOK_MS));
      const { dev, ino, size } = statSync(path, { bigint: true });
      // It may have grown in the moment before.
      if (size !== BigInt(this.#size)) this.#lookIn(0);
      return file === undefined || file === `${dev}:${ino}`;
    } catch {
      return false;
    }
  }
}

/** Keeps the files of daemons from growing without end. */
export class OutputGuard {
  readonly #files = new Map<string, GuardedFile>();

  /** Guards the file of an instance's daemon from now on, in place of the one before. */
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
