// Elections among scripted PostgreSQL servers, with the real scheduler and controller, in virtual time.

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { defineResourceAgent, type Run, Type } from "systole/sdk";
import type { FakeWorld } from "systole/sdk/testing";
import { testCluster } from "systole/testing";
import { lsnOf } from "../../../plugins/agents/postgresql/wal.ts";
import agent from "../../../plugins/agents/postgresql.ts";
import type { Condition } from "../../../plugins/agents/shared/replication/peers.ts";
import { postgresWorld } from "../postgresql-fake.ts";
import { useClock } from "../redis-nodes.ts";

const STEP_MS = 500;
const PARAMETERS = { dataDirectory: "/data", binaries: "/bin", socket: "/run/postgresql", siteDefaults: false };

const application = defineResourceAgent({
  name: "application",
  summary: "A client of the database",
  parameters: Type.Object({}),
  permissions: { daemon: ["application"] },
  monitor: async ({ daemon }) => ((await daemon.adopt()).identity === undefined ? "stopped" : "running"),
  start: async ({ daemon }) => void (await daemon.start("application")),
  stop: ({ daemon }) => daemon.stop(),
});

/** The fake machine of one server. `beforeProgram` runs before each command of the agent. */
function scriptedCopy(beforeProgram: () => void) {
  const fake = postgresWorld();
  const script: { condition: Condition } = { condition: "sound" };
  // By an option that identifies the command: the listening sockets, and the damaged files that a scan finds.
  const outputs = () =>
    Object.entries({
      "-Hltnp": "LISTEN 0 200 127.0.0.1:5432 0.0.0.0:*\n",
      "-regextype": script.condition === "damaged" ? "/data/base/1/2\n" : "",
    });

  const context: FakeWorld["context"] = (params, options) => {
    const ctx = fake.context(params, options);
    const run: Run = async (program, args = [], runOptions = {}) => {
      beforeProgram();
      const [, stdout] = outputs().find(([option]) => args.includes(option)) ?? [];
      return stdout === undefined ? await ctx.run(program, args, runOptions) : { code: 0, stdout, stderr: "" };
    };
    return { ...ctx, run };
  };
  return Object.assign(script, fake, { context, offset: 500, isStalled: false });
}
type Copy = ReturnType<typeof scriptedCopy>;

/** Each standby gets all WAL of the server that the agent has pointed it at. */
function replicate(copies: ReadonlyMap<string, Copy>): void {
  for (const { server } of copies.values()) server.reading.links = [];

  for (const [node, copy] of copies) {
    const settings = copy.files.get("/data/postgresql.auto.conf") ?? "";
    const source = copies.get(/host=(\w+)/.exec(settings)?.[1] ?? "");
    const isStandby = copy.files.has("/data/standby.signal");
    const isStreaming = isStandby && source !== undefined && source.condition !== "unreachable";
    if (isStreaming && !copy.isStalled) copy.offset = Math.max(copy.offset, source.offset);

    const { offset } = copy;
    const standbyNames = /ANY 1.*\)/.exec(settings)?.[0] ?? "";
    if (isStreaming) source.server.reading.links?.push({ node, offset, isAcknowledging: true });
    const listenAddresses = copy.condition === "unreachable" ? "localhost" : "*";
    Object.assign(copy.server.reading, { offset, applied: offset, isStreaming, standbyNames, listenAddresses });
    if (isStreaming) copy.server.timeline = source.server.timeline;
  }
}

