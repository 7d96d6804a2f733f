// Decides after a pause whether this node's view is still valid. The others have evicted it, unless they were all
// paused too.
//
// Heartbeats queued during the pause still show the old view, so only later ones confirm it; a contradiction counts at
// once. If a stale confirmation slips through, the next heartbeat corrects it.

import type { PeerTable } from "./peer-table.ts";
import type { Peer } from "./peers.ts";
import type { NodeId } from "./view.ts";

export interface ResumeConfig {
  readonly heartbeatIntervalMs: number;
  readonly detectionTimeoutMs: number;
}

export class ResumeCheck {
  readonly silentMs: number;
  /** The deadline for deciding. */
  readonly untilMs: number;
  readonly #table: PeerTable;
  readonly #countsFromMs: number;
  /** Members that have confirmed the view since the pause. */
  readonly #confirmedBy = new Set<NodeId>();

  constructor(table: PeerTable, config: ResumeConfig, silentMs: number, nowMs: number) {
    this.#table = table;
    this.silentMs = silentMs;
    this.#countsFromMs = nowMs + config.heartbeatIntervalMs / 2;
    this.untilMs = nowMs + config.detectionTimeoutMs;
  }

  heartbeat(peer: Peer, nowMs: number): void {
    const { view, self, incarnation } = this.#table;
    const same = peer.shown?.number === view.id.number && peer.shown.proposer === view.id.proposer;
    if (same && nowMs >= this.#countsFromMs && peer.reaches.get(self) === incarnation) this.#confirmedBy.add(peer.id);
  }

  /** `goes-on`: the view is valid. `alone`: the others have moved on or are gone. */
  outcome(nowMs: number): "in-doubt" | "goes-on" | "alone" {
    const table = this.#table;
    const members = table.peerList.filter((peer) => table.isMember(peer) && peer.leftIncarnation !== peer.incarnation);
    if (members.length === 0 || members.some((peer) => table.isDisplaced(peer))) return "alone";
    if (members.every(({ id }) => this.#confirmedBy.has(id))) return "goes-on";
    if (nowMs < this.untilMs) return "in-doubt";
    return this.#confirmedBy.size > 0 ? "goes-on" : "alone";
  }
}
