// Failure detector for transports with their own membership (Corosync, Totem). It replaces heartbeat-detector.ts.
//
// A node is alive exactly if the backend's ring (its list of members) has it. The usual view agreement still runs on
// top, because the backend knows nothing of incarnations, the chain of primary views or view numbers.
//
// The ring may keep a node on which Systole has hung or died. Such a node is dropped once it has ignored a view change
// for the detection timeout; without a view change nobody is suspected. A hung main thread is reported by its own
// network thread (`noticesSilence`).
//
// The cluster acts only if all members report one quorate ring and Systole's own vote count is a quorum too
// (quorum/votes.ts).

import type { FailureDetector, LostPeer } from "./failure-detector.ts";
import type { Peer } from "./peers.ts";
import type { BackendView } from "./ring.ts";
import type { NodeId } from "./view.ts";

export class BackendDetector implements FailureDetector {
  readonly noticesSilence = false;
  #members: ReadonlySet<NodeId> = new Set();
  readonly #timeoutMs: number;
  readonly #isSettled: () => boolean;
  /** When the current view change began. */
  #unsettledSinceMs: number | undefined;

  constructor(timeoutMs: number, isSettled: () => boolean) {
    this.#timeoutMs = timeoutMs;
    this.#isSettled = isSettled;
  }

  take(view: BackendView): void {
    this.#members = new Set(view.members);
  }

  admits(id: NodeId): boolean {
    return this.#members.has(id);
  }

  found(): void {}

  findLost(peers: readonly Peer[], nowMs: number): readonly LostPeer[] {
    if (this.#isSettled()) this.#unsettledSinceMs = undefined;
    else this.#unsettledSinceMs ??= nowMs;
    const lost: LostPeer[] = [];
    for (const peer of peers) {
      if (!peer.isAlive) continue;
      if (!this.#members.has(peer.id)) {
        lost.push({ peer, text: "is no longer in the ring of the transport's cluster engine." });
      } else if (nowMs >= Math.max(this.#unsettledSinceMs ?? nowMs, peer.silentFromMs) + this.#timeoutMs) {
        lost.push({ peer, text: "is in the ring, but Systole does not answer there." });
      }
    }
    return lost;
  }

  /** There is no deadline: `findLost` runs at every heartbeat anyway. */
  deadlineMs(): number {
    return Number.POSITIVE_INFINITY;
  }
}
