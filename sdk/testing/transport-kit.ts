// Conformance kit for transports, on an in-memory network.

import assert from "node:assert/strict";
import { isDeepStrictEqual } from "node:util";
import type { Plugin } from "../plugin.ts";
import type { TransportConnection, TransportPeer, TransportSpec, TransportView } from "../transport.ts";
import { checkDefinition } from "./conformance/definition.ts";
import { registerReport } from "./conformance/register.ts";
import { type ConformanceReport, type KitSetup, runChecks } from "./conformance/report.ts";
import { CALL_RULES, DEFINITION_RULES } from "./conformance/rules.ts";
import {
  type Arrival,
  COMMON_CHECKS,
  ORDER_CHECKS,
  type ReportedViews,
  STREAM_CHECKS,
  STREAM_RULES,
  type TransportCheck,
  type TransportHarness,
} from "./conformance/transport/checks.ts";
import { TransportObserver } from "./conformance/transport/observer.ts";
import { TRANSPORT_RULES } from "./conformance/transport/rules.ts";
import { FakeStreams, withGrants } from "./conformance/transport/streams.ts";
import { createFakeCorosync, type FakeCorosync } from "./fake-corosync.ts";
import { createFakeNetwork, type FakeNetwork, splitAddress } from "./fake-network.ts";
import { createFakeWorld } from "./fakes.ts";
import { filledParameters } from "./parameters.ts";

/** The setup of the conformance kit for a transport. */
export interface TransportSetup extends KitSetup {
  /** Settings that have no default. */
  readonly parameters?: Readonly<Record<string, unknown>>;
  /** Files on each node, by path. */
  readonly files?: Readonly<Record<string, string>>;
  /** Three nodes with their addresses, in the transport's own format. */
  readonly nodes: readonly [TransportPeer, TransportPeer, TransportPeer];
  /** Real daemons instead of the in-memory ones. */
  readonly daemons?: TransportDaemons;
}

/** Daemons that carry the messages of a transport. */
export interface TransportDaemons {
  readonly corosync: Pick<FakeCorosync, "daemon" | "forge">;
  /** Resolves when everything that was sent before has arrived. */
  settle(): Promise<void>;
}

/** Waits until all datagrams in flight have arrived. */
async function settle(): Promise<void> {
  for (let turn = 0; turn < 5; turn += 1) await new Promise((resolve) => setImmediate(resolve));
}

function pattern(size: number): Uint8Array {
  return Uint8Array.from({ length: size }, (_, index) => (index * 7 + size) % 256);
}

const CHECKS: Readonly<Record<string, TransportCheck>> = {
  "same-links": async ({ connection, nodes }) => {
    assert.ok(connection(0).links >= 1);
    for (const index of nodes.keys()) assert.equal(connection(index).links, connection(0).links);
  },
  "arrives-whole": async ({ connection, nodes, arrivals, maxBytes, settle }) => {
    for (let link = 0; link < connection(0).links; link += 1) {
      for (const size of [1, 100, maxBytes]) {
        arrivals.length = 0;
        connection(0).send(nodes[1]?.id ?? "", link, pattern(size));
        await settle();
        assert.deepEqual(arrivals, [{ at: nodes[1]?.id, from: nodes[0]?.id, link, bytes: pattern(size) }]);
      }
    }
  },
  "send-never-throws": async ({ connection, nodes, arrivals, maxBytes, settle }) => {
    const peer = nodes[1]?.id ?? "";
    connection(0).send("nobody", 0, pattern(1));
    connection(0).send(peer, 99, pattern(1));
    await settle();
    assert.equal(arrivals.length, 0);

    connection(0).send(peer, 0, pattern(maxBytes + 1));
    await settle();
    assert.ok(
      arrivals.every(({ bytes }) => bytes.length === maxBytes + 1),
      "it arrives whole or not at all",
    );

    arrivals.length = 0;
    await connection(0).close();
    connection(0).send(peer, 0, pattern(1));
    await settle();
    assert.deepEqual(arrivals, []);
  },
  "drops-strangers": async ({ network, corosync, nodes, arrivals, settle }) => {
    const to = nodes[0]?.addresses[0] ?? "";
    const { address, port } = splitAddress(to);
    // Strangers: another address, another port, and corosync processes that are not in the group.
    network.forge(pattern(10), `${address}9:${port}`, to);
    network.forge(pattern(10), `${address}:${port + 1}`, to);
    for (const node of [1, nodes.length + 1]) corosync.forge(pattern(10), { node, pid: 1 });
    await settle();
    assert.deepEqual(arrivals, []);
  },
  "closes-twice": async ({ connection, nodes, arrivals, open, settle }) => {
    await Promise.all([connection(1).close(), connection(1).close()]);
    await connection(1).close();
    connection(0).send(nodes[1]?.id ?? "", 0, pattern(5));
    await settle();
    assert.deepEqual(arrivals, []);
    const [, second] = nodes;
    if (second !== undefined) await (await open(second)).close();
  },
  "names-a-used-address": async ({ nodes, open }) => {
    const [first] = nodes;
    assert.ok(first);
    await assert.rejects(async () => await open(first), /used by another program/);
  },
};

