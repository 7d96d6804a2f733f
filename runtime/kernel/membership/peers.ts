// Per-peer state: current incarnation, last contact per link, and the content of its last heartbeat.

import type { Heartbeat, MemberRef } from "./datagram.ts";
import type { RingReport } from "./ring.ts";
import type { Incarnation, NodeId, ViewId } from "./view.ts";

const NO_MEMBERS: readonly MemberRef[] = [];

/** What this node knows of one peer. Times are on this node's monotonic clock; never is -Infinity. */
export interface Peer {
  readonly id: NodeId;
  /** The latest incarnation seen, or -1. */
  incarnation: Incarnation;
  /** The incarnation that announced its leave; its datagrams are ignored. */
  leftIncarnation: Incarnation;
  /** Its heartbeat is known, and it has not timed out. */
  isAlive: boolean;
  aliveSinceMs: number;
  /** The last datagram from the current incarnation, and from the previous one. */
  lastSeenMs: number;
  previousIncarnationSeenMs: number;
  /** Start of its timeout; later than the last datagram if this node was paused. */
  silentFromMs: number;
  readonly linkSeenMs: number[];
  sequence: number;
  /** The peers that it reaches, as a list and as a map. */
  reachable: readonly MemberRef[];
  readonly reaches: Map<NodeId, Incarnation>;
  reachableChangedMs: number;
  /** The view that the peer "shows": the installed one that its heartbeats name. Undefined unless it is alive. */
  shown: ViewId | undefined;
  /** Its backend's report, if the transport has its own membership. */
  ringReport: RingReport | undefined;
  promised: number;
  /** Excluded until then, for preferring another view. */
  excludedUntilMs: number;
  /** This member must be evicted by a new view before it is reachable again, whatever view it shows. */
  mustEvict: boolean;
  installSentMs: number;
}

export type Freshness = "same" | "new-incarnation" | "stale";

export function newPeer(id: NodeId, links: number): Peer {
  return {
    id,
    incarnation: -1,
    leftIncarnation: -1,
    isAlive: false,
    aliveSinceMs: Number.NEGATIVE_INFINITY,
    lastSeenMs: Number.NEGATIVE_INFINITY,
    previousIncarnationSeenMs: Number.NEGATIVE_INFINITY,
    silentFromMs: Number.NEGATIVE_INFINITY,
    linkSeenMs: new Array<number>(links).fill(Number.NEGATIVE_INFINITY),
    sequence: -1,
    reachable: NO_MEMBERS,
    reaches: new Map(),
    reachableChangedMs: Number.NEGATIVE_INFINITY,
    shown: undefined,
    ringReport: undefined,
    promised: 0,
    excludedUntilMs: Number.NEGATIVE_INFINITY,
    mustEvict: false,
    installSentMs: Number.NEGATIVE_INFINITY,
  };
}

/** Records a datagram. One from an older or departed incarnation is stale and changes nothing. */
export function recordDatagram(peer: Peer, incarnation: Incarnation, link: number, nowMs: number): Freshness {
  if (incarnation < peer.incarnation || incarnation <= peer.leftIncarnation) return "stale";
  const isNew = incarnation > peer.incarnation;
  if (isNew) {
    peer.previousIncarnationSeenMs = peer.lastSeenMs;
    peer.incarnation = incarnation;
    peer.sequence = -1;
    peer.promised = 0;
    peer.excludedUntilMs = Number.NEGATIVE_INFINITY;
    peer.mustEvict = false;
    markFailed(peer);
  }
  peer.lastSeenMs = nowMs;
  peer.silentFromMs = nowMs;
  if (link >= 0 && link < peer.linkSeenMs.length) peer.linkSeenMs[link] = nowMs;
  return isNew ? "new-incarnation" : "same";
}

/** Marks the peer as failed until its next heartbeat. */
export function markFailed(peer: Peer): void {
  peer.isAlive = false;
  peer.reachable = NO_MEMBERS;
  peer.reaches.clear();
  peer.shown = undefined;
}

export interface HeartbeatChange {
  readonly reachableChanged: boolean;
  readonly viewChanged: boolean;
}

const NO_CHANGE: HeartbeatChange = { reachableChanged: false, viewChanged: false };

/** Records the content of a heartbeat, and returns what has changed. Undefined for a duplicate or delayed one. */
export function applyHeartbeat(peer: Peer, beat: Heartbeat, nowMs: number): HeartbeatChange | undefined {
  if (beat.sequence <= peer.sequence) return undefined;
  peer.sequence = beat.sequence;
  peer.ringReport = beat.word;
  peer.promised = Math.max(peer.promised, beat.promised);
  const first = !peer.isAlive;
  if (first) peer.aliveSinceMs = nowMs;
  peer.isAlive = true;
  const viewChanged =
    peer.shown === undefined || peer.shown.number !== beat.view.number || peer.shown.proposer !== beat.view.proposer;
  const reachableChanged = first || !sameReachable(peer.reachable, beat.heard);
  if (!viewChanged && !reachableChanged) {
    peer.reachable = beat.heard;
    return NO_CHANGE;
  }
  peer.shown = beat.view;
  if (reachableChanged) {
    peer.reachable = beat.heard;
    peer.reachableChangedMs = nowMs;
    peer.reaches.clear();
    for (const { id, incarnation } of beat.heard) peer.reaches.set(id, incarnation);
  }
  return { reachableChanged, viewChanged };
}

/** Compares two reachable sets, both sorted by id. In the simulator, an unchanged set is the same array. */
export function sameReachable(a: readonly MemberRef[], b: readonly MemberRef[]): boolean {
  if (a === b) return true;
  if (a.length !== b.length) return false;
  for (let i = 0; i < a.length; i++) {
    if (a[i]!.id !== b[i]!.id || a[i]!.incarnation !== b[i]!.incarnation) return false;
  }
  return true;
}

/** The most recently working link; the lowest among those within the tolerance. */
export function bestLink(peer: Peer, toleranceMs: number): number {
  let best = 0;
  for (let link = 1; link < peer.linkSeenMs.length; link++) {
    if (peer.linkSeenMs[link]! > peer.linkSeenMs[best]! + toleranceMs) best = link;
  }
  return best;
}
