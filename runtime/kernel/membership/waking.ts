// Decides after a pause whether this node's view is still valid. The others have evicted it, unless they were all paused too.
//
// Heartbeats queued during the pause still show the old view, so only later ones confirm it; a contradiction counts at once. If a stale confirmation slips
// through, the next heartbeat corrects it.

import type { Peer } from "./peers.ts";
import type { Surroundings } from "./surroundings.ts";
import type { NodeId } from "./view.ts";

export interface WakingConfig {
  readonly heartbeatIntervalMs: number;
  readonly detectionTimeoutMs: number;
}

export class Waking {
  readonly silentMs: number;
  /** The deadline for deciding. */
  readonly untilMs: number;
  readonly #surroundings: Surroundings;
  readonly #countsFromMs: number;
  /** Members that have confirmed the view since the pause. */
  readonly #vouchers = new Set<NodeId>();

  constructor(surroundings: Surroundings, config: WakingConfig, silentMs: number, nowMs: number) {
    this.#surroundings = surroundings;
    this.silentMs = silentMs;
    this.#countsFromMs = nowMs + config.heartbeatIntervalMs / 2;
    this.untilMs = nowMs + config.detectionTimeoutMs;
  }

  heartbeat(peer: Peer, nowMs: number): void {
    const { view, self, incarnation } = this.#surroundings;
    const same = peer.shown?.number === view.id.number && peer.shown.proposer === view.id.proposer;
    if (same && nowMs >= this.#countsFromMs && peer.hears.get(self) === incarnation) this.#vouchers.add(peer.id);
  }

  /** `goes-on`: the view is valid. `alone`: the others have moved on or are gone. */
  outcome(nowMs: number): "in-doubt" | "goes-on" | "alone" {
    const surroundings = this.#surroundings;
    const members = surroundings.peerList.filter(
      (peer) => surroundings.isMember(peer) && peer.leftIncarnation !== peer.incarnation,
    );
    if (members.length === 0 || members.some((peer) => surroundings.isDisplaced(peer))) return "alone";
    if (members.every(({ id }) => this.#vouchers.has(id))) return "goes-on";
    if (nowMs < this.untilMs) return "in-doubt";
    return this.#vouchers.size > 0 ? "goes-on" : "alone";
  }
}
