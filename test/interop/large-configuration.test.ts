// Tests that a configuration over 1 MB reaches all nodes over third-party daemons with far smaller messages, and that a
// rejoining node receives all of it.

import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { test } from "node:test";
import { Cluster, configuration } from "../lab/cluster.ts";
import { requires } from "../lab/requires.ts";
import { COROSYNC, CorosyncRing, machinesOf } from "../lab/testbed.ts";
import { ADDRESSES, HEARTBEAT, HeartbeatLab } from "./heartbeat-lab.ts";

const LEAST_BYTES = 2 ** 20;
/** The number of attributes of all nodes together. Each has 1 kB of random base64. */
const ATTRIBUTES = 1_050;
const ATTRIBUTE_BYTES = 750;

async function carryLargeConfiguration(cluster: Cluster): Promise<void> {
  const [first, second, ...others] = cluster.nodes;
  assert.ok(first && second);
  const large = Object.fromEntries(
    Array.from({ length: ATTRIBUTES / cluster.nodes.length }, (_, at) => [
      `a${at}`,
      randomBytes(ATTRIBUTE_BYTES).toString("base64"),
    ]),
  );
  for (const node of cluster.nodes) cluster.start(node);
  await cluster.together(...cluster.nodes);
  await cluster.give(first, configuration(cluster, { attributes: () => large }));
  await cluster.runs(first, "app");

  const since = cluster.watch.events.length;
  await cluster.systole(second, "stop");
  assert.equal(await cluster.ended(second), 0);
  await cluster.together(first, ...others);
  const changed = { ...large, a0: "another" };
  await cluster.give(first, configuration(cluster, { attributes: () => changed }));
  cluster.start(second);
  await cluster.together(...cluster.nodes);

  const output = await Promise.all(cluster.nodes.map((node) => cluster.systole(node, "cib", "query")));
  for (const { out } of output) {
    assert.ok(out.length > LEAST_BYTES, `${out.length} bytes`);
    assert.equal(out.split('value="another"').length - 1, cluster.nodes.length);
  }
  assert.ok(!cluster.watch.events.slice(since).some(({ code }) => code === "fenced"), "nobody seemed to be lost");
}

test("1 MB over corosync", { skip: requires(...COROSYNC) }, async (t) => {
  const lab = new CorosyncRing(3, "--no-pacemaker");
  t.after(() => lab.remove());
  const config = { transport: { name: "corosync" }, detectionTimeoutMs: 10_000, mainSilenceMs: 30_000 };
  await carryLargeConfiguration(await Cluster.create(t, { config, machines: machinesOf(lab) }));
});

test("1 MB over heartbeat, beside a real daemon", { skip: requires(...HEARTBEAT) }, async (t) => {
  // Every node reads every broadcast. With three, a busy machine can exceed the kernel's timeout for a change.
  const names = ["ts1", "ts2"] as const;
  const lab = new HeartbeatLab(t, 1, names, "--media", "bcast");
  const links = names.map((name, at) => ({
    id: at + 1,
    name,
    links: [{ address: ADDRESSES[name], port: 694 }],
  }));
  const transport = { name: "heartbeat", parameters: lab.files("n1") };
  const cluster = await Cluster.create(t, {
    nodes: names.length,
    prefix: "ts",
    machines: machinesOf(lab),
    config: { nodes: links, transport, quorum: { twoNode: true }, detectionTimeoutMs: 10_000, mainSilenceMs: 30_000 },
  });
  await carryLargeConfiguration(cluster);
  lab.sees("n1", "ts1", "active");
});
