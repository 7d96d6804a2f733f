// Bounds the open connections of a server.
//
// Anyone who reaches the port can open idle connections, yet a legitimate client must get in at once, above all when
// everything else is failing. So no connection is refused. At the limit, the oldest unauthenticated connection of the
// address with the most is evicted.

import type { Socket } from "node:net";

/** Identifies a connection, with or without TLS. */
export type Peer = Pick<Socket, "remoteAddress" | "remotePort">;

interface Connection {
  readonly address: string;
  readonly end: () => void;
  /** It has presented a valid token. */
  authenticated: boolean;
}

function keyOf({ remoteAddress = "", remotePort = 0 }: Peer): string {
  return `${remoteAddress} ${remotePort}`;
}

export class ConnectionLimit {
  readonly #limit: number;
  /** In order of arrival. */
  readonly #open = new Map<string, Connection>();

  constructor(limit: number) {
    this.#limit = limit;
  }

  get count(): number {
    return this.#open.size;
  }

  add(peer: Peer, end: () => void): void {
    if (this.#open.size >= this.#limit) this.#evictOne();
    this.#open.set(keyOf(peer), { address: peer.remoteAddress ?? "", end, authenticated: false });
  }

  /** Marks a connection as authenticated. */
  markAuthenticated(peer: Peer): void {
    const connection = this.#open.get(keyOf(peer));
    if (connection !== undefined) connection.authenticated = true;
  }

  remove(key: Peer): void {
    this.#open.delete(keyOf(key));
  }

  /** If all connections are authenticated, the oldest is evicted. */
  #evictOne(): void {
    const all = [...this.#open];
    const unauthenticated = all.filter(([, { authenticated: known }]) => !known);
    const counts = new Map<string, number>();
    for (const [, { address }] of unauthenticated) counts.set(address, (counts.get(address) ?? 0) + 1);
    const most = Math.max(...counts.values());
    const [key, connection] = unauthenticated.find(([, { address }]) => counts.get(address) === most) ?? all[0] ?? [];
    if (key === undefined || connection === undefined) return;
    this.#open.delete(key);
    connection.end();
  }
}
