// The availability record on real nodes: it is replicated, survives the loss of all of them, and leaves the
// configuration alone.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { isDeepStrictEqual } from "node:util";
import { eventually } from "../eventually.ts";
import { Cluster, type ClusterNode } from "../lab/cluster.ts";
import { runCommand } from "./in-process.ts";

/** A node dates the results of operations by its monotonic clock, which may be a little off the wall clock. */
const TOLERANCE_MS = 1_000;

test("the record on three nodes", async (t) => {
  const cluster = await Cluster.create(t, { losesNodes: true });
  const [one, two, three] = cluster.nodes;
  assert.ok(one && two && three);
  await cluster.startAll();
  const run = async (...words: readonly string[]): Promise<string> => {
    const { code, out, err } = await runCommand(cluster, one, ...words);
    assert.equal(code, 0, `systole ${words.join(" ")}\n${out}${err}`);
    return out;
  };
  const recordOn = (node: ClusterNode) => cluster.client(node).call("availability", { sinceEpochMs: 0 });
  const causes = async (node: ClusterNode) => (await recordOn(node)).incidents.map(({ faults }) => faults[0]?.kind);
  const isUp = async () => (await recordOn(one)).services[0]?.outages.at(-1)?.end === "recovered";
  const setLink = (value: string) => run("attribute", "set", "n2", "link", value, "--transient");
  // The coordinator removes these records of a new service in its own time.
  const configuration = async () =>
    (await run("cib", "query", "--section", "configuration"))
      .split("\n")
      .filter((line) => !/name="systole-(data|never-run)-/.test(line));

  const pidFile = join(cluster.directory, "web.pid");
  await run("property", "set", "stonith-enabled", "false");
  const parameters = ["--param", "program=sh", "--param", `arguments=-c 'echo $$ > ${pidFile}; exec sleep 1000'`];
  await run("resource", "create", "web", "process", ...parameters, "--on", "n2", "--monitor", "1s");
  await run("constraint", "add", "web never-on nodes where link eq 0", "--wait");

  await t.test(
    "a crash and a rule are unplanned, a restart is planned, and none changes the configuration",
    async () => {
      await run("resource", "restart", "web");
      const before = await configuration();

      const crashEpochMs = Date.now();
      process.kill(Number(readFileSync(pidFile, "utf8")), "SIGKILL");
      await eventually(async () => (await causes(one)).length === 1 && (await isUp()), "it has recovered");
      const { lastGoodEpochMs, downEpochMs } = (await recordOn(one)).services[0]?.outages.at(-1) ?? assert.fail();
      assert.ok(lastGoodEpochMs <= crashEpochMs + TOLERANCE_MS && crashEpochMs <= downEpochMs + TOLERANCE_MS);

      await setLink("0");
      await eventually(async () => (await causes(one)).length === 2, "the rule has stopped it");
      await setLink("1");
      await eventually(isUp, "it runs again");

      assert.deepEqual(await causes(one), ["operation-failed", "rule"]);
      const [web] = JSON.parse(await run("availability", "web", "--json")).services;

      // The restart was planned. The crash and the rule were not.
      assert.deepEqual([web.state, web.planned.outages, web.unplanned.outages], ["up", 1, 2]);
      assert.deepEqual(await configuration(), before);
    },
  );

  await t.test("a node that was away catches up, and all remember after a power failure", async () => {
    await cluster.powerOff(three);
    await eventually(async () => (await causes(one)).length === 3, "the loss is on record");
    await cluster.powerOff(one);
    await cluster.powerOff(two);
    await cluster.startAll();
    await cluster.runs(one, "web");

    await eventually(async () => {
      const records = await Promise.all(cluster.nodes.map(recordOn));
      const isSame = records.every((record) => isDeepStrictEqual(record, records[0]));
      return isSame && records[0]?.services[0]?.outages.length === 4 && (await isUp());
    }, "all nodes have the same record, with the last outage");
    assert.deepEqual((await causes(three)).slice(0, 3), ["operation-failed", "rule", "node-lost"]);
  });
});
