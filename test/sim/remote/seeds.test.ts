// Checks a few small clusters with remote nodes for violations.

import assert from "node:assert/strict";
import { test } from "node:test";
import { allLayers } from "../layers/all.ts";
import { runSeed } from "../run.ts";

/**
 * Two to four members, with power switches and with watchdogs. Seed 3 has drills (drills/), and in seed 5 only the
 * members that own a remote node fail.
 */
const SEEDS = [2, 3, 5, 7, 9];

for (const seed of SEEDS) {
  test(`npm run sim -- --remote --quick --seed ${seed}`, async () => {
    const { violations, counts } = await runSeed({ seed, minutes: 1, layer: allLayers, small: true, remote: true });
    assert.deepEqual(violations, []);
    assert.ok(counts.remoteCalls > 0, "no agent has run on a remote node: nothing was tested");
  });
}
