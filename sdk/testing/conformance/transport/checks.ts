// Transport checks for ordering, the sender's buffer, malformed datagrams and TCP. observer.ts checks the invariants
// that always apply.

import assert from "node:assert/strict";
import { isDeepStrictEqual } from "node:util";
import type { TransportConnection, TransportPeer, TransportView } from "../../../transport.ts";
import type { FakeCorosync } from "../../fake-corosync.ts";
import type { FakeNetwork } from "../../fake-network.ts";
import { recordEvidence } from "../evidence.ts";
import { NotChecked, type Rule } from "../finding.ts";
import type { TransportObserver } from "./observer.ts";
import type { FakeStreams } from "./streams.ts";

export interface Arrival {
  readonly at: string;
  readonly from: string;
  readonly link: number;
  readonly bytes: Uint8Array;
}

/** The views that the transport has reported to each node, in order. */
export type ReportedViews = Map<string, TransportView[]>;

export interface TransportHarness {
  readonly network: FakeNetwork;
  readonly streams: FakeStreams;
  readonly corosync: Pick<FakeCorosync, "daemon" | "forge">;
  /** Waits until all datagrams in flight have arrived. */
  readonly settle: () => Promise<void>;
  readonly nodes: readonly TransportPeer[];
  readonly arrivals: Arrival[];
  readonly reported: ReportedViews;
  readonly maxBytes: number;
  /** Observes the transport during the check. */
  readonly watch: TransportObserver;
  /** The open connection of the node with this index in `nodes`. */
  readonly connection: (index: number) => TransportConnection;
  readonly open: (self: TransportPeer) => Promise<TransportConnection>;
}

/** Checks one rule. */
export type TransportCheck = (harness: TransportHarness) => Promise<void>;

const MANY = 40;

export const COMMON_CHECKS: Readonly<Record<string, TransportCheck>> = {
  "leaves-the-bytes": async ({ connection, nodes, settle }) => {
    const bytes = Uint8Array.from({ length: 200 }, (_, index) => index);
    const before = Uint8Array.from(bytes);
    for (const { id } of nodes.slice(1)) connection(0).send(id, 0, bytes);
    await settle();
    assert.ok(isDeepStrictEqual(bytes, before), "the bytes that `send` got have changed");
  },
  "errors-are-log-lines": async ({ network, nodes, settle }) => {
    const [first, second] = nodes;
    for (const link of first?.addresses.keys() ?? []) {
      const [to = "", from = ""] = [first?.addresses[link], second?.addresses[link]];
      network.forge(new Uint8Array(), from, to);
      for (let byte = 0; byte < 256; byte += 1) {
        network.forge(Uint8Array.of(byte), from, to);
        network.forge(Uint8Array.of(byte, 0xff, 0x7b, 0x00), from, to);
      }
    }
    await settle();
  },
};

export const ORDER_CHECKS: Readonly<Record<string, TransportCheck>> = {
  "keeps-order": async ({ connection, nodes, arrivals, watch, settle }) => {
    const to = nodes[1]?.id ?? "";
    for (const disorder of [false, true]) {
      watch.reorders = disorder;
      for (let link = 0; link < connection(0).links; link += 1) {
        arrivals.length = 0;
        // Mixed sizes: a transport that fragments may reorder its own datagrams.
        for (let count = 0; count < MANY; count += 1)
          connection(0).send(to, link, new Uint8Array(count % 2 === 0 ? 500 : 1).fill(count));
        await settle();
        const received = arrivals.map(({ bytes }) => bytes[0] ?? 0);
        if (disorder && received.length > 1) recordEvidence();
        const late = received.findIndex((count, index) => count < (received[index - 1] ?? 0));
        const where = disorder ? "a network that changes the order" : "a network that keeps the order";
        assert.ok(late < 0, `over ${where}, datagram ${received[late]} arrived after datagram ${received[late - 1]}`);
      }
    }
  },
};

/** Additional rules for a transport with `permissions.listen`. */
export const STREAM_RULES = {
  reconnects: {
    law: "After a peer has restarted, datagrams must reach it again within 5 seconds.",
    why: "The node could never join the cluster again.",
  },
  "drops-backlog": {
    law: "At most 1 MiB may wait for a peer that does not read, and the other peers must not wait for it.",
    why: "Memory would grow without bound, and the peer would have to read old heartbeats before any new one.",
  },
} as const satisfies Record<string, Rule>;

/**
 * How often, and at which interval, `reaches` tries. It waits in real time, because the backoff of a transport does.
 */
const PROBES = 250;
const PROBE_INTERVAL_MS = 20;
const FLOOD_DATAGRAMS = 8_192;
const FLOOD_BYTES = 512;
const MAX_BACKLOG_BYTES = 1024 * 1024;

/**
 * Sends datagrams from the first node until one arrives, at most `probes` times. Each is the single byte `mark`, which
 * tells it from those of the check's earlier steps.
 */
async function reaches(
  { connection, arrivals, settle }: TransportHarness,
  to: string,
  mark: number,
  probes = PROBES,
): Promise<boolean> {
  for (let probe = 0; probe < probes; probe += 1) {
    connection(0).send(to, 0, Uint8Array.of(mark));
    await settle();
    if (arrivals.some(({ at, bytes }) => at === to && bytes.length === 1 && bytes[0] === mark)) return true;
    await new Promise((resolve) => setTimeout(resolve, PROBE_INTERVAL_MS));
  }
  return false;
}

/**
 * Sends a first datagram, which opens the connection. If it is lost, this rule is not checked: another rule reports
 * that.
 */
async function connect(harness: TransportHarness, to: string): Promise<void> {
  if (!(await reaches(harness, to, 1, 1))) throw new NotChecked("The first datagram did not arrive.");
  recordEvidence();
}

export const STREAM_CHECKS: Readonly<Record<keyof typeof STREAM_RULES, TransportCheck>> = {
  async reconnects(harness) {
    const [, peer] = harness.nodes;
    assert.ok(peer);
    await connect(harness, peer.id);
    await harness.connection(1).close();
    for (let count = 0; count < 3; count += 1) {
      harness.connection(0).send(peer.id, 0, Uint8Array.of(2));
      await harness.settle();
    }

    const again = await harness.open(peer);
    const isReached = await reaches(harness, peer.id, 3);
    await again.close();
    assert.ok(isReached, `nothing arrived at ${peer.id} after its restart`);
  },
  async "drops-backlog"(harness) {
    const [, frozen, other] = harness.nodes;
    assert.ok(frozen && other);
    await connect(harness, frozen.id);

    const thaw = harness.streams.freeze(frozen.id);
    for (let count = 0; count < FLOOD_DATAGRAMS; count += 1) {
      harness.connection(0).send(frozen.id, 0, new Uint8Array(FLOOD_BYTES));
      if (count % 64 === 0) await harness.settle();
    }
    assert.ok(await reaches(harness, other.id, 2), `nothing arrived at ${other.id} while ${frozen.id} was frozen`);

    thaw();
    assert.ok(await reaches(harness, frozen.id, 3), `nothing new arrived at ${frozen.id} when it ran again`);
    const oldBytes = harness.arrivals.filter(({ bytes }) => bytes.length === FLOOD_BYTES).length * FLOOD_BYTES;
    assert.ok(oldBytes <= MAX_BACKLOG_BYTES, `${frozen.id} got ${oldBytes} old bytes when it ran again`);
  },
};
