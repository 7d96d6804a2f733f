// A shared disk that hangs holds no thread of the node, so the node goes on storing changes, and can exit.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { eventually } from "../eventually.ts";
import { Cluster, configuration } from "../lab/cluster.ts";
import { prefixedMachines } from "../lab/machine.ts";
import { requires } from "../lab/requires.ts";
import { serveStallingShare } from "../lab/stalling-share.ts";
import { FakeWatchdog } from "./watchdog-fake.ts";

const skip = requires("namespaces", { "/dev/fuse": "linux-image", nsenter: "util-linux" });

test("a node reports a shared disk that hangs, and stops cleanly meanwhile", { skip }, async (t) => {
  const { descriptor, stalled } = serveStallingShare(t);
  const machines = prefixedMachines(() => ["unshare", "--mount"]);
  const cluster = await Cluster.create(t, { nodes: 1, machines, config: { detectionTimeoutMs: 2_000 } });
  const node = cluster.node("n1");
  const watchdog = new FakeWatchdog(cluster, node);
  t.after(() => watchdog.close());
  cluster.configure(node, watchdog.config);
  await cluster.startAll();

  const directory = join(cluster.directory, "array");
  mkdirSync(directory);
  const { pid } = (await cluster.client(node).call("status", {})).node;
  const mount = ["mount", "-ci", "-t", "fuse", "-o", "fd=3,rootmode=40000,user_id=0,group_id=0", "array", directory];
  const mounting = spawn("nsenter", [`--target=${pid}`, "--mount", ...mount], {
    stdio: ["ignore", "ignore", "inherit", descriptor],
  });
  await once(mounting, "exit");

  const disk = `<nvpair id="disk" name="disk" value="${join(directory, "hangs")}"/>`;
  const fencing = `<primitive id="dog" class="stonith" type="systole:watchdog"><instance_attributes id="dog-params">${disk}</instance_attributes></primitive>`;
  await cluster.give(node, configuration(cluster, { fencing, resources: "" }));
  await eventually(() => stalled() > 0, "the disk hangs");
  await eventually(() => cluster.status(node)?.nodes[0]?.attributes["systole-unfenceable"] === "disk", "the mark");

  cluster.signal(node, "SIGTERM");
  assert.equal(await cluster.ended(node), 0);
  assert.equal(watchdog.resetMs, undefined);
});
