// Tests that the simulator finds injected bugs: some checker reports a violation within the stated number of seeds,
// although none was written for that bug. The same scenario without the bug has no violation.

import assert from "node:assert/strict";
import { test } from "node:test";
import { INJECTED_BUGS, isInjectableBug } from "./injected-bugs.ts";
import { runPatchedTask } from "./pool.ts";
import { type Task, taskFor } from "./worker.ts";
import type { Violation } from "./world.ts";

/** Follows the control only to the end of the minute in which the bug showed. */
async function controlViolations(task: Task, foundAtMs: number): Promise<readonly Violation[]> {
  const minutes = Math.min(task.minutes, Math.floor(foundAtMs / 60_000) + 1);
  const { violations } = (await runPatchedTask({ ...task, minutes, isControl: true })).result;
  return minutes === task.minutes ? violations : violations.filter(({ atMs }) => atMs < minutes * 60_000);
}

/** One test for each bug that shows in that layer. */
export function testBugsOf(layer: "kernel" | "all"): void {
  for (const [name, bug] of Object.entries(INJECTED_BUGS)) {
    if (bug.layer !== layer) continue;
    test(`${name}: ${bug.text}`, async (context) => {
      assert.ok(isInjectableBug(name));
      for (let seed = 1; seed <= bug.seeds; seed += 1) {
        const [first] = (await runPatchedTask(taskFor(name, seed))).result.violations;
        if (first === undefined) continue;
        context.diagnostic(`seed ${seed}: ${first.checker}: ${first.text}`);
        assert.deepEqual(await controlViolations(taskFor(name, seed), first.atMs), [], `seed ${seed} without the bug`);
        return;
      }
      assert.fail(`no checker has found it in ${bug.seeds} seeds`);
    });
  }
}
