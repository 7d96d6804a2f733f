// Who may stay connected to an arbiter. Anybody who reaches its port can open connections and say nothing, and yet a node must get in at
// once: the vote is asked for when everything else is failing. So nobody is turned away. When there are too many, one has to go that has not shown
// the token, of the address that has the most of them, and there the oldest.

import type { Socket } from "node:net";

/** A connection as it is known from outside, with or without TLS. */
type Peer = Pick<Socket, "remoteAddress" | "remotePort">;

interface Connection {
  readonly address: string;
  readonly end: () => void;
  /** It has shown the token. */
  known: boolean;
}

function keyOf({ remoteAddress = "", remotePort = 0 }: Peer): string {
  return `${remoteAddress} ${remotePort}`;
}

/** The open connections, at most so many. */
export class ArbiterConnections {
  readonly #limit: number;
  /** In the order in which they came. */
  readonly #open = new Map<string, Connection>();

  constructor(limit: number) {
    this.#limit = limit;
  }

  get count(): number {
    return this.#open.size;
  }

  enter(peer: Peer, end: () => void): void {
    if (this.#open.size >= this.#limit) this.#makeRoom();
    this.#open.set(keyOf(peer), { address: peer.remoteAddress ?? "", end, known: false });
  }

  /** Whoever it is has shown the token. */
  know(peer: Peer): void {
    const connection = this.#open.get(keyOf(peer));
    if (connection !== undefined) connection.known = true;
  }

  leave(key: Peer): void {
    this.#open.delete(keyOf(key));
  }

  #makeRoom(): void {
    const all = [...this.#open];
    const strangers = all.filter(([, { known }]) => !known);
    const counts = new Map<string, number>();
    for (const [, { address }] of strangers) counts.set(address, (counts.get(address) ?? 0) + 1);
    const most = Math.max(...counts.values());
    const [key, connection] = strangers.find(([, { address }]) => counts.get(address) === most) ?? all[0] ?? [];
    if (key === undefined || connection === undefined) return;
    this.#open.delete(key);
    connection.end();
  }
}
