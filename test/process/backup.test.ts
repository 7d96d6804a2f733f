// Tests restoring a cluster from a backup after the loss of all disks.

import assert from "node:assert/strict";
import { rmSync, statSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { queryCib } from "../../runtime/client/session.ts";
import { neverRun } from "../../runtime/model/records/never-run.ts";
import { Cluster, configuration, dummy } from "../lab/cluster.ts";

test("a cluster restored from a backup has the configuration and its history on all nodes", async (t) => {
  const cluster = await Cluster.create(t);
  const [one, two, three] = cluster.nodes;
  assert.ok(one && two && three);
  for (const node of cluster.nodes) cluster.start(node);
  await cluster.together(one, two, three);
  await cluster.give(one, configuration(cluster, { resources: dummy("app") }));
  await cluster.runs(one, "app");
  const output = await cluster.systole(two, "property", "set", "batch-limit", "7", "--reason", "before the flood");
  assert.equal(output.code, 0, output.err);
  const file = join(cluster.directory, "cluster.backup");
  const written = await cluster.systole(three, "backup", file);
  assert.equal(written.code, 0, written.err);
  assert.match(written.out, /of cluster lab and \d changes of its history/);
  assert.equal(statSync(file).mode & 0o777, 0o600);
  const { changes } = await cluster.client(one).call("cib-history", { limit: 10 });

  // A restore is refused while the node runs (exit code 75), and without --overwrite while it has a store (73).
  const running = await cluster.systole(undefined, "restore", file, one.configPath, "--overwrite");
  assert.equal(running.code, 75, running.err);
  for (const node of cluster.nodes) await cluster.powerOff(node);
  for (const node of cluster.nodes) await cluster.ended(node);
  const kept = await cluster.systole(undefined, "restore", file, one.configPath);
  assert.equal(kept.code, 73);
  assert.match(kept.err, /has configuration 0\.\d+, so nothing was restored/);
  for (const node of cluster.nodes) rmSync(join(node.directory, "state"), { recursive: true });
  for (const node of [one, two]) {
    const restored = await cluster.systole(undefined, "restore", file, node.configPath);
    assert.equal(restored.code, 0, restored.err);
  }
  for (const node of cluster.nodes) cluster.start(node);
  await cluster.together(one, two, three);
  await cluster.runs(three, "app");
  for (const node of cluster.nodes) {
    // If a restore drops records of the cluster, it adds a change of its own to the history.
    const restored = (await cluster.client(node).call("cib-history", { limit: 10 })).changes;
    assert.deepEqual(
      restored.filter(({ who }) => who !== "systole restore"),
      changes,
    );
    assert.deepEqual([...neverRun((await queryCib(cluster.client(node))).cib)], []);
  }
  const last = changes.find(({ why }) => why.startsWith("before the flood"));
  const undone = await cluster.systole(three, "cib", "undo", `${last?.number}`);
  assert.equal(undone.code, 0, undone.err);
});