/** How many rounds to wait for a common view. A backend needs several to agree on one. */
const MAX_ROUNDS = 200;

function lastViewOf(reported: ReportedViews, node: string): TransportView | undefined {
  return reported.get(node)?.at(-1);
}

/** Waits until the last view of all these nodes is the same, and has exactly them as members. */
async function untilViewOf({ reported, settle }: TransportHarness, nodes: readonly string[]): Promise<void> {
  const wanted = [...nodes].sort();
  const hasAgreed = (): boolean => {
    const [first, ...others] = wanted.map((node) => lastViewOf(reported, node));
    const members = [...(first?.members ?? [])].sort();
    return members.join(" ") === wanted.join(" ") && others.every((other) => isDeepStrictEqual(other, first));
  };
  for (let round = 0; round < MAX_ROUNDS && !hasAgreed(); round += 1) await settle();
  const last = nodes.map((node) => `${node}: ${JSON.stringify(lastViewOf(reported, node))}`);
  assert.ok(
    hasAgreed(),
    `${wanted.join(", ")} should share one view of exactly these nodes, but their last views are: ${last.join("; ")}`,
  );
}

/**
 * Asserts that common views arrived in the same order, and that no ring was reused. A late joiner lacks the first
 * views, which may equal later ones.
 */
function assertOneOrder(reported: ReportedViews): void {
  const texts = [...reported].map(([node, views]) => ({ node, received: views.map((view) => JSON.stringify(view)) }));
  for (const a of texts) {
    for (const b of texts) {
      const common = a.received.filter((view) => b.received.includes(view));
      const others = b.received.filter((view) => a.received.includes(view));
      const count = Math.min(common.length, others.length);
      assert.deepEqual(
        common.slice(common.length - count),
        others.slice(others.length - count),
        `${a.node} and ${b.node} got their views in different orders`,
      );
    }
  }
  for (const [node, views] of reported) {
    const rings = views.map(({ ring }) => ring).filter((ring, index, all) => ring !== all[index - 1]);
    assert.equal(new Set(rings).size, rings.length, `${node} got a ring that had already ended: ${rings.join(", ")}`);
    for (const { members } of views) assert.ok(members.includes(node), `${node} got a view without itself`);
  }
}

const VIEW_CHECKS: Readonly<Record<string, TransportCheck>> = {
  // The observer checks each view on arrival, so these three only wait for views.
  "is-in-its-views": ({ settle }) => settle(),
  "names-rings-once": ({ settle }) => settle(),
  "one-quorum": ({ settle }) => settle(),
  "views-agree": async (harness) => {
    const { nodes, reported, connection, open } = harness;
    const ids = nodes.map(({ id }) => id);
    const [, , last] = nodes;
    assert.ok(last);
    await untilViewOf(harness, ids);

    await connection(2).close();
    const received = reported.get(last.id) ?? [];
    // An old view must not be mistaken for one after the restart.
    reported.set(last.id, []);
    await untilViewOf(harness, ids.slice(0, 2));
    assert.equal(reported.get(last.id)?.length, 0, "it gets no view after close");

    const again = await open(last);
    await untilViewOf(harness, ids);
    reported.set(last.id, [...received, ...(reported.get(last.id) ?? [])]);
    assertOneOrder(reported);
    await again.close();
  },
};

type Transport = Plugin<"transport", TransportSpec>;

/** Sends injected datagrams to a TCP listener at that address too. */
function withStreams(network: FakeNetwork, streams: FakeStreams, watch: TransportObserver): FakeNetwork {
  return {
    ...network,
    forge(bytes, from, to) {
      watch.forged = bytes;
      network.forge(bytes, from, to);
      streams.forge(bytes, splitAddress(from), splitAddress(to));
    },
  };
}

