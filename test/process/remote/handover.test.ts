// Tests that a member of 0.2.0 hands its remote node over when it is stopped for its upgrade.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Cluster, configuration, dummy } from "../../lab/cluster.ts";
import { RemoteNodes } from "../../lab/remote-nodes.ts";
import { releaseMissing, releaseProgram } from "../../releases.ts";

const RELEASE = "83d274e";

test("stop --keep-services moves a connection under an older coordinator", {
  skip: releaseMissing(RELEASE),
}, async (t) => {
  const cluster = await Cluster.create(t);
  const remotes = await RemoteNodes.create(cluster);
  const [n1, n3] = [cluster.node("n1"), cluster.node("n3")];
  const constraints =
    '<rsc_location id="at" rsc="app" node="r1" score="100"/><rsc_location id="by" rsc="r1" node="n3" score="100"/>';

  for (const node of cluster.nodes) cluster.start(node, {}, releaseProgram(RELEASE));
  await cluster.together(...cluster.nodes);
  await cluster.give(n1, configuration(cluster, { resources: remotes.connections() + dummy("app"), constraints }));
  await remotes.joinAll(n1);
  await cluster.runs(n1, "app", (on) => on === "r1");
  await cluster.runs(n3, "r1", (on) => on === "n3");
  const since = cluster.watch.events.length;

  await cluster.sh(n3, "systole stop --keep-services");
  assert.equal(await cluster.ended(n3), 0);
  await cluster.runs(n1, "r1", (on) => on === "n1" || on === "n2");

  cluster.start(n3);
  await cluster.runs(n1, "r1", (on) => on === "n3");
  const harm = cluster.watch.events
    .slice(since)
    .filter(({ kind, code, resource }) => kind === "fence" || (code === "stop" && resource === "app"));
  assert.deepEqual(harm, []);
});
