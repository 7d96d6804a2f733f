// Tests the restore of a cluster whose service needs an added plugin, from a backup that lacks its code.

import assert from "node:assert/strict";
import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { bundleDirectory } from "../../runtime/plugin-host/bundling.ts";
import { Cluster, configuration } from "../lab/cluster.ts";
import { LAMP, LAMP_AGENT } from "../lab/lamp.ts";
import { eraseMachine } from "../lab/lost-machine.ts";
import { systole } from "../unit/cli/fake-node.ts";

test("a missing plugin is named and fails no stop, and its service starts once it is added", async (t) => {
  const cluster = await Cluster.create(t, { nodes: 1 });
  const [node] = cluster.nodes;
  assert.ok(node);
  const plugin = join(cluster.directory, "lamp.ts");
  const backup = join(cluster.directory, "backup");
  const run = async (...words: string[]) =>
    JSON.parse((await systole([...words, "--json"], { env: { SYSTOLE_SOCKET: node.socketPath } })).out);

  writeFileSync(plugin, LAMP_AGENT);
  await cluster.startAll();
  await run("plugin", "add", plugin, "--yes");
  await cluster.give(node, configuration(cluster, { resources: LAMP, options: { "stonith-enabled": "false" } }));
  await cluster.runs(node, "lamp");
  rmSync(bundleDirectory(join(node.directory, "state")), { recursive: true });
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
