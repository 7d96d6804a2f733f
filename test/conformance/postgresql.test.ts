// The steps of the PostgreSQL agent that keep data safe, and whose absence a healthy cluster would not show.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { DaemonStop, RunOptions, RunResult } from "systole/sdk";
import { exampleNotification } from "systole/sdk/testing";
import agent from "../../plugins/agents/postgresql.ts";
import type { Parameters } from "../../plugins/agents/shared/postgresql/parameters.ts";
import type { ReplicationRecord } from "../../plugins/agents/shared/replication/record.ts";
import { postgresWorld } from "./postgresql-fake.ts";

const { spec } = agent;
const PARAMS: Parameters = {
  dataDirectory: "/data",
  binaries: "/bin",
  port: 5432,
  socket: "/run/postgresql",
  addresses: [],
  user: "postgres",
  synchronous: "on",
  killAfter: 30_000,
  maxLag: 20_000,
  maxLagBytes: 1_000,
};
const RECORD: ReplicationRecord = {
  term: 1,
  primary: "node2",
  database: "7",
  history: "00000001",
  floor: 0,
  isClosed: false,
  inSync: ["node1"],
  acks: 0,
  followers: [],
  joins: 0,
};
/** A primary whose timeline began at offset 400, in its second segment. */
const UPSTREAM = { database: "7", history: "00000002", forks: "1\t0/190", oldest: "0".repeat(16), segmentBytes: 256 };

/** node1. `answers` override the scripted server's, keyed by a substring of the command. */
function instance(record: Partial<ReplicationRecord> = {}, params: Partial<Parameters> = {}) {
  const world = postgresWorld();
  world.record.value = JSON.stringify({ ...RECORD, ...record });
  const answers = new Map<string, Partial<RunResult>>();
  const stops: DaemonStop[] = [];
  const context = () => {
    const ctx = world.context({ ...PARAMS, ...params }, { intervalMs: 10_000 });
    const run = async (program: string, args: readonly string[] = [], options: RunOptions = {}) => {
      const line = [program, ...args].join(" ");
      const [, answer] = [...answers].find(([text]) => line.includes(text)) ?? [];
      if (answer === undefined) return await ctx.run(program, args, options);
      world.commands.push(line);
      return { code: 0, stdout: "", stderr: "", ...answer };
    };
    const stop = async (options: DaemonStop = {}) => {
      if (world.daemon() !== undefined) stops.push(options);
      await ctx.daemon.stop(options);
    };
    return { ...ctx, run, daemon: { ...ctx.daemon, stop } };
  };
  const addPeer = (node: string, role: "promoted" | "running"): void => {
    const notice = JSON.stringify({ role: role === "promoted" ? "primary" : "replica" });
    world.others.set(node, new Map([["replication-resource1", notice]]));
    world.instances.push({ instance: "resource1", node, role });
  };
  const promote = async (): Promise<void> => {
    await spec.start(context());
    await spec.promotion?.promote(context());
  };
  const ran = (text: string) => world.commands.filter((line) => line.includes(text));
  const stored = (): ReplicationRecord => JSON.parse(world.record.value ?? "");
  const changeReading = async (changes: object): Promise<void> => {
    const { stdout } = await world.context(PARAMS).run("/bin/psql", ["'isPrimary'"]);
    answers.set("'isPrimary'", { stdout: JSON.stringify({ ...JSON.parse(stdout), ...changes }) });
  };
  return { world, answers, stops, context, addPeer, promote, ran, stored, changeReading };
}

test("a standby does not start until the record has it as a follower", async () => {
  const { world, context, addPeer, stored } = instance();
  addPeer("node2", "promoted");
  world.record.fault = "no-quorum";
  await spec.start(context());
  assert.equal(world.daemon()?.program, "sleep");
  world.record.fault = undefined;
  await spec.monitor(context());
  assert.deepEqual([world.daemon()?.program, stored().followers], ["/bin/postgres", ["node1"]]);
});

