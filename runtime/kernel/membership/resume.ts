// Decides after a pause whether this node's view is still valid. The others have evicted it, unless they were all
// paused too.
//
// Heartbeats queued during the pause still show the old view. So a heartbeat confirms the view only after a time for
// draining that queue; a contradiction counts at once. This time is counted in slices, because a busy machine may stall
// the node again. If a stale confirmation slips through all the same, the next heartbeat corrects it.

import type { PeerTable } from "./peer-table.ts";
import type { Peer } from "./peers.ts";
import type { NodeId } from "./view.ts";

/** The slices of the draining time, which is half a heartbeat interval. A stall of any length uses up only one. */
const DRAIN_SLICES = 5;

export interface ResumeConfig {
  readonly heartbeatIntervalMs: number;
  readonly detectionTimeoutMs: number;
}

export class ResumeCheck {
  readonly silentMs: number;
  /** The deadline for deciding. */
  readonly #untilMs: number;
  readonly #table: PeerTable;
  readonly #sliceMs: number;
  #slicesLeft = DRAIN_SLICES;
  #sliceEndMs: number;
  /** Members that have confirmed the view since the pause. */
  readonly #confirmedBy = new Set<NodeId>();

  constructor(table: PeerTable, config: ResumeConfig, silentMs: number, nowMs: number) {
    this.#table = table;
    this.silentMs = silentMs;
    this.#sliceMs = config.heartbeatIntervalMs / 2 / DRAIN_SLICES;
    this.#sliceEndMs = nowMs + this.#sliceMs;
    this.#untilMs = nowMs + config.detectionTimeoutMs;
  }

  get deadlineMs(): number {
    return this.#slicesLeft > 0 ? this.#sliceEndMs : this.#untilMs;
  }

  heartbeat(peer: Peer): void {
    const { view, self, incarnation } = this.#table;
    const same = peer.shown?.number === view.id.number && peer.shown.proposer === view.id.proposer;
    if (same && this.#slicesLeft === 0 && peer.reaches.get(self) === incarnation) this.#confirmedBy.add(peer.id);
  }

  /**
   * Returns the state of the check. `alone`: a member has moved on to a view without this node, or no other member is
   * left. `goes-on`: all members have confirmed the view. At the deadline, one confirmation is enough, and without any
   * the node is alone.
   */
  step(nowMs: number): "in-doubt" | "goes-on" | "alone" {
    if (this.#slicesLeft > 0 && nowMs >= this.#sliceEndMs) {
      this.#slicesLeft -= 1;
      this.#sliceEndMs = nowMs + this.#sliceMs;
    }

    const table = this.#table;
    const members = table.peerList.filter((peer) => table.isMember(peer) && peer.leftIncarnation !== peer.incarnation);
    if (members.length === 0 || members.some((peer) => table.isDisplaced(peer))) return "alone";
    if (members.every(({ id }) => this.#confirmedBy.has(id))) return "goes-on";
    if (nowMs < this.#untilMs) return "in-doubt";
    return this.#confirmedBy.size > 0 ? "goes-on" : "alone";
  }
}
