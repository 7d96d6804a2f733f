// Tests a cluster with enough resources to plan in a worker thread.

import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { test } from "node:test";
import { Cluster, type ClusterNode, configuration, dummy, pairs } from "../lab/cluster.ts";

test("a large cluster plans in its own thread, and fails over when its coordinator dies", async (t) => {
  const cluster = await Cluster.create(t);
  for (const node of cluster.nodes) cluster.start(node);
  await cluster.together(...cluster.nodes);
  const victim = cluster.node(cluster.status(cluster.node("n1"))?.coordinator ?? "");
  const other = cluster.nodes.find((node) => node !== victim) ?? assert.fail();
  const stopped = (id: string) =>
    `<meta_attributes id="${id}-meta">${pairs(id, { "target-role": "Stopped" })}</meta_attributes>`;
  const resources =
    Array.from({ length: 400 }, (_, at) => dummy(`r${at}`, "10s", stopped(`r${at}`))).join("") + dummy("app");
  const constraints = `<rsc_location id="first" rsc="app" node="${victim.name}" score="100"/>`;
  await cluster.give(
    victim,
    configuration(cluster, { resources, constraints, options: { "enable-startup-probes": "false" } }),
  );
  const plansInBackground = (node: ClusterNode): boolean => {
    const tasks = `/proc/${cluster.client(node).hello.pid}/task`;
    return readdirSync(tasks).some((thread) => readFileSync(`${tasks}/${thread}/comm`, "utf8") === "planner\n");
  };
  assert.equal(await cluster.runs(other, "app"), victim.name);
  assert.ok(plansInBackground(victim));

  cluster.signal(victim, "SIGKILL");
  await cluster.runs(other, "app", (on) => on !== victim.name);
  await cluster.event("the reason of the move", 0, ({ code, resource }) => code === "because" && resource === "app");
  const heir = cluster.node(cluster.status(other)?.coordinator ?? "");
  assert.ok(plansInBackground(heir));
  cluster.signal(heir, "SIGTERM");
  assert.equal(await cluster.ended(heir), 0);
});
