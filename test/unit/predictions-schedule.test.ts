// The coverage that docs/internals/soaks.md promises of a campaign.

import assert from "node:assert/strict";
import { test } from "node:test";
import { DEFECTS } from "../soak/predictions/defects.ts";
import { ALL_MODES } from "../soak/predictions/layout.ts";
import { drawPlan } from "../soak/predictions/plan.ts";

test("any 60 consecutive seeds have all modes and defects, and half of them no defect", () => {
  for (const first of [1, 38, 1_000]) {
    const plans = Array.from({ length: 60 }, (_, at) => drawPlan(first + at));
    const defects = plans.flatMap(({ defect }) => defect ?? []);
    assert.equal(defects.length, 30);

    for (const [kind, variants] of Object.entries(DEFECTS)) {
      const drawn = defects.filter((defect) => variants.includes(defect));
      assert.deepEqual([kind, drawn.length, new Set(drawn).size], [kind, 3, variants.length]);
    }

    const drawn = new Set(plans.map(({ quorum, fencing }) => `${quorum} ${fencing}`));
    assert.equal(drawn.size, ALL_MODES.length);
  }
});
