// What the commands say of a service that exits soon after each start, and has no other node.
//
// The error code "held" means that the cluster has not reached the requested state.

import assert from "node:assert/strict";
import { test } from "node:test";
import { eventually } from "../eventually.ts";
import { Cluster } from "../lab/cluster.ts";

test("a crash loop fails the wait of every change, but the cluster gets ready and is assessed", async (t) => {
  const cluster = await Cluster.create(t, { nodes: 1 });
  await cluster.startAll();
  const node = cluster.node("n1");
  const json = async (line) => JSON.parse((await cluster.attempt(node, `systole ${line} --json`)).out);

  await cluster.sh(node, "systole property set stonith-enabled false");
  // On a slow machine, the service may exit before its start has ended.
  await cluster.sh(node, "systole property set start-failure-is-fatal false");
  await json("resource create app process --param program=/bin/sleep --param arguments=0.2 --monitor 1h");

  for (const seconds of [0.21, 0.22, 0.23, 0.24])
    assert.equal((await json(`resource update app --param arguments=${seconds} --wait`)).error?.code, "held");
  assert.equal((await json("resource cleanup app --wait")).error?.code, "held");

  await cluster.sh(node, "systole cluster wait --timeout 60s");

  const isAssessed = async () => (await json("status")).readiness?.losses.length > 0;
  await eventually(isAssessed, "an assessment");
});
