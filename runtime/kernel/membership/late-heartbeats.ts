// Warns that a peer's heartbeats are late, so that it may be about to fail. The warning works with every backend, and
// membership decides nothing by it.
//
// The check needs no deadline of its own. The heartbeat detector wakes up at the same time to probe, and with any other
// detector there is a step at each heartbeat interval.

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
