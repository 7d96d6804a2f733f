// Tests resynchronization: a member that cannot decode a change, or has diverged, gets the whole CIB in a new view of
// the same members. It stops only if that fails repeatedly.

import assert from "node:assert/strict";
import { test } from "node:test";
import { BATCH_WAIT_MS } from "../../../runtime/kernel/cib/batcher.ts";
import type { KernelMessage } from "../../../runtime/kernel/messages.ts";
import { MembershipNet } from "../../sim/membership-net.ts";
import { Cluster, nodeState, property, sha256 } from "./cluster.ts";

/** Three nodes in one view. Every message passes through `spoil`, which may alter it or drop it. */
function clusterWith(spoil: (message: KernelMessage) => KernelMessage | undefined): Cluster {
  const cluster = new Cluster({ nodes: 3, wire: (message) => spoil(structuredClone(message)) });
  cluster.view([1, 2, 3]);
  cluster.run(20);
  return cluster;
}

function assertAllHave(cluster: Cluster, ...ids: string[]): void {
  for (const node of cluster.nodes.values()) {
    assert.ok(node.up, node.notes.join("\n"));
    for (const id of ids) assert.ok(JSON.stringify(node.kernel.cib).includes(`"${id}"`), `node ${node.id} lacks ${id}`);
  }
}

test("a member that could not decode a change catches up in a new view", () => {
  const lost = { next: false };
  const cluster = clusterWith((message) => {
    if (message.type !== "append" || !lost.next) return message;
    lost.next = false;
    return undefined;
  });
  lost.next = true;
  cluster.ask(1, { id: "a", edits: [property("first")] });
  cluster.run(10);
  cluster.ask(1, { id: "b", edits: [property("second")] });
  cluster.run(BATCH_WAIT_MS);
  const behind = [...cluster.nodes.values()].filter((node) =>
    node.notes.some((note) => note.startsWith("fell-behind")),
  );
  assert.equal(behind.length, 1);
  cluster.view([1, 2, 3]);
  cluster.run(20);
  assertAllHave(cluster, "first", "second");
  cluster.ask(2, { id: "c", edits: [property("third")] });
  cluster.run(20);
  assertAllHave(cluster, "third");
});

test("a member whose configuration has diverged gets the whole document", () => {
  const spoilt = { next: false };
  const cluster = clusterWith((message) => {
    if (message.type !== "append" || !spoilt.next) return message;
    spoilt.next = false;
    return { ...message, digest: sha256("something else") };
  });
  spoilt.next = true;
  cluster.ask(1, { id: "a", edits: [property("first")] });
  cluster.run(10);
  cluster.view([1, 2, 3]);
  cluster.run(20);
  assertAllHave(cluster, "first");
});

test("a coordinator that fetches entries which do not fit gets the whole document, and the status too", () => {
  let spoilt = 0;
  const cluster = clusterWith((message) => {
    if (message.type !== "fetched" || message.log?.difference !== "entries" || message.status === undefined)
      return message;
    spoilt += 1;
    const entries = message.log.entries.map((entry) => ({ ...entry, index: entry.index + 1 }));
    return { ...message, log: { ...message.log, entries } };
  });
  // Only node 3 gets the last changes of the coordinator.
  cluster.ask(1, { id: "s", edits: [{ edit: "put", parent: [{ name: "status" }], element: nodeState(1, "up") }] });
  cluster.ask(1, { id: "a", edits: [property("first")] });
  for (let elapsedMs = 0; elapsedMs < BATCH_WAIT_MS + 10; elapsedMs += 1) {
    cluster.channels.delete("1 2");
    cluster.run(1);
  }
  cluster.crash(1);

  cluster.view([2, 3]);
  cluster.run(20);

  assert.equal(spoilt, 1);
  assert.equal(cluster.node(2).kernel.standing?.established, true);
  assert.match(JSON.stringify(cluster.node(2).kernel.cib), /"first"/);
});

test("a member that falls behind repeatedly stops, since resynchronization does not help", () => {
  const cluster = clusterWith((message) => (message.type === "append" ? { ...message, digest: "wrong" } : message));
  for (const id of ["a", "b"]) {
    cluster.ask(1, { id, edits: [property(id)] });
    cluster.run(10);
    cluster.view([1, 2, 3]);
    cluster.run(20);
  }
  assert.equal(cluster.node(1).up, true);
  assert.match(cluster.node(2).notes.at(-1) ?? "", /^diverged: .*recurred within a minute/);
});

test("several members ask for a new view at once, and one of them proposes it", () => {
  for (const requesting of [
    [1, 3],
    [2, 3],
    [1, 2, 3],
  ]) {
    // All responses take the same time, so that no node is faster by chance.
    const net = new MembershipNet({ nodes: 3, latencyMs: [1, 1], seed: requesting.length });
    net.startAll();
    assert.ok(net.runUntil(() => net.agree([1, 2, 3]), 3000));
    const renewed = new Set<number>();
    net.onEvent = ({ node, effect }) => {
      if (effect.type === "view") renewed.add(node);
    };
    for (const node of requesting) net.input(node, { type: "exclude", node });
    assert.ok(
      net.runUntil(() => renewed.size === 3 && net.agree([1, 2, 3]), 1000),
      `${requesting.join(", ")} ask, and ${renewed.size} have a new view`,
    );
  }
});

test("the membership worker forms a view of the same members when any of them requests it", () => {
  for (const requesting of [1, 2, 3]) {
    for (const loss of [0, 0.3]) {
      const net = new MembershipNet({ nodes: 3, loss, seed: requesting });
      net.startAll();
      assert.ok(net.runUntil(() => net.agree([1, 2, 3]), 3000));
      const views: number[][] = [];
      net.onEvent = ({ node, effect }) => {
        if (node === requesting && effect.type === "view") views.push(effect.view.members.map(({ id }) => id));
      };
      net.input(requesting, { type: "exclude", node: requesting });
      assert.ok(net.runUntil(() => views.length > 0 && net.agree([1, 2, 3]), 1000));
      net.run(2000);
      assert.deepEqual(views, [[1, 2, 3]], `asked for by ${requesting}, loss ${loss}`);
    }
  }
});
