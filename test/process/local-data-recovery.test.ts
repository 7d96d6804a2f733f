// A service stays with its local data, on real nodes: through a crash and a blackout, until a move accepts the loss.

import assert from "node:assert/strict";
import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { eventually } from "../eventually.ts";
import { Cluster } from "../lab/cluster.ts";
import { runCommand } from "./in-process.ts";

/** The nodes share all file systems, so n1 has its data on another one than the rest. */
const SHOP = `import { defineResourceAgent, Type } from "systole/sdk";
export default defineResourceAgent({
  name: "shop", summary: "Has data", parameters: Type.Object({}),
  monitor: async ({ state }) => ((await state.get("on")) ? "running" : "stopped"),
  start: ({ state }) => state.set("on", "1"),
  stop: ({ state }) => state.remove("on"),
  preflight: async () => "ready",
  paths: ({ node }) => ({ data: [node === "n1" ? "/dev/shm/shop" : "/shop"] }),
});`;

/** Three nodes, and a service that is bound to n1. Commands go to n2. */
async function begin(t: TestContext) {
  const cluster = await Cluster.create(t);
  const [n1, n2, n3] = cluster.nodes;
  assert.ok(n1 && n2 && n3);
  await cluster.startAll();
  const attempt = (line: string) => runCommand(cluster, n2, ...line.split(" "));
  const run = async (line: string) => {
    const { code, out, err } = await attempt(line);
    assert.equal(code, 0, out + err);
    return out + err;
  };
  const waits = async () => {
    await eventually(async () => /waits-for-data/.test((await attempt("status --json")).out), "shop waits");
    await eventually(async () => (await cluster.client(n2).call("status", {})).transition === undefined, "idle");
    assert.match((await attempt("status")).out, /shop stays with its data on n1/);
    assert.match((await attempt("resource why shop --json")).out, /"local-data"/);
    assert.deepEqual(
      starts().filter((node) => node !== "n1"),
      [],
    );
  };
  const starts = () => cluster.watch.events.filter(({ code }) => code === "start").map(({ node }) => node);

  writeFileSync(join(cluster.directory, "shop.ts"), SHOP);
  await run("property set stonith-enabled false");
  await run(`plugin add ${cluster.directory}/shop.ts --yes`);
  assert.equal((await runCommand(cluster, n1, "resource", "create", "shop", "shop", "--wait")).code, 0);
  assert.equal(await cluster.runs(n2, "shop"), "n1");
  await eventually(async () => (await attempt("resource move shop n2 --plan")).code !== 0, "a refusal");
  return { cluster, n1, n2, n3, attempt, run, waits };
}

test("a service starts only on the node with its data, until a move accepts the loss", async (t) => {
  const { cluster, n1, n2, n3, attempt, run, waits } = await begin(t);
  assert.match(await run("standby n1 --plan"), /shop stays with its data on n1/);

  await cluster.powerOff(n1);
  await waits();

  for (const node of [n2, n3]) await cluster.powerOff(node);
  for (const node of [n2, n3]) cluster.start(node);
  await cluster.together(n2, n3);
  await waits();

  cluster.start(n1);
  await cluster.together(n1, n2, n3);
  assert.equal(await cluster.runs(n2, "shop"), "n1");

  await cluster.powerOff(n1);
  await waits();
  assert.match((await attempt("resource move shop n2 --yes")).err, /--accept-loss/);
  await run("resource move shop n2 --accept-loss --yes");
  assert.equal(await cluster.runs(n2, "shop"), "n2");
  await eventually(async () => (await attempt("resource move shop n1 --plan")).code !== 0, "n1 has old data");
});

test("the commands that take a node away, or restore it, name the service whose data it has", async (t) => {
  const { cluster, n1, n2, n3, attempt, run } = await begin(t);
  const file = join(cluster.directory, "backup");
  await run(`backup ${file}`);
  const patched = await cluster.systole(n1, "patch", "--", "true");
  assert.notEqual(patched.code, 0);
  assert.match(patched.out + patched.err, /shop stays with its data on n1.*--accept-loss/s);

  const stopped = await cluster.systole(n1, "stop");
  assert.match(stopped.out + stopped.err, /shop waits for n1/);
  await cluster.together(n2, n3);
  assert.match(await run("member remove n1"), /shop stays with its data on n1.*--accept-loss/s);

  await eventually(async () => /the machine that was n1/.test((await attempt("status")).out), "shop still waits");
  await run("resource move shop n2 --accept-loss --yes");
  assert.equal(await cluster.runs(n2, "shop"), "n2");

  await cluster.powerOff(n3);
  rmSync(join(n3.directory, "state"), { recursive: true });
  const restored = await cluster.systole(undefined, "restore", file, n3.configPath, "--json");
  assert.deepEqual(
    JSON.parse(restored.out)
      .missing.filter(({ kind }) => kind === "data")
      .map(({ name }) => name),
    ["/dev/shm/shop"],
  );
});

test("a new service with local data starts on the node where it is created", async (t) => {
  const { cluster, n1, n2, n3, run } = await begin(t);
  await run("resource create second shop --wait");
  await runCommand(cluster, n1, "resource", "create", "third", "shop", "--wait");
  assert.deepEqual([await cluster.runs(n3, "second"), await cluster.runs(n3, "third")], [n2.name, n1.name]);
});
