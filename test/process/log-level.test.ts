// Tests the settings that change while a node runs: the log level, and the metrics endpoint.

import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { test } from "node:test";
import type { ApiResult } from "../../runtime/protocol/control/schema.ts";
import { eventually } from "../eventually.ts";
import { Cluster } from "../lab/cluster.ts";

test("the log level and the metrics change without a restart", async (t) => {
  const cluster = await Cluster.create(t);
  const [n1, n2, n3] = [cluster.node("n1"), cluster.node("n2"), cluster.node("n3")];
  await cluster.startAll();
  const exitCode = async (...words: readonly string[]) => (await cluster.systole(n1, "log-level", ...words)).code;
  const levels = async () => {
    const { nodes }: ApiResult<"log-level"> = JSON.parse(await cluster.sh(n1, "systole log-level get --json"));
    return nodes.map(({ state, levels }) => levels?.level ?? state).join(" ");
  };
  const logged = (code: string) => cluster.log(n2, 10_000).split(code).length - 1;

  await t.test("a level applies to one member or all, until it is reset or expires", async () => {
    await exitCode("set", "error", "--node", "n2");
    assert.equal(await levels(), "info error info");
    await exitCode("set", "debug");
    assert.equal(await levels(), "debug debug debug");
    await exitCode("reset");
    assert.equal(await levels(), "info info info");
    await eventually(() => logged("log-level") === 2, "n2 has logged the changes, except that to error");

    assert.equal(await exitCode("set", "warn", "--lifetime", "1s"), 0);
    await eventually(async () => (await levels()) === "info info info", "the level expires");
  });

  await t.test("a reload applies the file, unless that is invalid", async () => {
    const metrics = { address: "127.30.0.1", port: cluster.port };
    cluster.configure(n2, { metrics, log: { level: "warn" } });
    cluster.signal(n2, "SIGHUP");
    const isServed = () =>
      fetch(`http://${metrics.address}:${metrics.port}/metrics`).then(
        ({ ok }) => ok,
        () => false,
      );
    await eventually(isServed, "the metrics are served");

    writeFileSync(n2.configPath, "{");
    cluster.signal(n2, "SIGHUP");
    await eventually(() => logged("config-invalid") === 1, "the invalid file is logged");
    assert.deepEqual([await levels(), await isServed()], ["info warn info", true]);
  });

  await t.test("an offline member is a failure only if it is named", async () => {
    await cluster.sh(n3, "systole stop");
    await cluster.together(n1, n2);
    assert.equal(await exitCode("set", "debug"), 0);
    assert.equal(await levels(), "debug debug absent");
    assert.notEqual(await exitCode("set", "debug", "--node", "n3"), 0);
    assert.notEqual(await exitCode("set", "debug", "--node", "n4"), 0);
  });
});
