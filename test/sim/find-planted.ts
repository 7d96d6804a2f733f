// Tests that mistakes in the product are found: each is planted, and some checker speaks within the stated number of seeds, though none was
// written for it. In the same world without the mistake, none speaks.

import assert from "node:assert/strict";
import { test } from "node:test";
import { isPlanted, PLANTED } from "./planted.ts";
import { runTask, taskFor } from "./worker.ts";

/** One test for each mistake that shows in that layer. */
export function testMistakesOf(layer: "kernel" | "all"): void {
  for (const [name, mistake] of Object.entries(PLANTED)) {
    if (mistake.layer !== layer) continue;
    test(`${name}: ${mistake.text}`, async (context) => {
      assert.ok(isPlanted(name));
      for (let seed = 1; seed <= mistake.seeds; seed += 1) {
        const [first] = (await runTask(taskFor(name, seed))).result.violations;
        if (first === undefined) continue;
        context.diagnostic(`seed ${seed}: ${first.checker}: ${first.text}`);
        const control = await runTask({ ...taskFor(name, seed), isControl: true });
        assert.deepEqual(control.result.violations, [], `seed ${seed} without the mistake`);
        return;
      }
      assert.fail(`no checker has found it in ${mistake.seeds} seeds`);
    });
  }
}
