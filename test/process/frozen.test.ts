// Freezes and resumes all nodes at once, as a busy hypervisor would. The services must be unaffected.

import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { test } from "node:test";
import { setTimeout as wait } from "node:timers/promises";
import { Cluster, configuration, processesOf } from "../lab/cluster.ts";

const DETECTION_MS = 2_000;
/** Longer than the detection timeout. */
const FROZEN_MS = 2_500;

/** A process and all its descendants. */
function withDescendants(pid: number): number[] {
  const children = readdirSync(`/proc/${pid}/task`).flatMap((thread) =>
    readFileSync(`/proc/${pid}/task/${thread}/children`, "latin1").split(" ").filter(Boolean).map(Number),
  );
  return [pid, ...children.flatMap(withDescendants)];
}

test("nodes that were all frozen and resumed continue undisturbed", async (t) => {
  const cluster = await Cluster.create(t, { config: { detectionTimeoutMs: DETECTION_MS } });
  const [one] = cluster.nodes;
  assert.ok(one);
  for (const node of cluster.nodes) cluster.start(node);
  await cluster.together(...cluster.nodes);
  await cluster.give(one, configuration(cluster));
  const home = cluster.node(await cluster.runs(one, "app"));
  const service = await processesOf(cluster, home, "sleep");
  const before = (await cluster.systole(one, "status")).out;

  const since = cluster.watch.events.length;
  const nodes = await Promise.all(cluster.nodes.map((node) => processesOf(cluster, node, "systole.mjs node")));
  const all = [...new Set([...nodes.flat().flatMap(withDescendants), ...service])];
  assert.ok(all.length > 2 * cluster.nodes.length, "nodes, plugins, service");
  const signal = (name: "SIGSTOP" | "SIGCONT"): void => {
    for (const pid of all) process.kill(pid, name);
  };
  signal("SIGSTOP");
  await wait(FROZEN_MS);
  signal("SIGCONT");

  const output = await cluster.systole(one, "property", "set", "batch-limit", "7");
  assert.equal(output.code, 0, output.err);
  await cluster.event("a node says that it stood still", since, (event) => event.code === "woke");
  await cluster.together(...cluster.nodes);
  await cluster.runs(one, "app", (on) => on === home.name);
  const events = cluster.watch.events.slice(since).map(({ code, text }) => `${code}: ${text}`);
  const disturbed = events.filter((event) => /^(view|slept|peer-silent|start|stop|monitor|fence)/.test(event));
  assert.deepEqual(disturbed, [], `before:\n${before}`);
  assert.deepEqual(await processesOf(cluster, home, "sleep"), service);
});
