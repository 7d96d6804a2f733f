// A standby that lacks a program says so, and is ready after the repair. Nothing else in the cluster changes for it.
// Data that a standby would lack is reported too.

import assert from "node:assert/strict";
import { mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { checkup } from "../../runtime/client/diagnostics/doctor.ts";
import { whatIf } from "../../runtime/client/diagnostics/what-if.ts";
import { stopNode } from "../../runtime/client/nodes/stop.ts";
import { createSession } from "../../runtime/client/session.ts";
import { preflightOf } from "../../runtime/model/records/preflight.ts";
import { momentNow } from "../../runtime/os/time-zone.ts";
import { eventually } from "../eventually.ts";
import { Cluster } from "../lab/cluster.ts";
import { runCommand } from "./in-process.ts";

test("standbys report a missing program, and its repair", async (t) => {
  const directory = mkdtempSync(join(tmpdir(), "systole-preflight-"));
  t.after(() => rmSync(directory, { recursive: true }));
  const program = join(directory, "server");
  symlinkSync("/bin/sleep", program);

  const cluster = await Cluster.create(t);
  const [one] = cluster.nodes;
  assert.ok(one);
  for (const node of cluster.nodes) cluster.start(node);
  await cluster.together(...cluster.nodes);
  const run = async (...args: readonly string[]) => assert.equal((await runCommand(cluster, one, ...args)).code, 0);
  await run("property", "set", "stonith-enabled", "false");
  await run(
    "resource",
    "create",
    "app",
    "process",
    "--param",
    `program=${program}`,
    "--param",
    "arguments=1000",
    "--on",
    "n1,n2",
  );

  const client = cluster.client(one);
  /** Runs the checks. Returns the state of `app` on n1, n2 and n3, and the nodes that are reported as not ready. */
  const checked = async () => {
    const { readiness } = await checkup(client);
    const unready = readiness?.faults.filter(({ code }) => code === "preflight").map(({ node }) => node);
    const { element: cib } = await client.call("cib-query", {});
    return { states: ["n1", "n2", "n3"].map((node) => preflightOf(cib, "app", node, momentNow()).state), unready, cib };
  };

  // n3 may not run `app`, so its state stays unknown.
  const first = await checked();
  assert.deepEqual(first.states, ["ready", "ready", "unknown"]);
  const since = cluster.watch.events.length;

  rmSync(program);
  const broken = await checked();
  assert.deepEqual([broken.states, broken.unready], [["ready", "not-ready", "unknown"], ["n2"]]);

  symlinkSync("/bin/sleep", program);
  const last = await checked();
  assert.deepEqual([last.states, last.unready], [first.states, []]);
  assert.doesNotMatch(JSON.stringify(last.cib), /fail-count/);
  assert.deepEqual(
    cluster.watch.events.slice(since).filter(({ code }) => /^(transition|start|stop)/.test(code)),
    [],
  );

  // The last results are "ready", so only a new check finds this.
  rmSync(program);
  const planned = await runCommand(cluster, one, "standby", "n1", "--plan", "--json");
  assert.ok(
    JSON.parse(planned.out).problems.some(({ code }) => code === "preflight"),
    planned.out,
  );

  const dangers: string[] = [];
  await stopNode(createSession(client, "tester"), { onDanger: (lines) => void dangers.push(...lines) });
  assert.ok(
    dangers.some((line) => line.includes(program)),
    dangers.join(),
  );
});

/** An agent with data on the root file system, which all test nodes share. On n1 it also has a path in /dev/shm. */
const SHOP = `import { defineResourceAgent, Type } from "systole/sdk";
export default defineResourceAgent({
  name: "shop", summary: "Has data", parameters: Type.Object({}),
  monitor: async ({ state }) => ((await state.get("on")) ? "running" : "stopped"),
  start: ({ state }) => state.set("on", "1"),
  stop: ({ state }) => state.remove("on"),
  preflight: async () => "ready",
  paths: ({ node }) => ({ data: ["/shop"], replicated: node === "n1" ? ["/dev/shm/shop"] : [] }),
});`;

test("local data is reported until it is declared", async (t) => {
  const cluster = await Cluster.create(t);
  const [first] = cluster.nodes;
  assert.ok(first);
  for (const node of cluster.nodes) cluster.start(node);
  await cluster.together(...cluster.nodes);
  const run = async (line: string) => {
    const { code, out, err } = await runCommand(cluster, first, ...line.split(" "));
    assert.equal(code, 0, err);
    return out + err;
  };
  writeFileSync(join(cluster.directory, "shop.ts"), SHOP);
  await run("property set stonith-enabled false");
  await run(`plugin add ${cluster.directory}/shop.ts --yes`);

  const remedy = "resource update shop --meta local-paths=/dev/shm/shop";
  const warns = (line: string) => eventually(async () => (await run(line)).includes(remedy), line);
  await warns("resource create shop shop --on n1,n2 --plan");
  assert.doesNotMatch(await run("resource create shop shop --on n1 --plan"), /local-paths/);
  await run("resource create shop shop --on n1,n2 --wait");

  const client = cluster.client(first);
  const assessed = (expected: string) =>
    eventually(async () => {
      const commands = (await checkup(client)).readiness?.faults.map(({ command }) => command);
      return `${(await whatIf(client, { node: "n1" })).verdict}: ${commands}` === expected;
    }, expected);
  await assessed(`fails: systole ${remedy}`);
  const refusal = await runCommand(cluster, first, "resource", "move", "shop", "n2", "--plan");
  assert.deepEqual([refusal.code !== 0, refusal.err.includes(remedy)], [true, true]);

  await run(remedy);
  await assessed("survives: ");
});
