// Plays the drills that have exposed bugs. A drill is a scripted scenario in a cluster with remote nodes, and is named
// VARIANT/STEP/ROLE/TIMING (cases.ts). `npm run soak -- drills` plays all of them.

import assert from "node:assert/strict";
import { test } from "node:test";
import { DRILL_CASES, playCase } from "./cases.ts";

const NAMES = [
  "power/maintenance-on/owner/after",
  "power/keep-services/both/after",
  "power/stop/owner/before",
  "power/cut-link/owner/after",
  "power/blackout/owner/after",
  "watchdog/keep-services/owner/after",
];

for (const name of NAMES) {
  test(`npm run soak -- drills --only ^${name}`, async () => {
    const drillCase = DRILL_CASES.find((candidate) => candidate.name === name) ?? assert.fail("no such drill");
    const { result, violations } = await playCase(drillCase, { seed: 1 });
    assert.deepEqual(violations, []);
    assert.match(result, /^back /);
  });
}