/** n1 is the primary. The conditions are those of n2, which would win a tie, and of n3. */
async function replicating(t: TestContext, conditions: readonly Condition[], parameters = {}) {
  const advanceClock = useClock(t);
  const copies = new Map<string, Copy>();
  const world = () => {
    const copy: Copy = scriptedCopy(() => {
      // The fake machine is not told its node, so read the name from the settings that the agent has written.
      const [, standby] = /application_name=(\w+)/.exec(copy.files.get("/data/postgresql.auto.conf") ?? "") ?? [];
      if (standby !== undefined || copy.server.timeline > 1) copies.set(standby ?? "n1", copy);
      copy.condition = conditions[["n2", "n3"].indexOf(standby ?? "")] ?? "sound";
      replicate(copies);
    });
    return copy;
  };
  const db = { agent, world, promotable: true, prefers: "n1", parameters: { ...PARAMETERS, ...parameters } };
  const resources = { db, app: { agent: application, with: "db" } };
  const cluster = await testCluster({ nodes: 1 + conditions.length, resources });
  const copyOn = (node: string) => copies.get(node) ?? assert.fail(node);

  const primaries = ["n1"];
  const run = async (seconds: number, eachStep?: () => void) => {
    for (let ms = 0; ms < 1_000 * seconds; ms += STEP_MS) {
      eachStep?.();
      for (const node of cluster.nodes) if (!cluster.isOn(node)) copies.delete(node);
      advanceClock(STEP_MS / 1_000);
      await cluster.advance(STEP_MS);

      const { primary } = JSON.parse(cluster.record("db") ?? "");
      if (primary !== primaries.at(-1)) primaries.push(primary);
    }
  };
  return { cluster, copyOn, run, primaries };
}

/**
 * The title, the condition and the offset of n2, the expected successor, and parameters. n3 is sound, at offset 500.
 */
const FAILOVERS = [
  ["a sound replica fetches the last writes from a damaged one", "damaged", 900, "n3", {}],
  ["it also does with synchronous replication", "damaged", 900, "n3", { synchronous: "on" }],
  ["a reachable replica goes before one on loopback", "unreachable", 500, "n3", {}],
  ["a replica on loopback wins if it alone has the last writes", "unreachable", 900, "n2", {}],
] as const;

for (const [name, condition, offset, successor, parameters] of FAILOVERS)
  test(name, async (t) => {
    const { cluster, copyOn, run, primaries } = await replicating(t, [condition, "sound"], parameters);
    copyOn("n2").offset = offset;
    cluster.kill("n1");
    await run(15);
    assert.deepEqual([primaries, copyOn(successor).offset], [["n1", successor], offset], cluster.log.join("\n"));
  });

test("a damaged replica is promoted after a wait if the sound one cannot catch up", async (t) => {
  const { cluster, copyOn, run, primaries } = await replicating(t, ["damaged", "sound"]);
  copyOn("n2").offset = 900;
  copyOn("n3").isStalled = true;
  cluster.kill("n1");

  await run(25);
  assert.deepEqual(primaries, ["n1", "n2"], cluster.log.join("\n"));
});

/**
 * The application beside the primary keeps crashing. Each row has the title, the condition of n2, whether n2 has
 * stopped receiving, and the expected sequence of primaries.
 */
const CRASH_LOOPS = [
  ["moves to a sound replica", "sound", false, ["n1", "n2"]],
  ["does not move to a damaged replica", "damaged", false, ["n1"]],
  ["does not move to a replica on loopback", "unreachable", false, ["n1"]],
  ["returns if the replica lacks its last writes", "sound", true, ["n1"]],
] as const;

for (const [name, condition, isStalled, expected] of CRASH_LOOPS)
  test(`beside a crash loop, the primary ${name}`, async (t) => {
    const { cluster, copyOn, run, primaries } = await replicating(t, [condition], { maxLag: 600_000 });
    copyOn("n2").isStalled = isStalled;
    copyOn("n1").offset = 900;
    Object.assign(copyOn("n1").server.control, {
      "Database cluster state": "shut down",
      "Latest checkpoint's TimeLineID": "2",
      "Latest checkpoint location": lsnOf(800),
    });

    await run(90, () => cluster.world("app", "n1").daemon() && cluster.crash("app", "n1"));
    assert.deepEqual([primaries, cluster.where("db")], [expected, expected.at(-1)], cluster.log.join("\n"));
    assert.equal(JSON.parse(cluster.record("db") ?? "").term, condition === "sound" ? 2 : 1, cluster.log.join("\n"));
  });