test("nothing is copied from a primary that the record does not name", async () => {
  const { world, context, addPeer, ran } = instance();
  world.files.delete("/data/PG_VERSION");
  addPeer("node3", "promoted");
  await spec.start(context());
  assert.deepEqual([world.daemon()?.program, ran("node3")], ["sleep", []]);
});

test("a promotion skips the timeline of a lost primary, and its commits wait from the start", async () => {
  const { world, promote, ran } = instance({ history: "00000002", parent: { history: "00000001", offset: 500 } });
  await promote();
  assert.deepEqual(ran("touch /data/pg_wal"), ["touch /data/pg_wal/00000002.history"]);
  assert.match(world.files.get("/data/postgresql.auto.conf") ?? "", /^synchronous_standby_names = 'ANY 1 /m);
});

test("a new primary keeps WAL for the old one, until that would fill its disk", async () => {
  const { answers, context, promote, ran, changeReading } = instance();
  await promote();
  assert.match(ran("pg_create_physical_replication_slot").join(), /ARRAY\['systole_node2'\]/);
  answers.set("df ", { stdout: "Avail\n50000000\n" });
  for (const heldBytes of [50_000_000, 50_000_001]) {
    await changeReading({ heldBytes });
    await spec.monitor(context());
  }
  assert.equal(ran("restart_lsn > 50000000").length, 1);
});

test("a standby is rewound only if the primary still has the WAL from the fork on", async () => {
  const jobWith = async (oldest: string) => {
    const { world, answers, context, addPeer } = instance({ inSync: [] });
    answers.set("'forks'", { stdout: JSON.stringify({ ...UPSTREAM, oldest }) }).set("rm -f", {});
    addPeer("node2", "promoted");
    await spec.start(context());
    await spec.monitor(context());
    return world.daemon()?.program;
  };
  assert.deepEqual([await jobWith("0000000000000001"), await jobWith("0000000000000002")], ["/bin/pg_rewind", "sleep"]);
});

test("a standby whose settings are lower than the primary's is started with those, and copied only if that fails", async () => {
  const { world, answers, context, addPeer } = instance();
  answers.set("pg_controldata", { stdout: "Database system identifier: 7\nmax_locks_per_xact setting: 128\n" });
  answers.set("postgres -C", { stdout: "64\n" }).set("realpath", {}).set("test -e", { code: 1 });
  addPeer("node2", "promoted");
  await spec.start(context());
  const afterFailure = async () => {
    world.endDaemon("shutting down due to startup process failure");
    await spec.monitor(context());
    return world.daemon()?.args.at(-1);
  };
  assert.deepEqual([await afterFailure(), await afterFailure()], ["--max_locks_per_transaction=128", "infinity"]);
});

test("a standby with half a record of the old timeline makes the primary switch its WAL segment", async () => {
  const { answers, context, addPeer, ran, changeReading } = instance({ history: "00000002", inSync: [] });
  answers.set("'forks'", { stdout: JSON.stringify(UPSTREAM) });
  addPeer("node2", "promoted");
  await spec.start(context());
  await changeReading({ applied: 400, offset: 512 });
  await spec.monitor(context());
  assert.match(ran("pg_switch_wal").join(), /host=node2 .* < 512$/);
});

test("a primary whose node is offline is not mistaken for one of 5ee2072", async () => {
  const { world, context, addPeer, stored, changeReading } = instance({ inSync: [] });
  addPeer("node2", "promoted");
  await spec.start(context());
  await changeReading({ isStreaming: true });
  const settings = world.files.get("/data/postgresql.auto.conf");
  world.others.set("node2", new Map());
  const nodes = async () => (await context().cluster.nodes()).map((one) => ({ ...one, online: one.name !== "node2" }));
  await spec.monitor({ ...context(), cluster: { ...context().cluster, nodes } });
  assert.deepEqual([world.files.get("/data/postgresql.auto.conf"), stored().inSync], [settings, []]);
});

test("a standby that streams but does not replay is degraded", async () => {
  const { context, addPeer, changeReading } = instance();
  addPeer("node2", "promoted");
  await spec.start(context());
  for (const isPaused of [false, true]) {
    await changeReading({ isStreaming: true, isPaused });
    assert.equal(JSON.stringify(await spec.monitor(context())).includes('"degraded"'), isPaused);
  }
});

test("a clean stop of the primary records the end of its WAL", async () => {
  const { answers, context, promote, stored } = instance();
  await promote();
  const stdout = `Database cluster state: shut down\nLatest checkpoint location: 0/400\nLatest checkpoint's TimeLineID: 2\n`;
  answers.set("pg_controldata", { stdout });
  await spec.stop(context());
  assert.deepEqual([stored().isClosed, stored().floor], [true, 0x401]);
});

test("a server is killed before the stop times out, and soon if it recovers from a crash", async () => {
  const slow = instance({}, { killAfter: 600_000 });
  await slow.promote();
  await spec.stop(slow.context());
  assert.ok((slow.stops[0]?.graceMs ?? Number.POSITIVE_INFINITY) < slow.context().remainingMs());

  const { answers, stops, context, promote } = instance();
  await promote();
  answers.set("'isPrimary'", { code: 2, stderr: "FATAL:  the database system is in recovery mode" });
  await assert.rejects(async () => await spec.monitor(context()));
  await spec.stop(context());
  assert.equal(stops[0]?.graceMs, 3_000);
});

test("before a demotion, a silent standby is disconnected, unless it is the only one", async () => {
  const { context, addPeer, promote, ran, changeReading } = instance();
  await promote();
  const notify = async (offsets: Readonly<Record<string, number>>) => {
    const links = Object.entries(offsets).map(([node, offset]) => ({ node, offset, isAcknowledging: true }));
    await changeReading({ links });
    const demoting = [{ instance: "resource1", node: "node1" }];
    await spec.notify?.(context(), exampleNotification("pre", "demote", { demoting }));
    return ran("pg_terminate_backend").map((line) => line.match(/node\d/g));
  };
  for (const node of ["node2", "node3"]) addPeer(node, "running");
  assert.deepEqual(await notify({ node3: 400 }), []);
  assert.deepEqual(await notify({ node2: 500, node3: 400 }), [["node3"]]);
});

test("a switchover begins with a checkpoint, but not in a preview or on a full disk", async () => {
  const { answers, context, promote, ran } = instance();
  await promote();
  for (const isPreview of [true, false]) await spec.promotion?.veto?.(context(), { target: "node2", isPreview });
  assert.equal(ran("CHECKPOINT").length, 1);
  answers.set("df ", { stdout: "Avail\n0\n" });
  await spec.promotion?.veto?.(context(), { target: "node2", isPreview: false });
  assert.equal(ran("CHECKPOINT").length, 1);
});

test("postmaster.pid: a server that the cluster has not started is a failure, and a reused pid is not", async () => {
  const { world, answers, context, ran } = instance();
  world.files.set("/data/postmaster.pid", "4711\n/data\n");
  answers.set("/proc/4711/cwd", { stdout: "8:1\n8:1\n" });
  assert.match(JSON.stringify(await spec.monitor(context())), /^{"failed"/);
  world.files.set("/data/postmaster.pid", "-4711\n/data\n");
  assert.equal(await spec.monitor(context()), "stopped");
  world.files.set("/data/postmaster.pid", "4711\n/data\n");

  answers.set("/proc/4711/cwd", { stdout: "8:2\n8:1\n" }).set("rm -f", {});
  assert.equal(await spec.monitor(context()), "stopped");
  await spec.start(context());
  assert.deepEqual([ran("pg_ctl "), ran("rm -f")], [[], ["rm -f /data/postmaster.pid"]]);
});

test("a start whose query fails because the server is exiting is judged by that exit", async () => {
  const { world, answers, context } = instance();
  const ctx = context();
  answers.set("json_build_object", { code: 2, stderr: "FATAL: the database system is in recovery mode" });
  const adopt = async () =>
    world.commands.some((line) => line.includes("json_build_object"))
      ? { leftBehind: [], ended: "postgres gave up" }
      : await ctx.daemon.adopt();
  await assert.rejects(spec.start({ ...ctx, daemon: { ...ctx.daemon, adopt } }), { message: "postgres gave up." });
});
