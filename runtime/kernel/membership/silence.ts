// Our own failure detector: who has not been heard on any link for the detection timeout is gone.
//
// Only five heartbeats fit into that time, and a network that loses a fifth of its datagrams loses five in a row every few minutes. So a peer
// that was silent for half of the time is asked for its heartbeat, again and again. A healthy network carries nothing of this.

import type { FailureDetector, LostPeer } from "./failure-detector.ts";
import type { Peer } from "./peers.ts";

const NOBODY: readonly LostPeer[] = [];

/** How often a peer is asked before it is gone. */
const HAILS = 12;
/** Earlier ones cannot read the question. */
const LEVEL_OF_HAILS = 3;

/** Finds out who is silent. */
export class SilenceDetector implements FailureDetector {
  readonly noticesSilence = true;
  readonly #timeoutMs: number;
  readonly #hail: (peer: Peer) => void;
  #nextHailMs = Number.NEGATIVE_INFINITY;
  /** No peer times out, or has to be asked, before this. */
  #checkMs = Number.POSITIVE_INFINITY;

  constructor(timeoutMs: number, hail: (peer: Peer) => void) {
    this.#hail = hail;
    this.#timeoutMs = timeoutMs;
  }

  admits(): boolean {
    return true;
  }

  found(nowMs: number): void {
    this.#checkMs = Math.min(this.#checkMs, nowMs + this.#timeoutMs / 2);
  }

  findLost(peers: readonly Peer[], nowMs: number): readonly LostPeer[] {
    if (nowMs < this.#checkMs) return NOBODY;
    this.#checkMs = Number.POSITIVE_INFINITY;
    this.#hailOverdue(peers, nowMs);
    const lost: LostPeer[] = [];
    for (const peer of peers) {
      if (!peer.heard) continue;
      // The same sum as the deadline: a difference may round to the other side of it, and the tick would come for ever.
      if (nowMs < peer.silentFromMs + this.#timeoutMs) {
        this.#checkMs = Math.min(this.#checkMs, peer.silentFromMs + this.#timeoutMs);
        continue;
      }
      const silentMs = Math.round(nowMs - peer.lastHeardMs);
      lost.push({ peer, text: `Nothing was heard of node ${peer.id} for ${silentMs} ms on any link.` });
    }
    return lost;
  }

  #hailOverdue(peers: readonly Peer[], nowMs: number): void {
    const isTime = nowMs >= this.#nextHailMs;
    for (const peer of peers) {
      if (!peer.heard || peer.featureLevel < LEVEL_OF_HAILS) continue;
      const overdueMs = peer.silentFromMs + this.#timeoutMs / 2;
      if (isTime && nowMs >= overdueMs) {
        this.#hail(peer);
        this.#nextHailMs = nowMs + this.#timeoutMs / 2 / HAILS;
      }
      this.#checkMs = Math.min(this.#checkMs, Math.max(overdueMs, this.#nextHailMs));
    }
  }

  deadlineMs(): number {
    return this.#checkMs;
  }
}
