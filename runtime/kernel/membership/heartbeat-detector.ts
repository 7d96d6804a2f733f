// Failure detector based on heartbeat timeouts.
//
// By default, only five heartbeats fit into the timeout, and at 20 % loss five in a row are lost every few minutes. So
// a peer that has been silent for half the timeout is probed repeatedly. A healthy network carries no probes.

import type { FailureDetector, LostPeer } from "./failure-detector.ts";
import type { Peer } from "./peers.ts";

const NO_PEERS: readonly LostPeer[] = [];

/** Probes sent before a peer is declared failed. */
const PROBES = 12;

export class HeartbeatDetector implements FailureDetector {
  readonly noticesSilence = true;
  readonly #timeoutMs: number;
  readonly #probe: (peer: Peer) => void;
  #nextProbeMs = Number.NEGATIVE_INFINITY;
  /** No peer times out or needs a probe before this. */
  #checkMs = Number.POSITIVE_INFINITY;

  constructor(timeoutMs: number, probe: (peer: Peer) => void) {
    this.#probe = probe;
    this.#timeoutMs = timeoutMs;
  }

  admits(): boolean {
    return true;
  }

  found(nowMs: number): void {
    this.#checkMs = Math.min(this.#checkMs, nowMs + this.#timeoutMs / 2);
  }

  findLost(peers: readonly Peer[], nowMs: number): readonly LostPeer[] {
    // The check may run a little early, in a step that happens anyway. That postpones the deadline, so healthy peers
    // cause no extra wake-up.
    if (nowMs < this.#checkMs - this.#timeoutMs / 4) return NO_PEERS;
    this.#checkMs = Number.POSITIVE_INFINITY;
    this.#probeOverdue(peers, nowMs);
    const lost: LostPeer[] = [];
    for (const peer of peers) {
      if (!peer.isAlive) continue;
      // The same sum as in the deadline: a difference could round the other way, and the tick would repeat forever.
      if (nowMs < peer.silentFromMs + this.#timeoutMs) {
        this.#checkMs = Math.min(this.#checkMs, peer.silentFromMs + this.#timeoutMs);
        continue;
      }
      const silentMs = Math.round(nowMs - peer.lastSeenMs);
      lost.push({ peer, text: `has not responded on any link for ${silentMs} ms.` });
    }
    return lost;
  }

  #probeOverdue(peers: readonly Peer[], nowMs: number): void {
    const isProbeDue = nowMs >= this.#nextProbeMs;
    for (const peer of peers) {
      if (!peer.isAlive) continue;
      const overdueMs = peer.silentFromMs + this.#timeoutMs / 2;
      if (isProbeDue && nowMs >= overdueMs) {
        this.#probe(peer);
        this.#nextProbeMs = nowMs + this.#timeoutMs / 2 / PROBES;
      }
      this.#checkMs = Math.min(this.#checkMs, Math.max(overdueMs, this.#nextProbeMs));
    }
  }

  deadlineMs(): number {
    return this.#checkMs;
  }
}
