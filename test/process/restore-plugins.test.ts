// Tests the restore of a cluster whose service needs an added plugin, on a machine that lacks its code.

import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { Cluster, configuration } from "../lab/cluster.ts";
import { eraseMachine } from "../lab/lost-machine.ts";
import { systole } from "../unit/cli/fake-node.ts";

const AGENT = `import { defineResourceAgent, Type } from "systole/sdk";
export default defineResourceAgent({
  name: "lamp",
  summary: "A lamp",
  parameters: Type.Object({}),
  monitor: async ({ state }) => ((await state.get("on")) === undefined ? "stopped" : "running"),
  start: ({ state }) => state.set("on", "yes"),
  stop: ({ state }) => state.remove("on"),
});`;

const LAMP = `<primitive id="lamp" class="ocf" provider="systole" type="lamp"><operations>
  <op id="lamp-probe" name="monitor" interval="0" timeout="5s"/>
  <op id="lamp-start" name="start" interval="0" timeout="5s"/>
</operations></primitive>`;

test("a missing plugin is named and fails no stop, and its service starts once it is added", async (t) => {
  const cluster = await Cluster.create(t, { nodes: 1 });
  const [node] = cluster.nodes;
  assert.ok(node);
  const plugin = join(cluster.directory, "lamp.ts");
  const backup = join(cluster.directory, "backup");
  const run = async (...words: string[]) =>
    JSON.parse((await systole([...words, "--json"], { env: { SYSTOLE_SOCKET: node.socketPath } })).out);

  writeFileSync(plugin, AGENT);
  await cluster.startAll();
  await run("plugin", "add", plugin, "--yes");
  await cluster.give(node, configuration(cluster, { resources: LAMP, options: { "stonith-enabled": "false" } }));
  await cluster.runs(node, "lamp");
  assert.deepEqual((await run("backup", backup)).omittedPlugins, ["lamp"]);

  await cluster.powerOff(node);
  await cluster.ended(node);
  eraseMachine(node);
  assert.deepEqual((await run("restore", backup, node.configPath)).missingPlugins, ["lamp"]);

  // The probe times out, and a stop follows. Its failure would get the node fenced.
  const since = cluster.watch.events.length;
  await cluster.startAll();
  const failures = () => cluster.status(node)?.failedOperations.map(({ operation }) => operation) ?? [];
  await cluster.event("lamp is stopped", since, ({ code, resource }) => code === "stop-done" && resource === "lamp");
  await cluster.until("the start fails", () => failures().includes("start") || undefined);
  assert.ok(!failures().includes("stop"));

  await run("plugin", "add", plugin, "--yes");
  await run("resource", "cleanup");
  await cluster.runs(node, "lamp");
});
