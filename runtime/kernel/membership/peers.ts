// Per-peer state: current incarnation, last contact per link, and the content of its last heartbeat.

import type { Heard, Heartbeat } from "./datagram.ts";
import type { RingWord } from "./ring.ts";
import type { Incarnation, NodeId, ViewId } from "./view.ts";

const NOBODY: readonly Heard[] = [];

/** Times are on this node's monotonic clock; never is -Infinity. */
export interface Peer {
  readonly id: NodeId;
  /** The latest incarnation seen, or -1. */
  incarnation: Incarnation;
  /** The incarnation that announced its leave; its datagrams are ignored. */
  leftIncarnation: Incarnation;
  /** Its heartbeat is known, and it has not timed out. */
  heard: boolean;
  /** The last datagram from the current incarnation, and from the previous one. */
  lastHeardMs: number;
  earlierLifeHeardMs: number;
  /** Start of its timeout; later than the last datagram if this node was paused. */
  silentFromMs: number;
  readonly linkHeardMs: number[];
  sequence: number;
  /** The peers that it reaches, as a list and as a map. */
  row: readonly Heard[];
  readonly hears: Map<NodeId, Incarnation>;
  rowChangedMs: number;
  /** Its installed view; undefined unless it is alive. */
  shown: ViewId | undefined;
  /** Its backend's report, if the transport has its own membership. */
  word: RingWord | undefined;
  promised: number;
  featureLevel: number;
  /** Excluded until then, for preferring another view. */
  shunnedUntilMs: number;
  /** A view without it must be installed first, whatever it shows. */
  mustPart: boolean;
  installSentMs: number;
}

export type Hearing = "same" | "new-life" | "stale";

export function newPeer(id: NodeId, links: number): Peer {
  return {
    id,
    incarnation: -1,
    leftIncarnation: -1,
    heard: false,
    lastHeardMs: Number.NEGATIVE_INFINITY,
    earlierLifeHeardMs: Number.NEGATIVE_INFINITY,
    silentFromMs: Number.NEGATIVE_INFINITY,
    linkHeardMs: new Array<number>(links).fill(Number.NEGATIVE_INFINITY),
    sequence: -1,
    row: NOBODY,
    hears: new Map(),
    rowChangedMs: Number.NEGATIVE_INFINITY,
    shown: undefined,
    word: undefined,
    promised: 0,
    featureLevel: 0,
    shunnedUntilMs: Number.NEGATIVE_INFINITY,
    mustPart: false,
    installSentMs: Number.NEGATIVE_INFINITY,
  };
}

/** Records a datagram. One from an older or departed incarnation is stale and changes nothing. */
export function hear(peer: Peer, incarnation: Incarnation, link: number, nowMs: number): Hearing {
  if (incarnation < peer.incarnation || incarnation <= peer.leftIncarnation) return "stale";
  const newLife = incarnation > peer.incarnation;
  if (newLife) {
    peer.earlierLifeHeardMs = peer.lastHeardMs;
    peer.incarnation = incarnation;
    peer.sequence = -1;
    peer.promised = 0;
    peer.shunnedUntilMs = Number.NEGATIVE_INFINITY;
    peer.mustPart = false;
    forget(peer);
  }
  peer.lastHeardMs = nowMs;
  peer.silentFromMs = nowMs;
  if (link >= 0 && link < peer.linkHeardMs.length) peer.linkHeardMs[link] = nowMs;
  return newLife ? "new-life" : "same";
}

/** Marks the peer as failed until its next heartbeat. */
export function forget(peer: Peer): void {
  peer.heard = false;
  peer.row = NOBODY;
  peer.hears.clear();
  peer.shown = undefined;
}

export interface HeartbeatNews {
  readonly rowChanged: boolean;
  readonly viewChanged: boolean;
}

const NO_NEWS: HeartbeatNews = { rowChanged: false, viewChanged: false };

/** Returns undefined for a duplicate or delayed heartbeat. */
export function takeHeartbeat(peer: Peer, beat: Heartbeat, nowMs: number): HeartbeatNews | undefined {
  if (beat.sequence <= peer.sequence) return undefined;
  peer.sequence = beat.sequence;
  peer.featureLevel = beat.featureLevel;
  peer.word = beat.word;
  peer.promised = Math.max(peer.promised, beat.promised);
  const first = !peer.heard;
  peer.heard = true;
  const viewChanged =
    peer.shown === undefined || peer.shown.number !== beat.view.number || peer.shown.proposer !== beat.view.proposer;
  const rowChanged = first || !sameRow(peer.row, beat.heard);
  if (!viewChanged && !rowChanged) {
    peer.row = beat.heard;
    return NO_NEWS;
  }
  peer.shown = beat.view;
  if (rowChanged) {
    peer.row = beat.heard;
    peer.rowChangedMs = nowMs;
    peer.hears.clear();
    for (const { id, incarnation } of beat.heard) peer.hears.set(id, incarnation);
  }
  return { rowChanged, viewChanged };
}

/** Both are sorted by id. In simulation, an unchanged set is the same array. */
export function sameRow(a: readonly Heard[], b: readonly Heard[]): boolean {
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
  for (let link = 1; link < peer.linkHeardMs.length; link++) {
    if (peer.linkHeardMs[link]! > peer.linkHeardMs[best]! + toleranceMs) best = link;
  }
  return best;
}
