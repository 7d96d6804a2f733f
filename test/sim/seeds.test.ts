// Checks ten small clusters for violations, as part of `npm test`. Use `npm run sim` for many seeds.

import assert from "node:assert/strict";
import { test } from "node:test";
import { allLayers } from "./layers/all.ts";
import { runSeed } from "./run.ts";
import { setupName, setupOfSeed } from "./setups.ts";

for (let seed = 1; seed <= 10; seed += 1) {
  test(`npm run sim -- --quick --seed ${seed} (${setupName(setupOfSeed(seed, {}, undefined))})`, async () => {
    const { violations, changesDone } = await runSeed({ seed, minutes: 1, layer: allLayers, small: true });
    assert.deepEqual(violations, []);
    assert.ok(changesDone > 0, "no change was ever acknowledged: nothing was tested");
  });
}
