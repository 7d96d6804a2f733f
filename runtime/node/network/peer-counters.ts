// Counts sent, received and dropped datagrams for each peer, and explains drops at most once a minute for each peer and
// cause.

import type { Rejection } from "../../protocol/codec.ts";
import { type DecryptionFailure, WIRE_VERSION } from "./encryption.ts";
import { SilenceHistory } from "./silence-history.ts";
import type { NetworkNode, TransportReport } from "./worker-protocol.ts";

const REPORT_INTERVAL_MS = 60_000;
/** A drop that has not recurred for this long is no longer shown. */
const DROP_EXPIRY_MS = 120_000;

/**
 * Why a datagram was dropped before the membership saw it. In these codes, "life" means incarnation. `wrong-life`: the
 * header and the content name different ones.
 */
export type DropCause = DecryptionFailure | Rejection["code"] | "wrong-life";

export interface DropNote {
  readonly code: DropCause;
  readonly text: string;
}

interface Counters {
  readonly node: NetworkNode;
  readonly receivedMs: (number | undefined)[];
  readonly silences: SilenceHistory;
  sent: number;
  received: number;
  readonly dropped: Map<DropCause | "node-too-old", number>;
  readonly reportedMs: Map<DropCause, number>;
  lastDrop: string | undefined;
  lastDropMs: number;
}

export class PeerCounters {
  readonly #cluster: string;
  #peers: ReadonlyMap<string, Counters> = new Map();

  constructor(cluster: string, peers: readonly NetworkNode[]) {
    this.#cluster = cluster;
    this.setPeers(peers);
  }

  /** Unchanged peers keep their counters. */
  setPeers(peers: readonly NetworkNode[]): void {
    this.#peers = new Map(
      peers.map((node) => {
        const known = this.#peers.get(node.id);
        const isSame = known?.node.number === node.number && `${known.node.addresses}` === `${node.addresses}`;
        return [node.id, isSame ? known : newCounters(node)];
      }),
    );
  }

  sent(to: string): void {
    const peer = this.#peers.get(to);
    if (peer !== undefined) peer.sent += 1;
  }

  received(from: string, link: number, incarnation: number, nowMs: number): void {
    const peer = this.#peers.get(from);
    if (peer === undefined) return;
    peer.received += 1;
    peer.silences.received(incarnation, nowMs);
    peer.receivedMs[link] = nowMs;
  }

  /** Whether a datagram arrived from it within this time. */
  isReachable(name: string, withinMs: number, nowMs: number): boolean {
    return (
      this.#peers
        .get(name)
        ?.receivedMs.some((receivedMs) => receivedMs !== undefined && nowMs - receivedMs < withinMs) === true
    );
  }

  /**
   * Counts a drop. Returns a note unless this cause was reported for this peer in the last minute. `head`: the
   * datagram's first bytes.
   */
  dropped(from: string, link: number, cause: DropCause, head: Uint8Array, nowMs: number): DropNote | undefined {
    const peer = this.#peers.get(from);
    if (peer === undefined) return undefined;
    const count = (peer.dropped.get(cause) ?? 0) + 1;
    peer.dropped.set(cause, count);
    peer.lastDropMs = nowMs;
    const reportedMs = peer.reportedMs.get(cause);
    if (reportedMs !== undefined && nowMs - reportedMs < REPORT_INTERVAL_MS) return undefined;
    peer.reportedMs.set(cause, nowMs);
    const where = `${peer.node.addresses[link] ?? "an unknown link"} (configured as ${from})`;
    const text = `${this.#formatDrop(cause, where, head)} Dropped so far: ${count}.`;
    peer.lastDrop = text;
    return { code: cause, text };
  }

  /** Only counts: older-peers.ts explains these drops. */
  droppedAsTooOld(from: string): void {
    const dropped = this.#peers.get(from)?.dropped;
    dropped?.set("node-too-old", (dropped.get("node-too-old") ?? 0) + 1);
  }

  report(nowMs: number): TransportReport {
    return {
      peers: [...this.#peers.values()].map((peer) => ({
        number: peer.node.number,
        name: peer.node.id,
        links: peer.node.addresses.map((address, link) => {
          const receivedMs = peer.receivedMs[link];
          return { address, silenceMs: receivedMs === undefined ? undefined : Math.max(0, nowMs - receivedMs) };
        }),
        longestSilenceMs: peer.silences.longestMs(nowMs),
        sent: peer.sent,
        received: peer.received,
        dropped: Object.fromEntries([...peer.dropped].sort(([a], [b]) => (a < b ? -1 : 1))),
        lastDrop: nowMs - peer.lastDropMs < DROP_EXPIRY_MS ? peer.lastDrop : undefined,
      })),
    };
  }

  #formatDrop(cause: DropCause, where: string, head: Uint8Array): string {
    const texts: Partial<Record<DropCause, string>> = {
      "wrong-key": `The node at ${where} uses another cluster key, so the two cannot meet. Copy the key file from a node with quorum to the node without, and restart that one.`,
      "foreign-cluster": `The node at ${where} belongs to another cluster than "${this.#cluster}", so it cannot join. Give one of the two clusters other ports, or both nodes the same cluster name.`,
      "too-new": `The node at ${where} uses wire version ${head[1]}, and this release supports ${WIRE_VERSION} at most, so it cannot join. Upgrade this node, or run this node's release there.`,
      "too-old": `The node at ${where} uses wire version ${head[1]}, which this release (${WIRE_VERSION}) no longer supports, so it cannot join. Upgrade it.`,
      "not-systole": `The sender at ${where} is ${foreignProtocol(head)}, not Systole. Stop it there, or give this cluster another port.`,
      "unknown-node": `The node at ${where} has an id that is not in this node's configuration. Make "nodes" the same in the configuration of every node.`,
      misnumbered: `The node at ${where} has the id of another node in its own configuration, so it cannot join. Make "nodes" the same in the configuration of every node.`,
      misdirected: `The node at ${where} mistakes this node for another one. Make "nodes" the same in the configuration of every node.`,
      "old-life": `Old datagrams come from ${where}: from before the last restart of that node, or from a second node with the same id. If the node does not join, check that its id is used once and that its clock is right.`,
      replayed: `A datagram came from ${where} twice, or far too late. Networks do this sometimes. If it happens often, somebody may replay recorded traffic.`,
    };
    const invalid = `The node at ${where} sent an invalid datagram (${cause}) with this cluster's key. It runs an incompatible release, or has a bug.`;
    return texts[cause] ?? invalid;
  }
}

function newCounters(node: NetworkNode): Counters {
  return {
    node,
    receivedMs: node.addresses.map(() => undefined),
    silences: new SilenceHistory(),
    sent: 0,
    received: 0,
    dropped: new Map(),
    reportedMs: new Map(),
    lastDrop: undefined,
    lastDropMs: 0,
  };
}

/** Recognizes other protocols by their first bytes: Heartbeat's `###` and `>>>` messages, and Totem's magic number. */
function foreignProtocol(head: Uint8Array): string {
  const text = String.fromCharCode(...head.subarray(0, 4));
  if (text === "###\n" || text === ">>>\n") return "Heartbeat";
  const magic = ((head[0] ?? 0) << 8) | (head[1] ?? 0);
  if (magic === 0xc070 || magic === 0x70c0) return "Corosync";
  return "an unknown program";
}
