// An early warning for every backend: a peer's heartbeats are late, so it may be about to fail. Nothing is decided by
// it.
//
// It needs no deadline of its own. The heartbeat detector wakes up at the same time to probe, and otherwise each
// heartbeat interval is a step.

import type { MembershipConfig } from "./contract.ts";
import type { Peer } from "./peers.ts";

export class LateHeartbeats {
  readonly #lateMs: number;
  /** No warning is due before this. */
  #checkMs = Number.NEGATIVE_INFINITY;

  constructor({ detectionTimeoutMs, heartbeatIntervalMs }: MembershipConfig) {
    this.#lateMs = Math.max(detectionTimeoutMs / 2, 1.5 * heartbeatIntervalMs);
  }

  /** True when a silence has begun, and again from time to time while it lasts. */
  isWarningDue(peers: readonly Peer[], nowMs: number): boolean {
    if (nowMs < this.#checkMs) return false;

    const silentFromMs = Math.min(nowMs, ...peers.filter((peer) => peer.isAlive).map((peer) => peer.silentFromMs));
    const isLate = nowMs >= silentFromMs + this.#lateMs;
    this.#checkMs = (isLate ? nowMs : silentFromMs) + this.#lateMs;
    return isLate;
  }
}