/** Opens all three nodes on a new network, runs the check and closes them. */
async function inNetwork(
  { spec }: Transport,
  { nodes, parameters = {}, files = {}, daemons }: TransportSetup,
  watch: TransportObserver,
  runCheck: TransportCheck,
): Promise<void> {
  const params = filledParameters(spec.parameters, parameters);
  const streams = new FakeStreams();
  const network = withStreams(createFakeNetwork(), streams, watch);
  const corosync = daemons?.corosync ?? createFakeCorosync(nodes.map(({ id }) => id));
  const arrivals: Arrival[] = [];
  const reported: ReportedViews = new Map(nodes.map(({ id }) => [id, []]));

  const open = async (self: TransportPeer): Promise<TransportConnection> => {
    const base = createFakeWorld({ node: self.id, files, timeoutMs: Number.POSITIVE_INFINITY }).context(params);
    /** Yields to the event loop, because a transport may sleep in an endless loop. */
    const sleep = async (ms: number): Promise<void> => {
      await new Promise((resolve) => setImmediate(resolve));
      await base.sleep(ms);
    };

    const peers = nodes.filter(({ id }) => id !== self.id);
    const sink = {
      datagram: (from: string, link: number, bytes: Uint8Array) =>
        void arrivals.push({ at: self.id, from, link, bytes: Uint8Array.from(bytes) }),
      view: (view: TransportView) => void reported.get(self.id)?.push(view),
    };
    const tcp = streams.machine(self.id, splitAddress(self.addresses[0] ?? "").address);
    const values = { ...params, node: self.id, self: self.addresses, peers: peers.flatMap((peer) => peer.addresses) };
    const ctx = {
      ...base,
      sleep,
      udp: watch.udp(network.machine(self.addresses)),
      tcp: withGrants(tcp, spec.permissions ?? {}, values, (text) => watch.denied(text)),
      corosync: watch.corosync(corosync.daemon(self.id)),
      self,
      peers,
    };

    const node = watch.node(self.id, sink);
    return node.connection(await spec.open(node.sink, ctx));
  };

  const connections = await Promise.all(nodes.map(open));
  const connection = (index: number): TransportConnection => {
    const found = connections[index];
    assert.ok(found);
    return found;
  };
  const settled = daemons === undefined ? settle : () => daemons.settle();
  const { maxBytes } = spec.provides;

  try {
    await runCheck({
      network,
      streams,
      corosync,
      settle: settled,
      nodes,
      arrivals,
      reported,
      maxBytes,
      watch,
      connection,
      open,
    });
  } catch (error) {
    // Close the connections, whose timers would keep the test from ending.
    for (const opened of connections) opened.close().catch(() => undefined);
    throw error;
  }

  await Promise.all(connections.map(async (opened) => await opened.close()));
}

async function observed(transport: Transport, setup: TransportSetup, runCheck: TransportCheck): Promise<void> {
  const watch = new TransportObserver(transport.spec.open);
  await watch.during(async () => {
    await inNetwork(transport, setup, watch, runCheck);
    await settle();
  });
}

const RULES = { ...TRANSPORT_RULES, ...STREAM_RULES };

function checksOf({ spec: { provides, permissions } }: Transport): typeof CHECKS {
  return {
    ...CHECKS,
    ...COMMON_CHECKS,
    ...(provides.ordered ? ORDER_CHECKS : {}),
    ...(provides.views ? VIEW_CHECKS : {}),
    ...(permissions?.listen === undefined ? {} : STREAM_CHECKS),
  };
}

/** Runs the conformance scenarios of a transport and returns the report. */
export async function conformTransport(transport: Transport, setup: TransportSetup): Promise<ConformanceReport> {
  const { open, name } = transport.spec;
  const definition = [
    async () => checkDefinition(transport, "transport", { open }),
    async () => assert.ok(transport.spec.provides.maxBytes >= 512, "`provides.maxBytes` is less than 512"),
  ].map((runCheck) => ["is-well-defined", runCheck] as const);
  const checks = Object.entries(checksOf(transport)).map(
    ([rule, runCheck]) => [rule, async () => await observed(transport, setup, runCheck)] as const,
  );
  const report = await runChecks(`transport ${name}`, RULES, [...definition, ...checks], setup, open);

  const because = "the kit does not record the calls of a transport";
  const verdicts = report.verdicts.map((verdict) =>
    verdict.is === "unchecked" && verdict.rule in CALL_RULES ? { ...verdict, because } : verdict,
  );
  return { ...report, verdicts };
}

/** Registers one test per conformance rule that applies to the transport. */
export function testTransport(transport: Transport, setup: TransportSetup): void {
  const checks = checksOf(transport);
  const rules = Object.entries(RULES).filter(([rule]) => rule in checks || rule in DEFINITION_RULES);
  registerReport(`transport ${transport.spec.name}`, Object.fromEntries(rules), (overrides) =>
    conformTransport(transport, { ...setup, ...overrides }),
  );
}
