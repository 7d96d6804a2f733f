// Compares what `systole what-if` predicts for a real database with what happens when the node loses power.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { WhatIfReport } from "../../runtime/advice/forecast/types.ts";
import { eventually } from "../eventually.ts";
import type { Cluster, ClusterNode } from "../lab/cluster.ts";
import { followRecipe, recipeCluster } from "../lab/recipes.ts";
import { requires } from "../lab/requires.ts";

const skip = requires("namespaces", "overlays", { "redis-server": "redis-server" });

/** `wanted`: the verdict, the effect on the database, and the codes of its reasons. */
async function predicts(cluster: Cluster, node: ClusterNode, wanted: string): Promise<void> {
  await eventually(async () => {
    const { out } = await cluster.attempt(node, `systole what-if ${node.name} --json`);
    const { losses }: WhatIfReport = JSON.parse(out);
    const { verdict, effects, summary } = losses[0] ?? assert.fail(out);
    const { kind, reasons = [] } = effects.find(({ resource }) => resource === "kv") ?? {};
    assert.equal([verdict, kind, ...reasons.map(({ code }) => code)].join(" "), wanted, summary);
    return true;
  }, `the prediction for ${node.name}`);
}

test("Redis fails over as predicted, and not when its replicas are cut off", { skip }, async (t) => {
  const cluster = await recipeCluster(t);
  const others = (node: ClusterNode) => cluster.nodes.filter((one) => one !== node);
  await followRecipe(cluster, "docs/reference/agents/redis.md");
  const first = cluster.node(await cluster.runs(cluster.node("n1"), "kv-ip"));
  const [survivor = assert.fail()] = others(first);

  await predicts(cluster, first, "survives promoted");
  await cluster.powerOff(first);
  const second = cluster.node(await cluster.runs(survivor, "kv-ip", (on) => on !== first.name));

  cluster.start(first);
  await cluster.together(...cluster.nodes);
  await predicts(cluster, second, "survives promoted");

  // The links of the cluster keep working.
  for (const { id } of others(second)) await cluster.sh(second, `ip route add blackhole 192.0.2.${id}`);
  await cluster.sh(second, "redis-cli -a my-password set key value | grep -x OK");
  const { out } = await cluster.attempt(second, `systole what-if ${second.name} --json`);
  assert.notEqual(JSON.parse(out).verdict, "survives", "it does not rely on the last monitor");
  await predicts(cluster, second, "fails unpromoted out-of-sync");

  const since = cluster.watch.events.length;
  await cluster.powerOff(second);
  await eventually(async () => /accept-loss/.test((await cluster.attempt(first, "systole status")).out), "a refusal");
  assert.ok(!cluster.watch.events.slice(since).some(({ code }) => code === "promote-done"));
});
