// Tests that the reason for an action is not repeated in the events when plans follow each other quickly.
import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { element } from "../../../../runtime/kernel/cib/element.ts";
import { PlanCauses } from "../../../../runtime/node/planner/causes.ts";
import { realTimers } from "../../../../runtime/os/timers.ts";

test("plans that replace one another give a reason once, and a later plan gives it again", async (t) => {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const reportedAtMs: number[] = [];
  const causes = new PlanCauses({
    explain: async () => [{ resource: "db", node: "n1", text: "db is restarted" }],
    emit: ({ epochMs }) => reportedAtMs.push(epochMs),
    timers: realTimers,
  });
  const plansAtMs = [10_000, 10_300, 11_200, 20_000];
  for (const epochMs of plansAtMs) causes.add({ type: "disturbing-plan", cib: element("cib"), epochMs });
  for (const _ of plansAtMs) {
    t.mock.timers.tick(1000);
    await setImmediate();
  }
  assert.deepEqual(reportedAtMs, [10_000, 20_000]);
});
