// The incoming connections of one link. The first frame of each names its sender. That is only a claim: the node proves it, as it does for
// the source address of a UDP datagram, when it opens the sealed datagrams with the cluster's key.

import type { Connection, Listener } from "systole/sdk";
import { FrameDecoder } from "./frames.ts";

/** Connections that have not named their sender yet. Beyond it the oldest is closed, so idle strangers keep no peer out. */
const MAX_UNNAMED = 8;

/** Accepts and reads until it is closed. */
export class Receiver {
  readonly #listener: Listener;
  readonly #peers: ReadonlySet<string>;
  readonly #deliver: (from: string, bytes: Uint8Array) => void;
  readonly #unnamed = new Set<Connection>();
  /** One for each peer: a peer that connects again has given up the one before. */
  readonly #named = new Map<string, Connection>();
  #isClosed = false;

  constructor(listener: Listener, peers: ReadonlySet<string>, deliver: (from: string, bytes: Uint8Array) => void) {
    this.#listener = listener;
    this.#peers = peers;
    this.#deliver = deliver;
  }

  /** Resolves after `close`. */
  async run(): Promise<void> {
    for (let connection = await this.#listener.accept(); connection; connection = await this.#listener.accept()) {
      const [oldest] = this.#unnamed;
      if (oldest !== undefined && this.#unnamed.size >= MAX_UNNAMED) this.#drop(oldest);
      this.#unnamed.add(connection);
      void this.#serve(connection);
    }
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    const connections = [...this.#unnamed, ...this.#named.values()];
    await Promise.all([this.#listener, ...connections].map((one) => one.close()));
  }

  async #serve(connection: Connection): Promise<void> {
    const decoder = new FrameDecoder();
    let from: string | undefined;
    try {
      while (!this.#isClosed) {
        const chunk = await connection.read();
        if (chunk === undefined || this.#isClosed) return;
        const frames = decoder.push(chunk);
        for (const frame of frames) {
          if (from === undefined) from = this.#identify(connection, frame);
          else if (this.#named.get(from) === connection) this.#deliver(from, frame);
          if (from === undefined) return;
        }
        if (frames.length > 0) await connection.write(new Uint8Array(frames.length));
      }
    } catch {
      // A broken connection: its sender logs that, and connects again.
    } finally {
      this.#drop(connection);
    }
  }

  /** Undefined for a stranger. */
  #identify(connection: Connection, hello: Uint8Array): string | undefined {
    const name = new TextDecoder().decode(hello);
    if (!this.#peers.has(name)) return undefined;
    void this.#named.get(name)?.close();
    this.#unnamed.delete(connection);
    this.#named.set(name, connection);
    return name;
  }

  #drop(connection: Connection): void {
    this.#unnamed.delete(connection);
    void connection.close();
  }
}
