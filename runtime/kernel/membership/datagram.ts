// Datagrams of the membership protocol and the channel. They may be lost, duplicated and reordered.
// They are encoded, validated and encrypted outside the kernel, which sees only authenticated datagrams from configured
// peers.

import type { RingReport } from "./ring.ts";
import type { ChainPosition, Departure, Incarnation, NodeId, View, ViewId } from "./view.ts";

export interface MemberRef {
  readonly id: NodeId;
  readonly incarnation: Incarnation;
}

/**
 * Lists the peers that the sender can reach (`heard`). Sent on every link at each interval, and when the list changes.
 */
export interface Heartbeat {
  readonly type: "heartbeat";
  readonly incarnation: Incarnation;
  /** Receivers ignore lower sequences, so late duplicates from a slow link change nothing. */
  readonly sequence: number;
  readonly heard: readonly MemberRef[];
  /** The sender's installed view. */
  readonly view: ViewId;
  /** The highest view number that the sender has proposed, accepted or installed. */
  readonly promised: number;
  readonly featureLevel: number;
  /** The report of the sender's backend. Absent if the transport has no membership of its own. */
  readonly word?: RingReport;
}

/** Probe: asks the receiver to resend its last heartbeat. */
export interface Probe {
  readonly type: "hail";
  readonly incarnation: Incarnation;
}

/** Phase one of view agreement. */
export interface Propose {
  readonly type: "propose";
  readonly incarnation: Incarnation;
  readonly id: ViewId;
  readonly members: readonly MemberRef[];
}

export interface Accept {
  readonly type: "accept";
  readonly incarnation: Incarnation;
  readonly id: ViewId;
  readonly chain: ChainPosition;
  readonly featureLevel: number;
  readonly departures: readonly Departure[];
  readonly word?: RingReport;
}

/** The member has promised a higher number, or cannot reach all proposed members. */
export interface Refuse {
  readonly type: "refuse";
  readonly incarnation: Incarnation;
  readonly id: ViewId;
  readonly promised: number;
}

/** Phase two, after all members accepted. Resent to a member whose heartbeats show an older view. */
export interface Install {
  readonly type: "install";
  readonly incarnation: Incarnation;
  readonly view: View;
}

/** Clean shutdown: the sender has stopped everything. Spares the others the detection timeout. */
export interface Leave {
  readonly type: "leave";
  readonly incarnation: Incarnation;
}

/** A fragment of a message on the reliable channel (kernel/channel). */
export interface Fragment {
  readonly type: "fragment";
  readonly incarnation: Incarnation;
  /** A channel connects two incarnations, not two nodes. */
  readonly to: Incarnation;
  /** Number of the view in which the receiver joined the sender's view. A later stream ends the previous one. */
  readonly stream: number;
  /** Counts from 1. */
  readonly sequence: number;
  readonly last: boolean;
  readonly bytes: Uint8Array;
}

/** Acknowledges all fragments up to `upTo`, and selectively those in `also`. */
export interface Acknowledge {
  readonly type: "acknowledge";
  readonly incarnation: Incarnation;
  readonly to: Incarnation;
  readonly stream: number;
  readonly upTo: number;
  readonly also: readonly number[];
}

/**
 * Lease request: asks whether the sender is still in this view. Used only with watchdog self-fencing (kernel/watchdog).
 */
export interface LeaseRequest {
  readonly type: "vouch-request";
  readonly incarnation: Incarnation;
  readonly view: ViewId;
  /** The time of the request, by the sender's clock. The grant repeats it. */
  readonly askedMs: number;
}

/** Lease grant: the requester was in the view when its request was read. */
export interface LeaseGrant {
  readonly type: "vouch";
  readonly incarnation: Incarnation;
  readonly to: Incarnation;
  readonly view: ViewId;
  readonly askedMs: number;
}

export type Datagram =
  | Heartbeat
  | Probe
  | Propose
  | Accept
  | Refuse
  | Install
  | Leave
  | Fragment
  | Acknowledge
  | LeaseRequest
  | LeaseGrant;
