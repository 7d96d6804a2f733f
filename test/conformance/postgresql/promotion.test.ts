// How the PostgreSQL agent promotes a standby, and resumes a primary that has stopped cleanly.
//
// `instance(record)` is the agent on node1 with a scripted server (instance.ts): a standby of node2, at offset 500 of
// timeline 1. `answers` overrides each command that contains a text, `changeReading` changes what the server reports,
// `ran` lists the matching commands, and `stored` reads the replication record. While the agent keeps the server down,
// it runs `sleep` in its place. A cleanly stopped primary that awaits its promotion in this way "rests".

import assert from "node:assert/strict";
import { test } from "node:test";
import { exampleNotification } from "systole/sdk/testing";
import type { ReplicationRecord } from "../../../plugins/agents/shared/replication/record.ts";
import { fakeInterface } from "../../../sdk/testing/fake-interfaces.ts";
import { instance, spec } from "./instance.ts";

/** The promotion score of a copy that must not be promoted. */
const NEVER = -1_000_000;
/** node2 began timeline 2 at the end of node1's WAL, and was lost. */
const LOST = { history: "00000002", parent: { history: "00000001", offset: 500 } };

test("a standby starts without a recovery target, and one that has a target is restarted before its promotion", async () => {
  const { world, stops, context, changeReading } = instance();
  await spec.start(context());
  assert.ok(world.daemon()?.args.includes("--recovery_target_name="));
  changeReading({ hasTarget: true });
  const ctx = context();
  const start: typeof ctx.daemon.start = (...args) => changeReading({ hasTarget: false }) ?? ctx.daemon.start(...args);
  await spec.promotion?.promote({ ...ctx, daemon: { ...ctx.daemon, start } });
  assert.deepEqual([stops.length, world.files.has("/data/standby.signal")], [1, false]);
});

test("a standby is not promoted if a whole record that it has received cannot be replayed", async () => {
  // Returns the record's primary and floor, and the node's promotion score.
  const promotedWith = async (offset: number) => {
    const { world, monitor, promote, stored, changeReading } = instance();
    changeReading({ applied: 400, offset });
    await promote().catch(monitor);
    return [stored().primary, stored().floor, world.promotionScores.at(-1)];
  };
  // The record at 400 has 114 bytes.
  assert.deepEqual(await promotedWith(512), ["node1", 400, 1_000]);
  assert.deepEqual(await promotedWith(520), ["node2", 0, NEVER]);
});

test("a promotion that ends before the replayed position stays unverified, and keeps the floor", async () => {
  const { world, promote, stored } = instance();
  world.server.forkAt = 400;
  await assert.rejects(promote());
  assert.deepEqual([stored().isUnverified, stored().floor], [true, 500]);
});

test("the monitor verifies a promotion whose call was interrupted", async () => {
  const { world, monitor, promote, stored } = instance();
  await promote();
  world.record.value = JSON.stringify({ ...stored(), isUnverified: true });
  await monitor();
  assert.equal(stored().isUnverified, undefined);
});

test("a standby scores lower the more it has to replay, and its promotion ends the queries that block the replay", async () => {
  const { world, answers, context, monitor, stored, changeReading } = instance();
  await spec.start(context());
  const scores = [];
  for (const [replay, lagBytes] of [
    ["working", 100],
    ["blocked", 100],
    ["working", 2 ** 30],
  ] as const) {
    changeReading({ replay, offset: 500 + lagBytes });
    assert.equal((await monitor()).figures?.["replayLagBytes"], lagBytes);
    scores.push(world.promotionScores.at(-1));
  }
  assert.deepEqual(scores, [100, 99, 89]);

  changeReading({ replay: "blocked", offset: 600 });
  answers.set("pg_terminate_backend", () => changeReading({ replay: "idle", applied: 600 }) ?? {});
  await spec.promotion?.promote(context());
  assert.equal(stored().floor, 600);
});

