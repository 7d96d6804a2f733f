// The outgoing connection to one peer on one link.
//
// The receiver acknowledges each frame with one byte, and the next batch waits for that. Otherwise the kernel would buffer megabytes for a frozen peer, which
// would then read stale heartbeats before any new one. The queue is bounded in size and age.

import type { Connection, Log } from "systole/sdk";
import { encodeFrames } from "./frames.ts";

/** Beyond these limits the oldest datagrams are dropped. The cluster retransmits what matters. */
const MAX_QUEUED_BYTES = 256 * 1024;
const MAX_QUEUED_MS = 1_000;
const FIRST_BACKOFF_MS = 25;
/** Well below the cluster's `detectionTimeoutMs`: a peer that returns must get a heartbeat soon. */
const MAX_BACKOFF_MS = 400;

export interface SenderOptions {
  /** For the log. */
  readonly peer: string;
  /** The first frame of each connection. */
  readonly hello: Uint8Array;
  readonly connect: () => Promise<Connection>;
  /** A connection is replaced after this long without an acknowledgement. */
  readonly timeoutMs: number;
  readonly log: Log;
}

/** Connects on demand, and reconnects with backoff. */
export class Sender {
  readonly #options: SenderOptions;
  readonly #queue: { readonly bytes: Uint8Array; readonly atMs: number }[] = [];
  #queuedBytes = 0;
  #connection: Connection | undefined;
  /** Sending, or waiting to retry. */
  #isBusy = false;
  #isClosed = false;
  /** Consecutive failures. */
  #failures = 0;
  #retry: ReturnType<typeof setTimeout> | undefined;

  constructor(options: SenderOptions) {
    this.#options = options;
  }

  send(bytes: Uint8Array): void {
    if (this.#isClosed) return;
    this.#queue.push({ bytes: Uint8Array.from(bytes), atMs: performance.now() });
    this.#queuedBytes += bytes.length;
    this.#dropStale();
    if (!this.#isBusy) void this.#flush();
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    clearTimeout(this.#retry);
    await this.#connection?.close();
  }

  #dropStale(): void {
    const oldestMs = performance.now() - MAX_QUEUED_MS;
    for (let first = this.#queue[0]; first !== undefined; first = this.#queue[0]) {
      if (first.atMs >= oldestMs && this.#queuedBytes <= MAX_QUEUED_BYTES) return;
      this.#queuedBytes -= first.bytes.length;
      this.#queue.shift();
    }
  }

  /** Never rejects: an unhandled rejection would stop the node. */
  async #flush(): Promise<void> {
    this.#isBusy = true;
    try {
      while (this.#queue.length > 0 && !this.#isClosed) {
        const connection = this.#connection ?? (await this.#open());
        this.#dropStale();
        const batch = this.#queue.splice(0).map(({ bytes }) => bytes);
        this.#queuedBytes = 0;
        await this.#deliver(connection, batch);
      }
      this.#isBusy = false;
    } catch (error) {
      this.#backOff(error);
    }
  }

  /** The kernel of a frozen peer still accepts connections. Only an acknowledged hello proves that the peer reads. */
  async #open(): Promise<Connection> {
    const { connect, hello, log, peer } = this.#options;
    const connection = await connect();
    this.#connection = connection;
    if (this.#isClosed) throw new Error("the transport is closed");
    await this.#deliver(connection, [hello]);
    if (this.#failures > 0) log.info(`Connected to ${peer}.`);
    this.#failures = 0;
    return connection;
  }

  async #deliver(connection: Connection, batch: readonly Uint8Array[]): Promise<void> {
    const { timeoutMs } = this.#options;
    let timer: ReturnType<typeof setTimeout> | undefined;
    const late = new Promise<never>((_, reject) => {
      timer = setTimeout(() => reject(new Error(`no acknowledgement within ${timeoutMs} ms`)), timeoutMs);
    });
    try {
      await Promise.race([
        Promise.all([connection.write(encodeFrames(batch)), acknowledged(connection, batch.length)]),
        late,
      ]);
    } finally {
      clearTimeout(timer);
    }
  }

  #backOff(error: unknown): void {
    void this.#connection?.close();
    this.#connection = undefined;
    if (this.#isClosed) return;
    const { log, peer } = this.#options;
    if (this.#failures === 0) log.warn(`No connection to ${peer}: ${error instanceof Error ? error.message : error}`);
    const backoffMs = Math.min(MAX_BACKOFF_MS, FIRST_BACKOFF_MS * 2 ** this.#failures);
    this.#failures += 1;
    this.#retry = setTimeout(() => {
      this.#dropStale();
      void this.#flush();
    }, backoffMs);
  }
}

async function acknowledged(connection: Connection, frames: number): Promise<void> {
  for (let missing = frames; missing > 0; ) {
    const chunk = await connection.read();
    if (chunk === undefined) throw new Error("the connection was closed");
    missing -= chunk.length;
  }
}
