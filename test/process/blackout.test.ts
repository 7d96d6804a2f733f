// Tests a blackout of two real nodes with a fence device: only the last survivor resumes alone.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Cluster, configuration } from "../lab/cluster.ts";

test("after a blackout, the node that died first waits; the last survivor fences it again and resumes", async (t) => {
  const cluster = await Cluster.create(t, { nodes: 2, losesNodes: true, config: { quorum: { twoNode: true } } });
  const [survivor, lost] = [cluster.node("n1"), cluster.node("n2")];
  await cluster.startAll();
  await cluster.give(survivor, configuration(cluster, { options: { "dc-deadtime": "1s", "stonith-action": "off" } }));
  await cluster.runs(survivor, "app");
  await cluster.powerOff(lost);
  await cluster.together(survivor);
  await cluster.powerOff(survivor);

  cluster.start(lost);
  const waiting = await cluster.until("the verdict of n2", (reports) => {
    const standing = reports.find(({ node }) => node.id === lost.id)?.report.standing;
    return standing?.established === true && standing.view.members.length === 1 ? standing : undefined;
  });
  assert.deepEqual([waiting.quorate, waiting.advisesRecovery], [false, true]);

  // It still has power, but the survivor cannot reach it.
  await cluster.freeze(lost);
  cluster.start(survivor);
  assert.equal(await cluster.ended(lost), "SIGKILL");
  await cluster.together(survivor);
  await cluster.runs(survivor, "app", (on) => on === survivor.name);
});
