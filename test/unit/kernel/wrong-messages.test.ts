// Tests that no peer can trigger an assertion: real traffic is altered, repeated and reordered, but stays well-formed.
// The cluster may stall or diverge, but no step may throw, and every write must fit the disk.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Check } from "typebox/value";
import { snapshotOf } from "../../../runtime/kernel/cib/log.ts";
import type { Datagram } from "../../../runtime/kernel/membership/datagram.ts";
import type { View } from "../../../runtime/kernel/membership/view.ts";
import type { CibChange, KernelMessage } from "../../../runtime/kernel/messages.ts";
import { restoredSnapshot } from "../../../runtime/model/restore.ts";
import { datagramSchemas } from "../../../runtime/protocol/peer/datagram.ts";
import { kernelMessageSchemas } from "../../../runtime/protocol/peer/kernel.ts";
import { Random } from "../../../runtime/sim/random.ts";
import { runs } from "../../runs.ts";
import { MembershipNet } from "../../sim/membership-net.ts";
import { Cluster, nodeState, property } from "./cluster.ts";

const KERNEL_SEEDS = runs(300);
const MEMBERSHIP_SEEDS = runs(100);

/** A copy with one number, flag or list changed, or one member left out. */
function altered(value: unknown, random: Random): unknown {
  if (typeof value === "boolean") return !value;
  if (typeof value === "number")
    return random.chance(0.05) ? Number.MAX_SAFE_INTEGER : random.pick([0, value - 1, value + 1, value + 2]);
  if (typeof value !== "object" || value === null || value instanceof Uint8Array) return value;

  const entries: [string, unknown][] = Object.entries(value);
  if (entries.length === 0) return value;
  const chosen = random.pick(entries);
  const changed = entries.flatMap((entry): [string, unknown][] => {
    if (entry !== chosen) return [entry];
    if (random.chance(Array.isArray(value) ? 0.4 : 0.05)) return random.pick([[], [entry, entry]]);
    return [[entry[0], altered(entry[1], random)]];
  });
  return Array.isArray(value) ? changed.map(([, item]) => item) : Object.fromEntries(changed);
}

const isMessage = (value: unknown): value is KernelMessage => kernelMessageSchemas.some((one) => Check(one, value));
const isDatagram = (value: unknown): value is Datagram => datagramSchemas.some((one) => Check(one, value));

/** Runs three kernels through views, restores and changes. Returns how many messages they have dropped. */
function playKernels(random: Random): number {
  const cluster = new Cluster({
    nodes: 3,
    random: () => random.fraction(),
    persistMs: () => random.integer(1, 3),
    quorum: { unfenced: random.chance(0.2) },
  });
  const sent: KernelMessage[] = [];
  const share = random.between(0.02, 0.3);
  cluster.onEffect = ({ id: from }, effect) => {
    if (effect.type !== "send") return;
    const { to, message } = effect;
    sent.push(message);
    if (!random.chance(share)) return;

    // It arrives before the real message, and the numbers of formation are often right.
    const original = random.chance(0.6) ? message : random.pick(sent);
    const changed = random.chance(0.7) ? altered(original, random) : original;
    if (!isMessage(changed)) return;
    const isNumbered = "primaryNumber" in message && random.chance(0.4);
    const wrong = isNumbered
      ? { type: random.pick(["adopt", "adopted", "established"] as const), primaryNumber: message.primaryNumber }
      : changed;
    const entry = { incarnation: cluster.node(to).incarnation, message: { ...wrong, view: message.view } };
    const channel = cluster.channels.get(`${from} ${to}`) ?? { from, to, messages: [] };
    cluster.channels.set(`${from} ${to}`, channel);
    if (!isNumbered || message.type !== "catch-up") channel.messages.push(entry);
    else channel.messages.push({ ...entry, message }, entry);
  };

  let dropped = 0;
  for (let round = 0; round < 6; round += 1) {
    for (const node of cluster.nodes.values()) {
      const isRestored = round > 0 && random.chance(0.15);
      if (node.up && !isRestored) continue;
      const snapshot = snapshotOf(node.disk.log);
      if (isRestored) node.disk.write([{ record: "whole", snapshot: restoredSnapshot(snapshot, undefined) }]);
      dropped += node.kernel.dropped;
      cluster.start(node.id);
    }
    const ids = round === 0 ? [1, 2, 3] : random.shuffled([1, 2, 3]).slice(random.pick([0, 0, 1, 1, 2]));
    cluster.view(ids);
    cluster.nowMs += 1_000;
    cluster.run(12);
    if (random.chance(0.3)) {
      for (const node of [1, 2, 3].filter((id) => !ids.includes(id)))
        cluster.input(random.pick(ids), { type: "fenced", node, incarnation: cluster.node(node).incarnation });
      cluster.input(random.pick(ids), { type: "start-override" });
      cluster.view(ids);
      cluster.run(12);
    }
    for (let change = 0; change < 4; change += 1) {
      const id = `${round}.${change}`;
      const status = { edit: "put", parent: [{ name: "status" }], element: nodeState(1, id) } as const;
      cluster.ask(random.pick(ids), { id, edits: [random.chance(0.6) ? property(id) : status], acceptLoss: true });
      cluster.run(random.integer(0, 4));
    }
  }
  return [...cluster.nodes.values()].reduce((sum, { kernel }) => sum + kernel.dropped, dropped);
}

