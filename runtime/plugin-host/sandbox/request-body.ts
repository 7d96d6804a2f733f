// Queue that passes an HTTP request body from a plugin's process to the node's HTTP client.

import { AgentError } from "../../../sdk/errors.ts";
import type { ByteWriter } from "../../../sdk/mod.ts";

interface Piece {
  /** Undefined marks the end of the body. */
  readonly bytes: Uint8Array | undefined;
  resolve(): void;
  reject(error: unknown): void;
}

const closed = (): AgentError => new AgentError("generic", "The request has ended (EPIPE).", { systemCode: "EPIPE" });

/** A write resolves when the client has taken it, so the session's bound on open requests also bounds this queue. */
export class RequestBody implements ByteWriter, AsyncIterable<Uint8Array> {
  readonly #pieces: Piece[] = [];
  #isClosed = false;
  #wake = (): void => undefined;

  write(bytes: Uint8Array | undefined): Promise<void> {
    return new Promise((resolve, reject) => {
      if (this.#isClosed) throw closed();
      this.#pieces.push({ bytes, resolve, reject });
      this.#wake();
    });
  }

  end(): Promise<void> {
    return this.write(undefined);
  }

  close(): void {
    this.#isClosed = true;
    for (const { reject } of this.#pieces.splice(0)) reject(closed());
    this.#wake();
  }

  async *[Symbol.asyncIterator](): AsyncIterator<Uint8Array> {
    try {
      // A body that was cut off must not look complete to the server.
      while (!this.#isClosed) {
        const piece = this.#pieces.shift();
        piece?.resolve();
        if (piece === undefined)
          await new Promise<void>((resolve) => {
            this.#wake = resolve;
          });
        else if (piece.bytes === undefined) return;
        else yield piece.bytes;
      }
      throw closed();
    } finally {
      this.close();
    }
  }
}
