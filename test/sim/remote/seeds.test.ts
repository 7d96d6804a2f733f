// Checks ten small clusters with remote nodes for violations, and that idle traffic grows no faster than the nodes.

import assert from "node:assert/strict";
import { test } from "node:test";
import { allLayers } from "../layers/all.ts";
import { runSeed } from "../run.ts";
import { Fleet } from "./fleet.ts";

for (let seed = 1; seed <= 10; seed += 1) {
  test(`npm run sim -- --remote --quick --seed ${seed}`, async () => {
    const { violations, counts } = await runSeed({ seed, minutes: 1, layer: allLayers, small: true, remote: true });
    assert.deepEqual(violations, []);
    assert.ok(counts.remoteCalls > 0, "no agent has run on a remote node: nothing was tested");
  });
}

test("four times the remote nodes cause four times the idle traffic on links, and none between members", async () => {
  const idleTraffic = async (nodes: number) => {
    const fleet = await Fleet.start(nodes);
    await fleet.measure(5_000);
    return await fleet.measure(30_000);
  };

  const few = await idleTraffic(3);
  const many = await idleTraffic(12);
  assert.ok(Math.abs(many.linkBytes / few.linkBytes - 4) < 0.4, `${few.linkBytes} and ${many.linkBytes} bytes`);
  assert.ok(many.datagrams < 1.1 * few.datagrams, `${few.datagrams} and ${many.datagrams} datagrams`);
});