test(`${KERNEL_SEEDS} runs with wrong messages stop no kernel`, () => {
  let dropped = 0;
  for (let seed = 1; seed <= KERNEL_SEEDS; seed += 1)
    assert.doesNotThrow(() => {
      dropped += playKernels(new Random(`wrong/${seed}`));
    }, `seed ${seed}`);
  assert.ok(dropped > KERNEL_SEEDS, `only ${dropped} messages were dropped`);
});

/** Runs three membership workers that restart, renew their views and exchange messages. */
function playMembership(seed: number): void {
  const random = new Random(`wrong/${seed}`);
  const net = new MembershipNet({ nodes: 3, seed, fragmentBytes: 2, hasFaultyPeers: true });
  net.onEvent = ({ node, effect }) => {
    if (effect.type !== "view") return;
    // The kernel relies on these.
    const ids = effect.view.members.map(({ id }) => id);
    assert.deepEqual(ids, [...new Set([...ids, node, effect.view.id.proposer])].sort());
  };
  net.filter = (from, to, link, real) => {
    const datagram = random.chance(real.type === "heartbeat" ? 0.01 : 0.4) ? altered(real, random) : undefined;
    if (datagram !== undefined && isDatagram(datagram))
      net.at(net.nowMs, () => net.input(to, { type: "datagram", from, link, datagram }));
    return true;
  };

  net.startAll();
  for (let step = 0; step < 20; step += 1) {
    const node = random.pick(net.ids);
    if (random.chance(0.15)) net.start(node);
    else if (random.chance(0.5)) net.input(node, { type: "exclude", node });
    else net.input(node, { type: "submit", to: random.pick(net.ids), bytes: new Uint8Array(9) });
    net.run(random.between(0, 200));
  }
}

test(`${MEMBERSHIP_SEEDS} runs with wrong datagrams stop no membership worker`, () => {
  for (let seed = 1; seed <= MEMBERSHIP_SEEDS; seed += 1)
    assert.doesNotThrow(() => playMembership(seed), `seed ${seed}`);
});

test("a proposal without its proposer is not accepted, and only the proposer installs its view first", () => {
  const net = new MembershipNet({ nodes: 3 });
  net.startAll();
  assert.ok(net.runUntil(() => net.agree(net.ids), 3_000));
  const view: View | undefined = net.viewOf(1);
  assert.ok(view);
  const sent: Datagram[] = [];
  net.filter = (_from, _to, _link, datagram) => sent.push(datagram) < 0;
  const receive = (datagram: Datagram) => net.input(1, { type: "datagram", from: 2, link: 0, datagram });

  const members = [1, 3, 3].map((id) => ({ id, incarnation: 1 }));
  for (const wrong of [members.slice(0, 2), [...members, { id: 2, incarnation: 1 }]])
    receive({ type: "propose", incarnation: 1, id: { number: 50, proposer: 2 }, members: wrong });
  assert.ok(!sent.some(({ type }) => type === "accept"));

  net.input(1, { type: "exclude", node: 1 });
  const own = sent.find((datagram) => datagram.type === "propose");
  assert.ok(own);
  receive({ type: "install", incarnation: 1, view: { ...view, id: own.id } });
  assert.equal(net.viewOf(1), view);
});

test("a member does not store an entry that fits only the published CIB", () => {
  const wrong: CibChange = { operation: "create", path: [], position: 2, element: nodeState(1, "misplaced") };
  const cluster = new Cluster({
    nodes: 2,
    wire: (message) => {
      if (message.type !== "append") return message;
      const { patchset } = message.entry;
      return {
        ...message,
        entry: { ...message.entry, patchset: { ...patchset, changes: [...patchset.changes, wrong] } },
      };
    },
  });
  cluster.view([1, 2]);
  cluster.run(20);
  cluster.ask(1, { id: "a", edits: [property("a")] });
  cluster.run(20);

  assert.match(cluster.node(2).notes.join(), /^fell-behind/);
  assert.equal(cluster.node(2).disk.log.position.index, 0);
});
