// Liveness queries that cross-check a fence device's claim that a node is off.
//
// The caller is notified once that the incarnation is silent: at once if it has been for the detection timeout, or if a later one exists. A node that was just
// powered off may still have datagrams in flight, so it is reported alive only if it is reachable for twice the detection timeout, or again after silence.
// After a pause of this node the observation restarts, because queued datagrams are stale.

import type { Peer } from "./peers.ts";
import type { Incarnation, NodeId } from "./view.ts";

/** Heartbeat intervals for which a silent incarnation must be reachable again to count as alive: one straggler proves nothing. */
const HEARD_INTERVALS = 2;

/** The result of a query. `heard` means alive, and is final. */
export interface Watched {
  readonly node: NodeId;
  readonly incarnation: Incarnation;
  readonly heard: boolean;
}

interface Question {
  readonly incarnation: Incarnation;
  /** Start of the observation: the query, a pause, or the first heartbeat after silence. */
  sinceMs: number | undefined;
  lastMs: number;
  silent: boolean;
}

/** At most one query per node. */
export class Watch {
  readonly #intervalMs: number;
  readonly #timeoutMs: number;
  readonly #questions = new Map<NodeId, Question>();

  constructor(intervalMs: number, timeoutMs: number) {
    this.#intervalMs = intervalMs;
    this.#timeoutMs = timeoutMs;
  }

  ask(node: NodeId, incarnation: Incarnation, nowMs: number): void {
    this.#questions.set(node, { incarnation, sinceMs: nowMs, lastMs: nowMs, silent: false });
  }

  /** Called after a pause of this node. */
  beginAnew(nowMs: number): void {
    for (const question of this.#questions.values()) question.sinceMs = question.silent ? undefined : nowMs;
  }

  heard(peer: Peer, nowMs: number): Watched | undefined {
    const question = this.#questions.get(peer.id);
    if (question === undefined || peer.incarnation !== question.incarnation) return undefined;
    if (question.sinceMs === undefined || nowMs - question.lastMs > this.#timeoutMs) question.sinceMs = nowMs;
    question.lastMs = nowMs;
    const enoughMs = question.silent ? HEARD_INTERVALS * this.#intervalMs : 2 * this.#timeoutMs;
    if (nowMs < question.sinceMs + enoughMs) return undefined;
    this.#questions.delete(peer.id);
    return { node: peer.id, incarnation: question.incarnation, heard: true };
  }

  /** The incarnations that have become silent since the last call. */
  silent(peers: ReadonlyMap<NodeId, Peer>, nowMs: number): readonly Watched[] {
    const found: Watched[] = [];
    for (const [node, question] of this.#questions) {
      if (question.silent || nowMs < this.#silentAtMs(question, peers.get(node))) continue;
      question.silent = true;
      question.sinceMs = undefined;
      found.push({ node, incarnation: question.incarnation, heard: false });
    }
    return found;
  }

  deadlineMs(peers: ReadonlyMap<NodeId, Peer>): number {
    let first = Number.POSITIVE_INFINITY;
    for (const [node, question] of this.#questions) {
      if (!question.silent) first = Math.min(first, this.#silentAtMs(question, peers.get(node)));
    }
    return first;
  }

  #silentAtMs(question: Question, peer: Peer | undefined): number {
    if (peer === undefined || peer.incarnation !== question.incarnation) return Number.NEGATIVE_INFINITY;
    return peer.silentFromMs + this.#timeoutMs;
  }
}
