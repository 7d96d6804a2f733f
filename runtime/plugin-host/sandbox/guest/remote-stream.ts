// A plugin's reader and writer for a stream that the node (the host) holds for it under a numbered handle.

import { AgentError } from "../../../../sdk/errors.ts";
import type { ByteReader, ByteWriter } from "../../../../sdk/mod.ts";
import { PIECE_BYTES } from "../wire.ts";
import { type BindMethod, fromBase64, toBase64 } from "./requests.ts";

/** The most requests that a writer may have pending, because the host buffers their bytes. */
const WINDOW = 4;

/** Throws unless the value is a Uint8Array. A string would otherwise fail later, in an obscure way. */
export function checkBytes(bytes: unknown): asserts bytes is Uint8Array {
  if (!(bytes instanceof Uint8Array))
    throw new AgentError("generic", "Bytes must be a Uint8Array. Encode a text with TextEncoder.", {
      systemCode: "EINVAL",
    });
}

export class RemoteReader implements ByteReader {
  readonly #next: () => Promise<Uint8Array | undefined>;
  /** What was requested ahead of a read. */
  readonly #ahead: Promise<Uint8Array | undefined>[] = [];
  #isEnded = false;

  /** `onEnd` is called at the end of the stream. */
  constructor(callHost: BindMethod, id: number, part: "output" | "errors", onEnd?: () => void) {
    this.#next = async () => {
      if (this.#isEnded) return undefined;
      const bytes = await callHost("stream.read")(id, part);
      if (bytes !== undefined) return fromBase64(bytes);
      this.#isEnded = true;
      onEnd?.();
      return undefined;
    };
  }

  readonly read = (): Promise<Uint8Array | undefined> => this.#ahead.shift() ?? this.#next();

  /**
   * Reads up to the end or to so many bytes, so that the host can free a stream that the plugin ignores. A failure is
   * left to `read`.
   */
  async readAhead(limitBytes: number): Promise<void> {
    for (let readBytes = 0; !this.#isEnded && readBytes < limitBytes; ) {
      const piece = this.#next();
      this.#ahead.push(piece);
      const bytes = await piece.catch(() => undefined);
      if (bytes === undefined) return;
      readBytes += bytes.length;
    }
  }

  /** Discards what was read ahead. Later reads return the end of the stream. */
  close(): void {
    this.#isEnded = true;
    this.#ahead.length = 0;
  }
}

/** Keeps the order of writes, whether or not they are awaited. */
export class RemoteWriter implements ByteWriter {
  readonly #request: BindMethod;
  readonly #id: number;
  readonly #queue: (() => void)[] = [];
  #pendingRequests = 0;

  constructor(callHost: BindMethod, id: number) {
    this.#request = callHost;
    this.#id = id;
  }

  readonly write = async (bytes: Uint8Array): Promise<void> => {
    checkBytes(bytes);
    const pieces: Promise<unknown>[] = [];
    for (let at = 0; at < bytes.length; at += PIECE_BYTES) {
      const piece = bytes.subarray(at, at + PIECE_BYTES);
      pieces.push(this.inOrder(() => this.#request("stream.write")(this.#id, toBase64(piece))));
    }
    await Promise.all(pieces);
  };

  readonly end = async (): Promise<void> => {
    await this.inOrder(() => this.#request("stream.end")(this.#id));
  };

  /** Sends a request after all that was written before it. */
  inOrder(request: () => Promise<unknown>): Promise<unknown> {
    return new Promise((resolve, reject) => {
      const send = (): void => {
        this.#pendingRequests += 1;
        void request()
          .then(resolve, reject)
          .finally(() => {
            this.#pendingRequests -= 1;
            this.#queue.shift()?.();
          });
      };
      if (this.#pendingRequests < WINDOW) send();
      else this.#queue.push(send);
    });
  }
}
