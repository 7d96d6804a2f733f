// Checks a few small clusters with remote nodes for violations.

import assert from "node:assert/strict";
import { test } from "node:test";
import { allLayers } from "../layers/all.ts";
import { runSeed } from "../run.ts";

/** Two members and three, with power switches and with watchdogs. In seed 5, only owners fail. */
const SEEDS = [2, 5, 7, 9];

/** Each has found a fault. */
const REGRESSIONS = {
  129: "a member leaves while its guest is in maintenance",
  253: "a daemon asks to leave as it is attached",
  299: "the machine of a guest in maintenance has to move",
  365: "an abort and the next call arrive together",
  412: "a guest's machine is cleaned up while the guest has no owner",
  497: "probes are disabled, and all members restart",
  548: "the target of a connection's move is lost at once",
};

for (const seed of [...SEEDS, ...Object.keys(REGRESSIONS).map(Number)]) {
  test(`npm run sim -- --remote --quick --seed ${seed}`, async () => {
    const { violations, counts } = await runSeed({ seed, minutes: 1, layer: allLayers, small: true, remote: true });
    assert.deepEqual(violations, []);
    assert.ok(counts.remoteCalls > 0, "no agent has run on a remote node: nothing was tested");
  });
}
