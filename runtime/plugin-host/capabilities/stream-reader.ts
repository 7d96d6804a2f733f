// Reads a Node stream on demand, with a small read-ahead and backpressure.

import type { Readable } from "node:stream";
import type { ByteReader } from "../../../sdk/mod.ts";

/** Size of a read and of the read-ahead. One read from each stream of an instance must fit into its guest's queue. */
const READ_LIMIT_BYTES = 32 * 1024;

interface Waiting {
  resolve(bytes: Uint8Array | undefined): void;
  reject(error: unknown): void;
}

export class StreamReader implements ByteReader {
  readonly #chunks: Buffer[] = [];
  readonly #waiting: Waiting[] = [];
  #bufferedBytes = 0;
  #aheadBytes = READ_LIMIT_BYTES;
  #stream: Readable | undefined;
  #end: { readonly failure?: unknown } | undefined;

  get bufferedBytes(): number {
    return this.#bufferedBytes;
  }

  /**
   * Takes its bytes from this stream. `describe` turns the stream's error into that of a read. Returns what detaches
   * it.
   */
  attach(stream: Readable, describe: (error: unknown) => unknown): () => void {
    const onData = (chunk: Buffer): void => {
      if (this.#end !== undefined) return;
      this.#chunks.push(chunk);
      this.#bufferedBytes += chunk.length;
      this.#serve();
    };
    const onEnd = (): void => this.finish();
    const onError = (error: unknown): void => this.finish(describe(error));
    this.#stream = stream;
    stream.on("data", onData).on("end", onEnd).on("close", onEnd).on("error", onError);
    return () => {
      this.#stream = undefined;
      stream.off("data", onData).off("end", onEnd).off("close", onEnd).off("error", onError);
    };
  }

  readonly read = (): Promise<Uint8Array | undefined> =>
    new Promise((resolve, reject) => {
      this.#waiting.push({ resolve, reject });
      this.#serve();
    });

  readAhead(bytes: number): void {
    this.#aheadBytes = bytes;
    this.#serve();
  }

  /** Ends the stream. Once the buffer is empty, reads return the end, or reject with this failure. */
  finish(failure?: unknown): void {
    this.#end ??= { failure };
    this.#serve();
  }

  /** Drops what is buffered: reads get the end, or this failure, at once. */
  abort(failure?: unknown): void {
    this.#chunks.length = 0;
    this.#bufferedBytes = 0;
    this.#end = { failure };
    this.#serve();
  }

  #serve(): void {
    while (this.#waiting.length > 0 && this.#bufferedBytes > 0) this.#waiting.shift()?.resolve(this.#take());
    const end = this.#end;
    if (end === undefined) {
      if (this.#bufferedBytes < this.#aheadBytes) this.#stream?.resume();
      else this.#stream?.pause();
      return;
    }
    for (const { resolve, reject } of this.#waiting.splice(0)) {
      if (end.failure === undefined) resolve(undefined);
      else reject(end.failure);
    }
  }

  #take(): Uint8Array {
    const bytes = new Uint8Array(Math.min(this.#bufferedBytes, READ_LIMIT_BYTES));
    let filled = 0;
    let used = 0;
    for (const chunk of this.#chunks) {
      const copied = chunk.copy(bytes, filled);
      filled += copied;
      if (copied < chunk.length) {
        this.#chunks[used] = chunk.subarray(copied);
        break;
      }
      used += 1;
    }
    this.#chunks.splice(0, used);
    this.#bufferedBytes -= filled;
    return bytes;
  }
}
