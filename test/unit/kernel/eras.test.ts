// Tests the choice between eras, and the formation of views whose members differ in their settings. The first tests
// call `chooseEra` on described stores. The others run the kernels of three nodes (cluster.ts).

import assert from "node:assert/strict";
import { test } from "node:test";
import { snapshotOf } from "../../../runtime/kernel/cib/log.ts";
import { chooseEra, type MemberStore } from "../../../runtime/kernel/quorum/era-choice.ts";
import { restoredSnapshot } from "../../../runtime/model/restore.ts";
import { Cluster, type ClusterOptions, EMPTY, property } from "./cluster.ts";

/** The store of one of three voters. It is intact, or restored if `report` names a backup. */
function store(id: number, adoptedPrimary: number, report: Partial<MemberStore> = {}): MemberStore {
  const position = { ...EMPTY, adoptedPrimary, index: 1, empty: false, intact: report.backup === undefined };
  return { id, position, eras: [], votes: [1, 1, 1], allVotes: 3, ...report };
}

/** The report of a store in whose era this node is the only voter. */
const aloneIn = (era: string, id: number) => ({
  eras: [era],
  votes: [1, 2, 3].map((at) => Number(at === id)),
  allVotes: 1,
});

test("a restored majority loses against a node that has quorum by its own voters", () => {
  const restored = [store(2, 5, { backup: "b" }), store(3, 5, { backup: "b" })];
  assert.deepEqual(chooseEra([store(1, 9), ...restored]), { displaced: [1], founders: [2, 3] });
  assert.deepEqual(chooseEra([store(1, 9, aloneIn("x", 1)), ...restored]), { displaced: [2, 3], founders: [] });
});

test("a restored majority replaces only an era that it knows", () => {
  const stores = (eras: string[]) => [
    store(1, 9, { eras: ["x"] }),
    ...[2, 3].map((id) => store(id, 5, { backup: "b", eras })),
  ];
  assert.deepEqual(chooseEra(stores([])), { displaced: [2, 3], founders: [] });
  assert.deepEqual(chooseEra(stores(["x"])), { displaced: [1], founders: [2, 3] });
});

test("a higher number does not win against an era that it does not know", () => {
  const current = [1, 2].map((id) => store(id, 5, { eras: ["x"], primaryForMs: 100 }));
  for (const eras of [[], ["y"]])
    assert.deepEqual(chooseEra([...current, store(3, 9, { eras })]), { parts: [[1, 2], [3]], firstContinues: true });
  assert.deepEqual(chooseEra([...current, store(3, 9, { eras: ["x", "y"] })]), { displaced: [], founders: [] });
});

test("an era that does not run yet waits for the operator, even if only it has quorum", () => {
  const stores = [store(1, 5, { eras: ["x"] }), store(2, 5, { eras: ["x"] }), store(3, 9, { eras: ["y"] })];
  assert.deepEqual(chooseEra(stores), { parts: [[3], [1, 2]], firstContinues: false });
});

test("the backup of a missed era keeps a majority from starting, but does not stop it", () => {
  const stores = (report = {}) => [store(1, 5, report), store(2, 5, report), store(3, 9, { backup: "b", eras: ["x"] })];
  assert.deepEqual(chooseEra(stores()), { parts: [[1, 2], [3]], firstContinues: false });
  assert.deepEqual(chooseEra(stores({ primaryForMs: 100 })), { displaced: [3], founders: [] });
});

test("of two eras that have both just started, neither continues", () => {
  const stores = [1, 2].map((id) => store(id, id, { ...aloneIn(`era-${id}`, id), primaryForMs: 100 }));
  assert.deepEqual(chooseEra(stores), { parts: [[2], [1]], firstContinues: false });
});

function running(options: Partial<ClusterOptions> = {}): Cluster {
  const cluster = new Cluster({ nodes: 3, ...options });
  cluster.view([1, 2, 3]);
  cluster.run(20);
  cluster.ask(1, { id: "a", edits: [property("x")] });
  cluster.run(20);
  return cluster;
}

/** Replaces the node's store by a backup of itself, and restarts the node. */
function restore(cluster: Cluster, id: number): void {
  const { disk } = cluster.node(id);
  disk.write([{ record: "whole", snapshot: restoredSnapshot(snapshotOf(disk.log), undefined) }]);
  cluster.start(id);
}

