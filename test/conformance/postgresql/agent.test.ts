// Tests the steps of the PostgreSQL agent that keep data safe, and whose absence a healthy cluster would not show.
//
// `instance(record)` is the agent on node1 with a scripted server (instance.ts): a standby of node2, at offset 500 of
// timeline 1. `answers` overrides each command that contains a text, `changeReading` changes what the server reports,
// `ran` lists the matching commands, and `stored` reads the replication record. While the agent keeps the server down,
// it runs `sleep` in its place.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { DaemonStop } from "systole/sdk";
import { exampleNotification } from "systole/sdk/testing";
import { deferred, instance, spec } from "./instance.ts";

test("nothing is copied from a primary that the record does not name", async () => {
  const { world, context, addPeer, ran } = instance();
  world.files.delete("/data/PG_VERSION");
  addPeer("node3", "promoted");
  await spec.start(context());
  assert.deepEqual([world.daemon()?.program, ran("node3")], ["sleep", []]);
});

test("a new primary keeps WAL for the old one, until that would fill its disk", async () => {
  const { world, context, promote, ran, changeReading } = instance();
  await promote();
  assert.match(ran("pg_create_physical_replication_slot").join(), /ARRAY\['systole_node2'\]/);
  world.server.freeBytes = () => 50_000_000;
  for (const heldBytes of [50_000_000, 50_000_001]) {
    changeReading({ heldBytes });
    await spec.monitor(context());
  }
  assert.equal(ran("restart_lsn > 50000000").length, 1);
});

test("an absent standby's slot is limited to 4 GB, unless max_slot_wal_keep_size is set, which the agent never does", async () => {
  const { world, monitor, promote, ran, changeReading } = instance();
  await promote();
  world.server.freeBytes = () => 2 ** 40;
  for (const hasSlotLimit of [true, false]) {
    changeReading({ heldBytes: 2 ** 33, hasSlotLimit });
    await monitor();
    assert.equal(ran(`restart_lsn > ${2 ** 32}`).length, hasSlotLimit ? 0 : 1);
  }
  assert.doesNotMatch(world.files.get("/data/postgresql.auto.conf") ?? "", /max_slot_wal_keep_size/);
});

test("a standby starts with its primary's limits, says so, and restarts once the primary has lowered them", async () => {
  const { world, answers, context, monitor, addPeer, changeReading } = instance();
  world.server.control["max_locks_per_xact setting"] = "128";
  answers.set("postgres -C", { stdout: "64\n" });
  addPeer("node2", "promoted");
  await spec.start(context());
  assert.equal(world.daemon()?.args.at(-1), "--max_locks_per_transaction=128");

  changeReading({ isStreaming: true, raised: [{ name: "max_locks_per_transaction", value: 128 }] });
  assert.match((await monitor()).degraded ?? "", /max_locks_per_transaction = 128/);
  world.server.control["max_locks_per_xact setting"] = "64";
  await monitor();
  assert.doesNotMatch(world.daemon()?.args.join() ?? "", /max_locks/);
});

/** A standby, and a function that ends its server during the replay and returns what runs after the next monitor. */
async function crashingStandby() {
  const standby = instance();
  const { world, context, addPeer } = standby;
  addPeer("node2", "promoted");
  world.server.control["Database cluster state"] = "in archive recovery";
  await spec.start(context());
  const crash = async () => {
    await context().sleep(1);
    await context().fs.writeText("/data/global/pg_control", "");
    world.endDaemon("in any language");
    await spec.monitor(context());
    return world.daemon()?.program;
  };
  return { ...standby, crash };
}

test("a standby that cannot replay is restarted, and copied only if that fails", async () => {
  const { crash, monitor } = await crashingStandby();
  assert.deepEqual([await crash(), await crash()], ["/bin/postgres", "sleep"]);
  assert.match((await monitor()).degraded ?? "", /copy/);
});

test("a standby that was killed, or whose configuration is invalid, is not repaired", async () => {
  const killed = await crashingStandby();
  killed.world.files.set("/data/postmaster.pid", "");
  assert.equal(await killed.crash(), undefined);

  const { world, context } = await crashingStandby();
  world.endDaemon("before its recovery");
  assert.equal(await spec.monitor(context()), "stopped");
});

