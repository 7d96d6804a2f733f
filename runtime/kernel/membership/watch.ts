// Liveness queries, which cross-check a fence device's report that a node is off. A query has up to two answers:
//
// - Silent, once the incarnation has been silent for the detection timeout, or a later one exists.
// - Alive, if its heartbeats go on for twice the detection timeout, or resume after the silence. A shorter time would
//   not do, because a node that was just powered off may still have datagrams in flight.
//
// After a pause of this node the observation restarts, because queued datagrams are stale.

import type { Peer } from "./peers.ts";
import type { Incarnation, NodeId } from "./view.ts";

/**
 * Heartbeat intervals for which a silent incarnation must be reachable again to count as alive: one straggler proves
 * nothing.
 */
const ALIVE_INTERVALS = 2;

/** The result of a query. `heard` means alive, and is final. */
export interface Liveness {
  readonly node: NodeId;
  readonly incarnation: Incarnation;
  readonly heard: boolean;
}

interface Query {
  readonly incarnation: Incarnation;
  /** Start of the observation: the query, a pause, or the first heartbeat after silence. */
  sinceMs: number | undefined;
  lastMs: number;
  silent: boolean;
}

/** The open liveness queries, at most one per node. */
export class LivenessWatch {
  readonly #intervalMs: number;
  readonly #timeoutMs: number;
  readonly #queries = new Map<NodeId, Query>();

  constructor(intervalMs: number, timeoutMs: number) {
    this.#intervalMs = intervalMs;
    this.#timeoutMs = timeoutMs;
  }

  start(node: NodeId, incarnation: Incarnation, nowMs: number): void {
    this.#queries.set(node, { incarnation, sinceMs: nowMs, lastMs: nowMs, silent: false });
  }

  /** Called after a pause of this node. */
  restart(nowMs: number): void {
    for (const query of this.#queries.values()) query.sinceMs = query.silent ? undefined : nowMs;
  }

  /** Records a heartbeat. Returns the answer "alive" once the peer has sent them for long enough. */
  heard(peer: Peer, nowMs: number): Liveness | undefined {
    const query = this.#queries.get(peer.id);
    if (query === undefined || peer.incarnation !== query.incarnation) return undefined;
    if (query.sinceMs === undefined || nowMs - query.lastMs > this.#timeoutMs) query.sinceMs = nowMs;
    query.lastMs = nowMs;
    const enoughMs = query.silent ? ALIVE_INTERVALS * this.#intervalMs : 2 * this.#timeoutMs;
    if (nowMs < query.sinceMs + enoughMs) return undefined;
    this.#queries.delete(peer.id);
    return { node: peer.id, incarnation: query.incarnation, heard: true };
  }

  /** The incarnations that have become silent since the last call. */
  silent(peers: ReadonlyMap<NodeId, Peer>, nowMs: number): readonly Liveness[] {
    const found: Liveness[] = [];
    for (const [node, query] of this.#queries) {
      if (query.silent || nowMs < this.#silentAtMs(query, peers.get(node))) continue;
      query.silent = true;
      query.sinceMs = undefined;
      found.push({ node, incarnation: query.incarnation, heard: false });
    }
    return found;
  }

  deadlineMs(peers: ReadonlyMap<NodeId, Peer>): number {
    let first = Number.POSITIVE_INFINITY;
    for (const [node, query] of this.#queries) {
      if (!query.silent) first = Math.min(first, this.#silentAtMs(query, peers.get(node)));
    }
    return first;
  }

  #silentAtMs(query: Query, peer: Peer | undefined): number {
    if (peer === undefined || peer.incarnation !== query.incarnation) return Number.NEGATIVE_INFINITY;
    return peer.silentFromMs + this.#timeoutMs;
  }
}
