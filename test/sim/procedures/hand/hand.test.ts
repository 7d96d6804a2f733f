// A fixed sample of `npm run soak -- hand`, in which an administrator works by hand during a maintenance.

import assert from "node:assert/strict";
import { test } from "node:test";
import { LATEST_RELEASE, releaseMissing } from "../../../releases.ts";
import { playByHand } from "./hand.ts";

/** Most of them have exposed a bug. */
const SEEDS = [9, 19, 21, 42, 52, 61, 62, 114, 130, 201, 216, 264, 632];

test("nothing runs twice after work by hand, and each preview holds", async () => {
  const outcomes = await playByHand(SEEDS);
  assert.deepEqual(
    outcomes.map(({ finding }) => finding),
    SEEDS.map(() => undefined),
  );
});

// In 0.4.0: a second copy after a move, a second primary after a failed stop, an unannounced fence, two primaries.
const skip = LATEST_RELEASE === "ab93ead" ? releaseMissing(LATEST_RELEASE) : "the last release is no longer 0.4.0";

test("the judge finds the faults of 0.4.0", { skip }, async () => {
  const outcomes = await playByHand([9, 632, 21, 53], { isLastRelease: true });
  assert.deepEqual(
    outcomes.map(({ finding }) => finding?.check),
    ["active-twice", "active-twice", "preview-differs", "double-overlooked"],
  );
});