test("a restore on a minority is dropped", () => {
  const cluster = running();
  restore(cluster, 1);
  cluster.view([1, 2, 3]);
  cluster.run(20);

  assert.equal(cluster.node(1).kernel.standing?.primaryNumber, 2);
  assert.match(cluster.node(1).notes.join(), /^restore-dropped/);
});

test("a restored node adopts the log even if its backup has the view's primary number", () => {
  const cluster = running({ persistMs: (id) => (id === 3 ? 3 : 1) });
  restore(cluster, 3);
  const { log } = cluster.node(3).disk;
  log.position = { ...log.position, adoptedPrimary: 2, wholePrimary: 2 };
  cluster.start(3);
  const intactWhenReported: boolean[] = [];
  cluster.onEffect = ({ id }, effect) => {
    const reports = id === 3 && effect.type === "send" && effect.message.type === "adopted";
    if (reports) intactWhenReported.push(log.position.intact);
  };
  cluster.view([1, 2, 3]);
  cluster.run(20);

  assert.equal(cluster.node(3).kernel.standing?.primaryNumber, 2);
  assert.deepEqual(intactWhenReported, [true]);
});

test("a restored node advises the recovery on the node that has the configuration", () => {
  const cluster = running();
  restore(cluster, 1);
  cluster.view([1, 2]);
  cluster.run(20);

  assert.match(cluster.node(1).kernel.standing?.reason ?? "", /--accept-loss" on \D+2\./);
});

test("a restored node runs nothing alone in the unfenced mode", () => {
  const cluster = running({ quorum: { unfenced: true } });
  restore(cluster, 1);
  for (const id of [1, 2]) cluster.view([id]);
  cluster.run(20);

  assert.deepEqual(
    [1, 2].map((id) => cluster.node(id).kernel.standing?.unfenced),
    [undefined, true],
  );
});

test("a member that counts differently follows its coordinator", () => {
  const cluster = running();
  const view = cluster.view([1, 2], { install: [1] });
  cluster.install(2, { ...view, backendQuorate: false });
  cluster.run(20);

  assert.equal(cluster.node(2).kernel.standing?.primary, true);
  assert.match(cluster.node(2).notes.join(), /^verdict-differs/);
});

/** Nodes 1 and 2 restart without node 3. */
function partialStart(): Cluster {
  const cluster = running();
  for (const id of [1, 2]) cluster.start(id);
  cluster.view([1, 2]);
  cluster.run(20);
  return cluster;
}

/** Lets the time pass, and returns which of nodes 1 and 2 have quorum. */
function quorateAfter(cluster: Cluster, durationMs: number): number[] {
  cluster.nowMs += durationMs;
  cluster.run(20);
  return [1, 2].filter((id) => cluster.node(id).kernel.standing?.quorate);
}

test("a partial start listens for a second, and ignores its own era", () => {
  const cluster = partialStart();
  cluster.node(1).kernel.step({ type: "era-heard", era: 0 }, cluster.nowMs);

  assert.deepEqual(quorateAfter(cluster, 500), []);
  assert.deepEqual(quorateAfter(cluster, 500), [1, 2]);
});

test("a partial start has no quorum until a later era has fallen silent", () => {
  const cluster = partialStart();
  const renewals: number[] = [];
  cluster.onEffect = (_, effect) => effect.type === "exclude" && renewals.push(effect.node);

  for (let round = 0; round < 3; round += 1) {
    cluster.node(1).kernel.step({ type: "era-heard", era: 102 }, cluster.nowMs);
    assert.deepEqual([quorateAfter(cluster, 6_000), renewals], [[], []]);
  }
  assert.equal(cluster.node(2).kernel.standing?.established, true);
  assert.doesNotMatch(cluster.node(2).notes.join(), /verdict-differs/);

  assert.deepEqual([quorateAfter(cluster, 6_000), renewals], [[], [1]]);
  cluster.view([1, 2]);
  assert.deepEqual(quorateAfter(cluster, 0), [1, 2]);
});

test("a later era does not delay a failover", () => {
  const cluster = running();
  cluster.node(1).kernel.step({ type: "era-heard", era: 102 }, cluster.nowMs);
  cluster.view([1, 2]);

  assert.deepEqual(quorateAfter(cluster, 0), [1, 2]);
});
