// The streams of `node:fs`. They hold no file open: each read or write is one request.

import { Buffer } from "node:buffer";
import { errorMonitor } from "node:events";
import { addAbortSignal, finished, Readable, Writable } from "node:stream";
import { currentCall, findCall } from "../call.ts";
import { type Options, type PathLike, readFile, toOptions, writeInSeries } from "../node/fs-promises.ts";
import { setImmediate } from "../node/timers.ts";
import { checkOptions } from "../options.ts";
import { READ_STREAM, WRITE_STREAM } from "./options.ts";

interface StreamOptions extends Options {
  readonly flags?: string;
  readonly start?: number;
  readonly end?: number;
  readonly highWaterMark?: number;
  readonly autoClose?: boolean;
  readonly emitClose?: boolean;
}

type Done = (error?: Error | null) => void;

/** The write limit of `ctx.fs`. */
const PIECE_BYTES = 1024 * 1024;
/** Node's default. */
const READ_CHUNK_BYTES = 64 * 1024;

/** The options that the classes of node:stream implement. */
function baseOptions({ highWaterMark, autoClose = true, emitClose = true }: StreamOptions) {
  return { highWaterMark, autoDestroy: autoClose, emitClose };
}

/** Reads its whole file at once. */
class FileReadStream extends Readable {
  readonly path: PathLike;
  bytesRead = 0;
  #wasOpened = false;
  readonly #range: readonly [start: number, end: number];
  #rest: Buffer = Buffer.alloc(0);

  constructor(path: PathLike, options: StreamOptions) {
    const { encoding, highWaterMark = READ_CHUNK_BYTES, start = 0, end = Number.POSITIVE_INFINITY } = options;
    super({ ...baseOptions(options), highWaterMark, encoding: encoding ?? undefined });
    this.path = path;
    this.#range = [start, end + 1];
    if (options.signal) addAbortSignal(options.signal, this);
  }

  get pending(): boolean {
    return !this.#wasOpened || this.destroyed;
  }

  close(callback?: Done): void {
    if (callback !== undefined) finished(this, callback);
    this.destroy();
  }

  /** An unhandled error event fails the call, not the plugin's process. */
  override emit(event: string | symbol, ...args: unknown[]): boolean {
    const emit = (): boolean => super.emit(event, ...args);
    return findCall()?.emit(emit) ?? emit();
  }

  override _construct(done: Done): void {
    readFile(this.path).then((content) => {
      this.#rest = Buffer.from(content).subarray(...this.#range);
      this.#wasOpened = true;
      done();
      this.emit("open");
      this.emit("ready");
    }, done);
  }

  override _read(size: number): void {
    const chunk = this.#rest.subarray(0, Math.max(1, size));
    this.#rest = this.#rest.subarray(chunk.length);
    this.bytesRead += chunk.length;
    // In a later turn, or a reader that is not flowing would get several chunks as one.
    setImmediate(() => this.push(chunk.length === 0 ? null : chunk));
  }
}

export function createReadStream(path: PathLike, options?: StreamOptions | BufferEncoding): Readable {
  checkOptions("fs.createReadStream", READ_STREAM, options);
  return new FileReadStream(path, toOptions(options));
}

/**
 * Creates or empties its file at once, as Node does, and then appends. A write is confirmed when its bytes are in the
 * file.
 */
class FileWriteStream extends Writable {
  readonly path: PathLike;
  bytesWritten = 0;
  #wasOpened = false;
  readonly #mode: Options["mode"];
  readonly #isFlushed: boolean;
  /**
   * Groups the appends of this stream, so that a write fails if the file has been renamed. Node.js would keep writing
   * to the renamed file, which is impossible without an open descriptor.
   */
  readonly #series = { series: crypto.randomUUID() };
  readonly #closed = new Promise<void>((resolve) => this.once("close", resolve));
  /** Resolves at the first error, also if the stream emits no `close`. */
  readonly #failed = new Promise<void>((resolve) => this.once(errorMonitor, () => resolve()));
  /** The latest request. After a failure it stays rejected. */
  #latest: Promise<void>;

  constructor(path: PathLike, options: StreamOptions) {
    const { encoding, flags, mode, flush } = options;
    super({ ...baseOptions(options), defaultEncoding: encoding ?? "utf8" });
    this.path = path;
    this.#mode = mode;
    this.#isFlushed = flush === true;
    this.#latest = this.#write("", { flag: flags, mode });
    this.#report((error) => {
      if (error) return void this.destroy(error);
      this.#wasOpened = true;
      this.emit("open");
      this.emit("ready");
    });
    if (options.signal) addAbortSignal(options.signal, this);
  }

  get pending(): boolean {
    return !this.#wasOpened || this.destroyed;
  }

  close(callback?: () => void): void {
    if (callback !== undefined) void this.#closed.then(() => guarded(callback));
    if (!this.destroyed) this.end(() => this.destroy());
  }

  /** An unhandled error event fails the call, not the plugin's process. */
  override emit(event: string | symbol, ...args: unknown[]): boolean {
    const emit = (): boolean => super.emit(event, ...args);
    return findCall()?.emit(emit) ?? emit();
  }

  override _writev(chunks: readonly { readonly chunk: Buffer }[], done: Done): void {
    const bytes = Buffer.concat(chunks.map(({ chunk }) => chunk));
    this.#latest = this.#latest.then(() => this.#append(bytes));
    this.#report(done);
  }

  override _final(done: Done): void {
    if (this.#isFlushed) this.#latest = this.#latest.then(() => this.#write("", { flag: "a", flush: true }));
    this.#report(done);
  }

  /** Waits for the pending write, so that nothing is written after `close`. */
  override _destroy(error: Error | null, done: Done): void {
    const finish = (): void => done(error);
    this.#latest.then(finish, finish);
  }

  #write(data: string | Buffer, options: Options): Promise<void> {
    return writeInSeries(this.#series, this.path, data, options);
  }

  async #append(bytes: Buffer): Promise<void> {
    for (let at = 0; at < bytes.length; at += PIECE_BYTES) {
      const piece = bytes.subarray(at, at + PIECE_BYTES);
      await this.#write(piece, { flag: "a", mode: this.#mode });
      this.bytesWritten += piece.length;
    }
  }

  /**
   * Reports the outcome of the latest request. The call waits for that, and after a failure also for the `error` event.
   */
  #report(done: Done): void {
    const reported = this.#latest.then(
      () => guarded(done),
      (error: Error) => {
        guarded(() => done(error));
        return Promise.race([this.#closed, this.#failed]);
      },
    );
    findCall()?.waitFor(reported);
  }
}

/** Runs a callback so that its exception fails the current call. */
function guarded(callback: () => void): void {
  const call = findCall();
  if (call === undefined) callback();
  else call.guard(callback);
}

export function createWriteStream(path: PathLike, options?: StreamOptions | BufferEncoding): Writable {
  checkOptions("fs.createWriteStream", WRITE_STREAM, options);
  // Throws outside of a call.
  currentCall("createWriteStream of node:fs");
  return new FileWriteStream(path, toOptions(options));
}