test("a promotion restores the history file of a lost primary, and its commits wait from the start", async () => {
  const { world, promote, stored } = instance(LOST);
  await promote();
  assert.equal(world.files.get("/data/pg_wal/00000002.history"), "1\t0/1F4\tno recovery target specified\n");
  assert.ok(world.daemon()?.args.includes("--recovery_target_timeline=1"));
  assert.deepEqual([stored().history, stored().forks], ["00000003", [LOST]]);
  assert.match(world.files.get("/data/postgresql.auto.conf") ?? "", /^synchronous_standby_names = 'ANY 1 /m);
});

test("a timeline that nobody knows is not invented: the promotion waits for its history file", async () => {
  const { world, context, promote, stored } = instance({ history: "00000002", accepted: "node1" });
  await assert.rejects(promote(), /\/data\/00000002\.history/);
  assert.deepEqual(
    [world.files.has("/data/pg_wal/00000002.history"), world.files.has("/data/standby.signal")],
    [false, true],
  );

  await spec.stop(context());
  world.files.set("/data/00000002.history", "1\t0/100\tat restore point\n");
  await promote();
  assert.equal(world.files.get("/data/pg_wal/00000002.history"), "1\t0/100\tat restore point\n");
  assert.equal(stored().history, "00000003");
});

test("a primary adds its ancestry to a record that lacks it", async () => {
  const { world, monitor, promote, stored } = instance(LOST);
  await promote();
  const { parent: _, forks: __, ...withoutAncestry } = stored();
  world.record.value = JSON.stringify(withoutAncestry);

  await monitor();
  assert.deepEqual(stored().forks, [{ history: "00000003", parent: LOST.parent }]);
});

test("a failed promotion leaves no history file, and the node takes the timeline that it had claimed", async () => {
  const { world, answers, context, promote, stored } = instance(LOST);
  answers.set("pg_promote", { code: 1 });
  await assert.rejects(promote());
  await spec.stop(context());
  await spec.start(context());
  assert.equal(world.files.has("/data/pg_wal/00000002.history"), false);

  answers.clear();
  await promote();
  assert.deepEqual([stored().history, stored().forks], ["00000003", [LOST]]);
});

/** node1 as a primary that has stopped cleanly. Its WAL ends at 376. */
function stoppedPrimary(record: Partial<ReplicationRecord> = {}) {
  const stopped = instance({ primary: "node1", isClosed: true, floor: 257, ...record });
  stopped.world.server.control["Database cluster state"] = "shut down";
  return stopped;
}

test("a primary that has stopped cleanly starts again without recovery, once the record names it", async () => {
  const { world, context, stored, addPeer } = stoppedPrimary();
  addPeer("node2", "running", { term: 1, position: { database: "7", history: "00000001", offset: 376 } });
  await spec.start(context());
  assert.deepEqual([world.daemon()?.program, world.promotionScores.at(-1)], ["sleep", 101]);

  world.record.fault = "no-quorum";
  await assert.rejects(async () => await spec.promotion?.promote(context()));
  assert.equal(world.daemon()?.program, "sleep");

  world.record.fault = undefined;
  await spec.promotion?.promote(context());
  assert.deepEqual([world.daemon()?.program, world.files.has("/data/standby.signal")], ["/bin/postgres", false]);
  assert.deepEqual([stored().term, stored().history, stored().floor], [2, "00000001", 376]);
});

test("it starts as a standby if any other copy has, or may have, later WAL", async () => {
  const newer = stoppedPrimary();
  newer.addPeer("node2", "running", { position: { database: "7", history: "00000001", offset: 384 } });
  const rolledBack = stoppedPrimary();
  await rolledBack.promote();
  await spec.stop(rolledBack.context());
  const others = [{ primary: "node2" }, { history: "00000002" }, { floor: 400 }, { rival: "node2" }].map(
    stoppedPrimary,
  );

  for (const { world, context } of [newer, rolledBack, ...others]) {
    await spec.start(context());
    assert.deepEqual([world.daemon()?.program, world.files.has("/data/standby.signal")], ["/bin/postgres", true]);
  }
});

test("it rests only until another node is promoted", async () => {
  const { world, context, monitor, addPeer } = stoppedPrimary();
  await spec.start(context());
  addPeer("node2", "promoted");
  await monitor();
  assert.deepEqual([world.daemon()?.program, world.files.has("/data/standby.signal")], ["/bin/postgres", true]);
});

test("a demoted primary rests, unless another node is about to be promoted", async () => {
  const programAfter = async (successors: readonly string[]) => {
    const { world, context, promote } = stoppedPrimary();
    await promote();
    const promoting = successors.map((node) => ({ instance: "resource1", node }));
    const demoting = [{ instance: "resource1", node: "node1" }];
    await spec.notify?.(context(), exampleNotification("pre", "demote", { demoting, promoting }));
    world.server.control["Latest checkpoint location"] = "0/200";
    await spec.promotion?.demote(context());
    return world.daemon()?.program;
  };
  assert.deepEqual(await Promise.all([[], ["node1"], ["node2"]].map(programAfter)), [
    "sleep",
    "sleep",
    "/bin/postgres",
  ]);
});

test("after a lost carrier, the record stays open only if the route to the standby is down too", async () => {
  const recordAfter = async (route: string) => {
    const { world, answers, stops, context, promote, stored, addPeer } = stoppedPrimary();
    await promote();
    addPeer("node2", "running");
    answers.set("getent ahosts node2", { stdout: "192.0.2.2 STREAM node2" });
    answers.set("ip route get fibmatch 192.0.2.2", { stdout: route });
    world.interfaces.set("eth1", fakeInterface({})).set("br0", fakeInterface({ hasCarrier: false }));
    const cutOff = [{ instance: "resource1", node: "node1" }];
    await spec.notify?.(context(), exampleNotification("pre", "demote", { demoting: cutOff, cutOff }));
    world.server.control["Latest checkpoint location"] = "0/200";
    await spec.promotion?.demote(context());
    return [
      stored().isClosed,
      stored().floor,
      stored().cutOffAtMs !== undefined,
      stops.findLast(({ signal }) => signal)?.signal,
    ];
  };

  assert.deepEqual(await recordAfter("192.0.2.0/24 dev eth1"), [true, 513, false, "SIGINT"]);
  assert.deepEqual(await recordAfter("192.0.2.0/24 dev eth0 linkdown"), [false, 376, true, "SIGQUIT"]);
  assert.deepEqual(await recordAfter("192.0.2.0/24 dev br0"), [false, 376, true, "SIGQUIT"]);
});

test("another database on the stopped primary's node, as after pg_upgrade, is promoted once that is accepted", async () => {
  const { world, context, monitor, stored } = stoppedPrimary({ database: "6", history: "00000005" });
  await spec.start(context());
  assert.match((await monitor()).degraded ?? "", /accept-loss --node node1/);
  await spec.actions?.["accept-loss"]?.run(context());
  await monitor();
  await spec.promotion?.promote(context());
  assert.deepEqual(
    [stored().database, stored().history, world.files.has("/data/standby.signal")],
    ["7", "00000001", false],
  );
});
