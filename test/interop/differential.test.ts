// One short sequence of the differential soak: Systole and a real Pacemaker must do the same to a group and a clone, up
// to a failed stop and its fence.

import assert from "node:assert/strict";
import { test } from "node:test";
import { differential, differentialMissing } from "../soak/differential/differential.ts";

test("Systole makes the calls that Pacemaker makes", { skip: differentialMissing() }, async () => {
  assert.ok(await differential(["--seed", "4", "--sequences", "1", "--steps", "4", "--retries", "2"]));
});