test("a standby that lacks the directory of a new tablespace waits for it, and is not copied", async () => {
  const { world, answers, crash, monitor, ran } = await crashingStandby();
  answers.set("SELECT pg_tablespace_location", { stdout: "\n\n/srv/fast\n" });
  assert.equal(await crash(), "sleep");
  assert.match((await monitor()).degraded ?? "", /\/srv\/fast/);
  world.files.set("/srv/fast", "");
  await monitor();
  assert.deepEqual([world.daemon()?.program, ran("pg_tablespace_size")], ["/bin/postgres", []]);
});

test("data that awaits a point-in-time recovery is not started past its target", async () => {
  const programWith = async (target: string) => {
    const { world, answers, context } = instance();
    world.files.set("/data/recovery.signal", "");
    answers.set("-C recovery_target_time", { stdout: target });
    await spec.start(context());
    return world.daemon()?.program;
  };
  assert.deepEqual([await programWith("2030-01-01"), await programWith("")], ["sleep", "/bin/postgres"]);
});

test("connections to other nodes use the replication role and TLS, and from version 17 on name a database", async () => {
  const { world, context, addPeer } = instance({}, { replicationUser: "copier", sslmode: "verify-full" });
  world.files.set("/data/PG_VERSION", "17\n");
  addPeer("node2", "promoted");
  await spec.start(context());
  const settings = world.files.get("/data/postgresql.auto.conf") ?? "";
  assert.match(settings, /^primary_conninfo = 'host=node2 .*user=copier sslmode=verify-full .*dbname=postgres'/m);
});

test("a former primary drops its logical slot only if the new primary has taken it over", async () => {
  const { answers, context, monitor, addPeer, ran, changeReading } = instance();
  addPeer("node2", "promoted");
  await spec.start(context());
  answers.set("WHERE failover AND synced", { stdout: "orders\nsynced\n" });
  const failoverSlots = ["orders", "only_here", "synced"].map((name) => ({ name, isSynced: name === "synced" }));
  changeReading({ isStreaming: true, failoverSlots });
  await monitor();
  assert.match(ran("pg_drop_replication_slot").join(), /ARRAY\['orders'\]/);
});

test("queries that keep a standby from following a new primary are terminated, if commits wait for standbys", async () => {
  for (const acks of [0, 1]) {
    const { context, monitor, addPeer, ran, changeReading } = instance({ history: "00000002", acks });
    addPeer("node2", "promoted");
    await spec.start(context());
    changeReading({ replay: "blocked", offset: 600 });
    await monitor();
    assert.equal(ran("pg_terminate_backend").length, acks);
  }
});

test("a standby keeps following a primary whose node has left with its services running", async () => {
  const { world, context, addPeer, stored, changeReading } = instance({ inSync: [] });
  addPeer("node2", "promoted");
  await spec.start(context());
  changeReading({ isStreaming: true });
  const settings = world.files.get("/data/postgresql.auto.conf");
  world.others.set("node2", new Map());
  const nodes = async () =>
    (await context().cluster.nodes()).map((node) => ({ ...node, online: node.name !== "node2" }));
  await spec.monitor({ ...context(), cluster: { ...context().cluster, nodes } });
  assert.deepEqual([world.files.get("/data/postgresql.auto.conf"), stored().inSync], [settings, []]);
});

test("a standby whose paused replay keeps it from a new primary says so", async () => {
  const { context, monitor, addPeer, changeReading } = instance({ history: "00000002", inSync: [] });
  addPeer("node2", "promoted");
  await spec.start(context());
  changeReading({ replay: "paused" });
  assert.match((await monitor()).degraded ?? "", /pg_wal_replay_resume/);
});

test("a standby that streams but does not replay is degraded", async () => {
  const { context, addPeer, changeReading } = instance();
  addPeer("node2", "promoted");
  await spec.start(context());
  for (const isPaused of [false, true]) {
    changeReading({ isStreaming: true, replay: isPaused ? "paused" : "idle" });
    assert.equal(JSON.stringify(await spec.monitor(context())).includes('"degraded"'), isPaused);
  }
});

test("a clean stop of the primary records the end of its WAL", async () => {
  const { answers, context, promote, stored } = instance();
  await promote();
  const stdout = `Database cluster state: shut down\nLatest checkpoint location: 0/400\nLatest checkpoint's TimeLineID: 2\n`;
  answers.set("pg_controldata", { stdout });
  await spec.stop(context());
  // The floor lies just after the start of the last checkpoint, at 0x400.
  assert.deepEqual([stored().isClosed, stored().floor], [true, 0x401]);
});

