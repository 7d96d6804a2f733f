// Plays the drills that have exposed bugs. A drill is a scripted scenario in a cluster with remote nodes, and is named
// VARIANT/STEP/ROLE/TIMING (cases.ts). `npm run soak -- drills` plays all of them.

import assert from "node:assert/strict";
import { test } from "node:test";
import { DRILL_CASES, playCase } from "./cases.ts";

/** Each with its seed. */
const DRILLS = [
  ["power/maintenance-on/owner/after", 1],
  ["power/keep-services/both/after", 1],
  ["power/stop/owner/before", 1],
  ["power/cut-link/owner/after", 1],
  ["power/blackout/owner/after", 1],
  ["watchdog/keep-services/owner/after", 1],
  ["power/ban/both/during", 4101],
  ["power/stop/third/before", 4101],
] as const;

for (const [name, seed] of DRILLS) {
  test(`npm run soak -- drills --only ^${name} --seed ${seed}`, async () => {
    const drillCase = DRILL_CASES.find((candidate) => candidate.name === name) ?? assert.fail("no such drill");
    const { result, violations } = await playCase(drillCase, { seed });
    assert.deepEqual(violations, []);
    assert.match(result, /^back /);
  });
}
