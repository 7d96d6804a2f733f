// Accepts the incoming connections of one link. The first frame names the sender. Like a UDP source address, that is only a claim: the node authenticates each
// datagram with the cluster key.

import type { Connection, Listener } from "systole/sdk";
import { FrameDecoder } from "./frames.ts";

/** Limit for connections that have not named their sender. The oldest is closed first, so idle clients cannot lock out a peer. */
const MAX_UNNAMED = 8;

export class Receiver {
  readonly #listener: Listener;
  readonly #peers: ReadonlySet<string>;
  readonly #deliver: (from: string, bytes: Uint8Array) => void;
  readonly #unnamed = new Set<Connection>();
  /** One per peer: a new connection replaces the old one. */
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
      // The sender logs a broken connection and reconnects.
    } finally {
      this.#drop(connection);
    }
  }

  /** Returns undefined for an unknown sender. */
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