test("a shutdown ends before the stop times out, and after killAfter the node decides whether it is saving", async () => {
  const { world, stops, context, promote } = instance();
  await promote();
  const ctx = context();
  const [beganMs, exit] = [world.nowMs(), deferred()];
  const stop = async (options: DaemonStop = {}) => {
    stops.push(options);
    if (options.graceMs === undefined) exit.resolve(ctx.daemon.stop());
    await exit.promise;
  };
  await spec.stop({ ...ctx, daemon: { ...ctx.daemon, stop } });
  assert.deepEqual(
    [stops.slice(0, 2).map(({ graceMs }) => graceMs), world.nowMs() - beganMs],
    [[48_000, undefined], 25_000],
  );
});

test("a primary that refuses or keeps the agent waiting is degraded; a frozen or crashed one fails, and is killed soon", async () => {
  // `psql` and `ping` are the exit codes of psql and pg_isready (1: rejects connections, 2: no response).
  // `isScheduled`: the server's process still gets CPU time. Returns the state (undefined if failed), whether it is
  // degraded, and whether the stop has a short grace period.
  const outcome = async (psql: number, ping: number, isScheduled: boolean) => {
    const { world, answers, stops, context, monitor, promote } = instance();
    await promote();
    const status = `/proc/${(await context().daemon.adopt()).identity?.pid}/status`;
    world.files.set("/run/postgresql/.s.PGSQL.5432", "").set(status, "voluntary_ctxt_switches: 1");
    answers.set("'isPrimary'", { code: psql, stderr: "in any language" }).set("pg_isready", () => {
      if (isScheduled) world.files.set(status, "voluntary_ctxt_switches: 2");
      return { code: ping };
    });
    const { state, degraded } = await monitor();
    await spec.stop(context());
    return [state, degraded !== undefined, stops[0]?.graceMs === 3_000];
  };
  const [busy, failed] = [
    ["promoted", true, false],
    [undefined, false, true],
  ];
  assert.deepEqual(await outcome(2, 0, true), busy, "login refused");
  assert.deepEqual(await outcome(1, 0, true), busy, "query timed out");
  assert.deepEqual(await outcome(2, 2, true), busy, "login timed out");
  assert.deepEqual(await outcome(2, 2, false), failed, "frozen");
  assert.deepEqual(await outcome(2, 1, true), failed, "recovering from a crash");
});

test("a primary that completes no login for two minutes fails", async (t) => {
  t.mock.timers.enable({ apis: ["Date"] });
  const { world, answers, context, monitor, promote } = instance();
  await promote();
  const status = `/proc/${(await context().daemon.adopt()).identity?.pid}/status`;
  world.files.set("/run/postgresql/.s.PGSQL.5432", "");
  answers.set("'isPrimary'", { code: 2 }).set("pg_isready", () => {
    world.files.set(status, `voluntary_ctxt_switches: ${world.commands.length}`);
    return { code: 2 };
  });
  const states = [];
  for (const afterMs of [0, 119_000, 2_000]) {
    t.mock.timers.tick(afterMs);
    states.push((await monitor()).state);
  }
  assert.deepEqual(states, ["promoted", "promoted", undefined]);
});

test("a standby that refuses the agent is degraded, and is not promoted", async () => {
  const { world, answers, context, monitor } = instance();
  await spec.start(context());
  await monitor();
  answers.set("'isPrimary'", { code: 2 });
  assert.deepEqual(
    [(await monitor()).detail, world.promotionScores.slice(-2)],
    // The promotion score falls from 100 to "never".
    ["refuses the agent", [100, -1_000_000]],
  );
});

test("a switchover is refused if the target would lack a standby or a logical slot", async () => {
  const { answers, context, addPeer, promote, changeReading } = instance();
  await promote();
  const veto = () => spec.promotion?.veto?.(context(), { target: "node2", isPreview: true });
  const links = ["node2", "node3"].map((node) => ({ node, offset: 500, isAcknowledging: true }));
  for (const { node } of links) addPeer(node, "running");
  changeReading({ links, standbyNames: "ANY 2 (*)" });
  assert.equal(await veto(), undefined);

  answers.set("IDENTIFY_SYSTEM", { code: 2, stderr: "wrong password" });
  assert.match((await veto()) ?? "", /wrong password/);
  answers.clear();
  addPeer("node3", "running", { refusedBy: ["node2"] });
  assert.notEqual(await veto(), undefined);

  changeReading({ standbyNames: "ANY 1 (*)", failoverSlots: [{ name: "orders", isSynced: false }] });
  for (const slots of [[], ["orders"]]) {
    answers.set("'oldest'", { stdout: JSON.stringify({ oldest: "0".repeat(16), slots }) });
    assert.equal((await veto()) === undefined, slots.length > 0);
  }
});

