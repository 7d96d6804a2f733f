// Checks a few small clusters for violations, as part of `npm test`. Use `npm run sim` for many seeds.

import assert from "node:assert/strict";
import { test } from "node:test";
import { allLayers } from "./layers/all.ts";
import { runSeed } from "./run.ts";
import { setupName, setupOfSeed } from "./setups.ts";

/** A node returns with a deleted service, which must stop before the node's unfencing is repeated. */
const FAILED_UNFENCING = 194;

for (const seed of [...Array.from({ length: 10 }, (_, index) => index + 1), FAILED_UNFENCING]) {
  test(`npm run sim -- --quick --seed ${seed} (${setupName(setupOfSeed(seed, {}, undefined))})`, async () => {
    const { violations, changesDone } = await runSeed({ seed, minutes: 1, layer: allLayers, small: true });
    assert.deepEqual(violations, []);
    assert.ok(changesDone > 0, "no change was ever acknowledged: nothing was tested");
  });
}
