// Tests that `systole cluster stop` disarms every watchdog. A node disarms its watchdog only when it has left the
// cluster, and nodes that stop together have nobody to acknowledge that.

import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { Cluster, configuration } from "../lab/cluster.ts";
import { FakeWatchdog, waitForWatchdogs } from "./watchdog-fake.ts";

test("cluster stop disarms every watchdog, also with a long detection timeout", async (t) => {
  const cluster = await Cluster.create(t, { config: { detectionTimeoutMs: 8_000 } });
  for (const node of cluster.nodes) {
    const watchdog = new FakeWatchdog(cluster, node, 15_000);
    t.after(() => watchdog.close());
    cluster.configure(node, watchdog.config);
  }
  const armed = () => cluster.nodes.filter(({ directory }) => existsSync(join(directory, "state/watchdog-armed")));

  await cluster.startAll();
  const first = cluster.node("n1");
  const options = { "stonith-watchdog-timeout": "90s" };
  await cluster.give(first, configuration(cluster, { fencing: "", resources: "", options }));
  await waitForWatchdogs(cluster);
  assert.deepEqual(armed(), cluster.nodes);

  await cluster.sh(first, "systole cluster stop --yes");
  for (const node of cluster.nodes) assert.equal(await cluster.ended(node), 0);
  assert.deepEqual(armed(), []);
});
