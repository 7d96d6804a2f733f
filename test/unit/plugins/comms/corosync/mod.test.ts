// The transport over daemons in memory: a partitioned ring, a daemon that exits, and foreign messages.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { TransportConnection, TransportView } from "systole/sdk";
import { createFakeCorosync, createFakeWorld, type FakeCorosync } from "systole/sdk/testing";
import corosync from "../../../../../plugins/comms/corosync/mod.ts";

const NAMES = ["n1", "n2", "n3"];

interface Node {
  readonly views: TransportView[];
  readonly heard: string[];
  readonly logged: readonly string[];
  readonly connection: TransportConnection;
}

async function open(daemons: FakeCorosync, name: string, names = NAMES): Promise<Node> {
  const world = createFakeWorld({ node: name, timeoutMs: Number.POSITIVE_INFINITY });
  const base = world.context({ group: "test" });
  const views: TransportView[] = [];
  const received: string[] = [];
  const sink = {
    view: (view: TransportView) => void views.push(view),
    datagram: (from: string, link: number, bytes: Uint8Array) => void received.push(`${from} ${link} ${bytes.join()}`),
  };
  const peers = names.filter((one) => one !== name).map((id) => ({ id, addresses: [`192.0.2.${id.slice(1)}:7001`] }));
  const sleep = async (): Promise<void> => await new Promise((resolve) => setImmediate(resolve));
  const self = { id: name, addresses: [] };
  const ctx = { ...base, sleep, self, peers, corosync: daemons.daemon(name) };
  return { views, heard: received, logged: world.logged, connection: await corosync.spec.open(sink, ctx) };
}

async function settle(): Promise<void> {
  for (let turn = 0; turn < 20; turn += 1) await new Promise((resolve) => setImmediate(resolve));
}

const membersOf = (node: Node): string | undefined => node.views.at(-1)?.members.join(" ");

test("each partition of a ring has its own view, with the daemon's quorum state", async () => {
  const daemons = createFakeCorosync(NAMES);
  const nodes = await Promise.all(NAMES.map((name) => open(daemons, name)));
  await settle();
  assert.deepEqual(nodes.map(membersOf), ["n1 n2 n3", "n1 n2 n3", "n1 n2 n3"]);
  daemons.cut("n3");
  await settle();
  assert.deepEqual(nodes.map(membersOf), ["n1 n2", "n1 n2", "n3"]);
  assert.deepEqual(
    nodes.map(({ views }) => views.at(-1)?.quorate),
    [true, true, false],
  );
  daemons.heal();
  await settle();
  assert.deepEqual(nodes.map(membersOf), ["n1 n2 n3", "n1 n2 n3", "n1 n2 n3"]);
  for (const { connection } of nodes) await connection.close();
});

test("a node whose daemon exits is alone without quorum, and rejoins when the daemon is back", async () => {
  const daemons = createFakeCorosync(NAMES);
  const [first, second] = await Promise.all([open(daemons, "n1"), open(daemons, "n2")]);
  await settle();
  for (const time of ["first", "second"]) {
    daemons.end("n1");
    await settle();
    assert.equal(membersOf(first), "n1", time);
    assert.equal(first.views.at(-1)?.quorate, false);
    assert.equal(membersOf(second), "n2");
    assert.ok(first.logged.some((line) => /^error This node is alone: .*systemctl start corosync/.test(line)));
    first.connection.send("n2", 0, Uint8Array.of(1));
    daemons.start("n1");
    await settle();
    assert.equal(membersOf(first), "n1 n2", time);
  }
  const rings = first.views.map(({ ring }) => ring).filter((ring, index, all) => ring !== all[index - 1]);
  assert.equal(new Set(rings).size, rings.length, "no ring comes back");
  second.connection.send("n1", 0, Uint8Array.of(7));
  await settle();
  assert.deepEqual(first.heard, ["n2 0 7"]);
  for (const { connection } of [first, second]) await connection.close();
});

test("the daemon's votes are part of the view, and changing them gives a new view", async () => {
  const daemons = createFakeCorosync(NAMES);
  const node = await open(daemons, "n1");
  await settle();
  assert.equal(node.views.at(-1)?.votes, undefined);
  daemons.setVotes({ expected: 4, twoNode: false, device: 1 });
  await settle();
  assert.deepEqual(node.views.at(-1)?.votes, { expected: 4, twoNode: false, device: 1 });
  const viewCount = node.views.length;
  daemons.setVotes({ expected: 4, twoNode: false, device: 1 });
  await settle();
  assert.equal(node.views.length, viewCount, "the same is not told again");
  await node.connection.close();
});

test("a node that is not in corosync.conf is refused, with the names that are", async () => {
  const daemons = createFakeCorosync(["a", "b"]);
  await assert.rejects(open(daemons, "n1"), /no node with the name or an address of n1, n2, n3. It has a, b\./);
});

/** A seeded pseudo-random generator. */
function random(seed: number): () => number {
  let state = seed;
  return () => {
    state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0;
    return state / 2 ** 32;
  };
}

test("foreign, truncated and modified messages are harmless, and are counted and logged", async () => {
  const daemons = createFakeCorosync([...NAMES, "stranger"]);
  const [first, second] = await Promise.all([open(daemons, "n1"), open(daemons, "n2")]);
  await settle();
  const ours: Uint8Array[] = [];
  const spy = await daemons.daemon("n3").join("systole/test", (event) => {
    if (event.type === "message") ours.push(event.bytes);
  });
  await settle();
  second.connection.send(
    "n1",
    0,
    Uint8Array.from({ length: 50 }, (_, index) => index),
  );
  await settle();
  const [whole] = ours;
  assert.ok(whole);
  assert.equal(first.heard.length, 1);
  const next = random(7);
  for (let trial = 0; trial < 2_000; trial += 1) {
    const bytes = Uint8Array.from(whole);
    // Everything but the payload is modified or truncated: the encryption layer checks the payload.
    bytes[Math.floor(next() * 12)] = Math.floor(next() * 256);
    const isSame = bytes.every((byte, index) => byte === whole[index]);
    const length = isSame ? Math.floor(next() * whole.length) : bytes.length;
    daemons.forge(next() < 0.5 ? bytes.slice(0, length) : bytes.slice(0, Math.floor(next() * whole.length)), {
      node: 1 + Math.floor(next() * 5),
      pid: 1,
    });
  }
  daemons.forge(whole, { node: 4, pid: 1 });
  await settle();
  assert.equal(first.heard.length, 1, "nothing of it is taken for a message");
  assert.ok(first.logged.some((line) => /Dropped 100 messages .*not from Systole/.test(line)));
  assert.ok(first.logged.some((line) => /node 4 is not in Systole's configuration/.test(line)));
  assert.ok(first.logged.length < 50, `${first.logged.length} lines`);
  second.connection.send("n1", 0, Uint8Array.of(1, 2));
  await settle();
  assert.equal(first.heard.at(-1), "n2 0 1,2");
  await spy.close();
  for (const { connection } of [first, second]) await connection.close();
});
