// Tests that the simulator finds injected bugs: some checker reports a violation within the stated number of seeds, although none was written for that bug. The
// same scenario without the bug has no violation.

import assert from "node:assert/strict";
import { test } from "node:test";
import { INJECTED_BUGS, isInjectableBug } from "./injected-bugs.ts";
import { runTask, taskFor } from "./worker.ts";

/** One test for each bug that shows in that layer. */
export function testBugsOf(layer: "kernel" | "all"): void {
  for (const [name, bug] of Object.entries(INJECTED_BUGS)) {
    if (bug.layer !== layer) continue;
    test(`${name}: ${bug.text}`, async (context) => {
      assert.ok(isInjectableBug(name));
      for (let seed = 1; seed <= bug.seeds; seed += 1) {
        const [first] = (await runTask(taskFor(name, seed))).result.violations;
        if (first === undefined) continue;
        context.diagnostic(`seed ${seed}: ${first.checker}: ${first.text}`);
        const control = await runTask({ ...taskFor(name, seed), isControl: true });
        assert.deepEqual(control.result.violations, [], `seed ${seed} without the bug`);
        return;
      }
      assert.fail(`no checker has found it in ${bug.seeds} seeds`);
    });
  }
}