test("a standby that could not log in to another node is degraded, and publishes that", async () => {
  const { world, answers, context, monitor, addPeer, changeReading } = instance();
  addPeer("node2", "promoted");
  await spec.start(context());
  changeReading({ isStreaming: true });
  answers.set("IDENTIFY_SYSTEM", { code: 2, stderr: "wrong password" });
  assert.match((await monitor()).degraded ?? "", /wrong password/);
  assert.deepEqual(JSON.parse(world.attributes.get("replication-resource1") ?? "").refusedBy, ["node2"]);
});

test("before a demotion, a silent standby is disconnected, unless it is the only one", async () => {
  const { context, addPeer, promote, ran, changeReading } = instance();
  await promote();
  const notify = async (offsets: Readonly<Record<string, number>>) => {
    const links = Object.entries(offsets).map(([node, offset]) => ({ node, offset, isAcknowledging: true }));
    changeReading({ links });
    const demoting = [{ instance: "resource1", node: "node1" }];
    await spec.notify?.(context(), exampleNotification("pre", "demote", { demoting }));
    return ran("application_name IN").flatMap((line) => line.match(/node\d/g) ?? []);
  };
  for (const node of ["node2", "node3"]) addPeer(node, "running");
  assert.deepEqual(await notify({ node3: 400 }), []);
  assert.deepEqual(await notify({ node2: 500, node3: 400 }), ["node3"]);
});

test("a switchover begins with a checkpoint, but not in a preview or on a full disk", async () => {
  const { world, context, promote, ran } = instance();
  await promote();
  for (const isPreview of [true, false]) await spec.promotion?.veto?.(context(), { target: "node2", isPreview });
  assert.equal(ran("CHECKPOINT").length, 1);
  world.server.freeBytes = () => 0;
  await spec.promotion?.veto?.(context(), { target: "node2", isPreview: false });
  assert.equal(ran("CHECKPOINT").length, 1);
});

test("postmaster.pid: a server that the cluster has not started is a failure, and a reused pid is not", async () => {
  const { world, context, ran } = instance();
  world.files.set("/data/postmaster.pid", "4711\n/data\n").set("/proc/4711/status", "Name:\tpostgres\n");
  world.server.inodes.set("/data", "1").set("/proc/4711/cwd", "1");
  assert.match(JSON.stringify(await spec.monitor(context())), /^{"failed"/);
  world.files.set("/data/postmaster.pid", "-4711\n/data\n");
  assert.equal(await spec.monitor(context()), "stopped");
  world.files.set("/data/postmaster.pid", "4711\n/data\n");

  world.server.inodes.set("/proc/4711/cwd", "2");
  assert.equal(await spec.monitor(context()), "stopped");
  await spec.start(context());
  assert.deepEqual([ran("pg_ctl "), world.files.has("/data/postmaster.pid")], [[], true]);
});

test("a start whose query fails because the server is exiting is judged by that exit", async () => {
  const { world, answers, context } = instance();
  const ctx = context();
  answers.set("json_build_object", { code: 2 });
  const adopt = async () =>
    world.commands.some((line) => line.includes("json_build_object"))
      ? { leftBehind: [], ended: "postgres gave up" }
      : await ctx.daemon.adopt();
  await assert.rejects(spec.start({ ...ctx, daemon: { ...ctx.daemon, adopt } }), { message: "postgres gave up." });
});

for (const job of ["resting", "waiting"]) {
  test(`an instance that is never promoted fails instead of ${job}, also if an earlier release has begun that`, async () => {
    const { world, context } = instance({ primary: "node1", isClosed: true });
    world.server.control["Database cluster state"] = "shut down";
    if (job === "waiting") world.files.clear();
    const never = { isNeverPromoted: true } as const;
    const failure = { code: "generic", message: /systole resource promotable resource1/ };
    await assert.rejects(async () => spec.start(context(never)), failure);
    assert.equal(world.daemon(), undefined);

    await spec.start(context());
    assert.equal(world.daemon()?.program, "sleep");
    for (const intervalMs of [0, 10_000])
      await assert.rejects(async () => spec.monitor(context(never, intervalMs)), failure);
  });
}

test("a standby that is never promoted still runs", async () => {
  const { world, context } = instance();
  world.server.control["Database cluster state"] = "shut down in recovery";
  await spec.start(context({ isNeverPromoted: true }));
  assert.equal(world.daemon()?.program, "/bin/postgres");
});
