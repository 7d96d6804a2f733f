// Tests shutdown-lock in a store of 0.1.0, through a rolling upgrade of real nodes from the previous release.
// A value that an earlier release has stored stays dormant, without effect, until it is set again. Then it keeps the
// service from leaving a stopped node.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Cluster, type ClusterNode, configuration } from "../lab/cluster.ts";
import { installOldStore } from "../lab/old-stores.ts";
import { LATEST_RELEASE, releaseMissing, releaseProgram } from "../releases.ts";

const ACTIVATE = ["property", "set", "shutdown-lock", "true"];

test("shutdown-lock of an earlier release holds no service until it is set again", {
  skip: releaseMissing(LATEST_RELEASE),
}, async (t) => {
  const cluster = await Cluster.create(t, { nodes: 2, config: { quorum: { twoNode: true } } });
  const [first, second] = cluster.nodes;
  assert.ok(first && second);
  const restart = async (node: ClusterNode, other: ClusterNode): Promise<void> => {
    cluster.signal(node, "SIGTERM");
    await cluster.ended(node);
    await cluster.runs(other, "app", (on) => on === other.name);
    cluster.start(node);
    await cluster.together(first, second);
  };
  const isReported = (words: string) => cluster.status(second)?.problems.some((text) => text.includes(words));

  installOldStore("shutdown-lock", first, second);
  await cluster.startAll(releaseProgram(LATEST_RELEASE));
  const constraints = `<rsc_location id="home" rsc="app" node="${first.name}" score="100"/>`;
  const stored = configuration(cluster, { options: { "shutdown-lock": "true" }, constraints });
  await cluster.give(first, stored);
  await cluster.runs(first, "app");

  await restart(second, first);
  await restart(first, second);
  await cluster.give(first, stored);
  await cluster.runs(second, "app", (on) => on === first.name);
  assert.equal(isReported(ACTIVATE.join(" ")), true);

  // The coordinator is the node that stops.
  assert.equal((await cluster.systole(second, ...ACTIVATE)).code, 0);
  await restart(second, first);
  assert.match((await cluster.systole(first, "stop")).err, /app waits for/);
  await cluster.together(second);
  await cluster.until("app waits", () => isReported(`cleanup --node ${first.name}`) || undefined);
  assert.match((await cluster.systole(second, "resource", "why", "app", "--json")).out, /"shutdown-lock"/);
  assert.match((await cluster.systole(second, "what-if", "--json")).out, /"app"/);

  assert.equal((await cluster.systole(second, "resource", "cleanup", "app", "--node", first.name)).code, 0);
  await cluster.runs(second, "app", (on) => on === second.name);
});
