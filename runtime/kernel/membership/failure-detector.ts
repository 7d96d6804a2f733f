// Failure detector interface, implemented by heartbeat-detector.ts and backend.ts.

import type { Peer } from "./peers.ts";
import type { NodeId } from "./view.ts";

export interface LostPeer {
  readonly peer: Peer;
  readonly text: string;
}

export interface FailureDetector {
  /** True if the detector notices that a node has stopped sending. If not, a hung node must announce its hang. */
  readonly noticesSilence: boolean;
  /** False if the peer must be ignored although its heartbeats arrive. */
  admits(id: NodeId): boolean;
  /** A peer has become alive. */
  found(nowMs: number): void;
  /** The peers that were alive and have now failed. */
  findLost(peers: readonly Peer[], nowMs: number): readonly LostPeer[];
  /** The earliest time at which a peer can fail, absent new input. */
  deadlineMs(): number;
}
