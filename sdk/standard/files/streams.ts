// The streams of `node:fs`. They hold no file open: each read or write is one request.

import { Buffer } from "node:buffer";
import { finished, Readable, Writable } from "node:stream";
import { currentCall, findCall } from "../call.ts";
import { unsupported } from "../errors.ts";
import { type Options, type PathLike, readFile, toOptions, writeFile } from "../node/fs-promises.ts";

type StreamOptions = Options & { readonly flags?: string; readonly start?: number; readonly end?: number };
type Done = (error?: Error | null) => void;

/** The write limit of `ctx.fs`. */
const PIECE_BYTES = 1024 * 1024;

/** Reads the whole file at once. */
export function createReadStream(path: PathLike, options?: StreamOptions | BufferEncoding): Readable {
  const { encoding, start = 0, end = Number.POSITIVE_INFINITY }: StreamOptions = toOptions(options);
  async function* content(): AsyncGenerator<Buffer> {
    const bytes = Buffer.from(await readFile(path)).subarray(start, end + 1);
    stream.bytesRead = bytes.length;
    yield bytes;
  }
  const close = (callback?: Done): void => {
    if (callback !== undefined) finished(stream, callback);
    stream.destroy();
  };
  const readable = Readable.from(content(), { objectMode: false, ...(encoding ? { encoding } : {}) });
  const stream = Object.assign(readable, { path, bytesRead: 0, close });
  return stream;
}

/** Creates or empties its file at once, as Node does, and then appends. A write is confirmed when its bytes are in the file. */
class FileWriteStream extends Writable {
  readonly path: PathLike;
  bytesWritten = 0;
  pending = true;
  readonly #mode: Options["mode"];
  readonly #closed = new Promise<void>((resolve) => this.once("close", resolve));
  /** The latest request. After a failure it stays rejected. */
  #latest: Promise<void>;

  constructor(path: PathLike, { encoding, flags, mode, signal }: StreamOptions) {
    super({ defaultEncoding: encoding ?? "utf8", ...(signal && { signal }) });
    this.path = path;
    this.#mode = mode;
    this.#latest = writeFile(path, "", { flag: flags, mode });
    this.#report((error) => {
      if (error) return void this.destroy(error);
      this.pending = false;
      this.emit("open");
      this.emit("ready");
    });
  }

  close(callback?: () => void): void {
    if (callback !== undefined) void this.#closed.then(() => guarded(callback));
    if (this.writable) this.end();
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
    this.#report(done);
  }

  /** After `close`, nothing more is written. */
  override _destroy(error: Error | null, done: Done): void {
    const finish = (): void => done(error);
    this.#latest.then(finish, finish);
  }

  async #append(bytes: Buffer): Promise<void> {
    for (let at = 0; at < bytes.length; at += PIECE_BYTES) {
      const piece = bytes.subarray(at, at + PIECE_BYTES);
      await writeFile(this.path, piece, { flag: "a", mode: this.#mode });
      this.bytesWritten += piece.length;
    }
  }

  /** Reports the outcome of the latest request. The call waits for that, and after a failure also for the `error` event. */
  #report(done: Done): void {
    const reported = this.#latest.then(
      () => guarded(done),
      (error: Error) => {
        guarded(() => done(error));
        return this.#closed;
      },
    );
    findCall()?.waitFor(reported);
  }
}

/** An exception of a callback fails the call. */
function guarded(callback: () => void): void {
  const call = findCall();
  if (call === undefined) callback();
  else call.guard(callback);
}

export function createWriteStream(path: PathLike, options?: StreamOptions | BufferEncoding): Writable {
  const given: StreamOptions = toOptions(options);
  if (given.start !== undefined) throw unsupported("Writing at a position", "Write the whole file.");
  currentCall("createWriteStream of node:fs");
  return new FileWriteStream(path, given);
}
