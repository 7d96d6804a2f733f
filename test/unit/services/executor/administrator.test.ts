// What the executor does about an administrator's work on a service.

import assert from "node:assert/strict";
import { test } from "node:test";
import { placementOf } from "../../../../runtime/services/executor/placement-meta.ts";
import { Harness, operation } from "./harness.ts";

const MANAGED = { isExcluded: false, isUnmanaged: false, virtualIps: [] };

test("the first operation after a maintenance asks the agent, and tells it so; a notification does not count", () => {
  for (const isUnmanaged of [true, false]) {
    const harness = new Harness();
    const monitor = operation("monitor", { intervalMs: 10_000 });
    harness.run(monitor);
    harness.state("running");

    harness.placement = { ...MANAGED, isUnmanaged };
    harness.give({ type: "operation-cancel", resource: "web", operationKey: monitor.operationKey });
    harness.placement = MANAGED;
    harness.run(operation("notify"));
    harness.answer({ outcome: "done" });
    harness.run(operation("monitor", { intervalMs: 10_000 }));
    if (isUnmanaged) harness.state("running");
    harness.tickTo(harness.nowMs + 10_000);

    const told = harness.calls.slice(1).map((call) => `${call.verb} ${placementOf(call).wasUnmanaged ?? false}`);
    assert.deepEqual(
      told,
      isUnmanaged ? ["notify true", "monitor true", "monitor false"] : ["notify false", "monitor false"],
    );
  }
});

test("a stop after which the service stays failed is repeated once, and one after which it still runs is not", () => {
  for (const [state, stops] of [
    ["failed", 2],
    ["running", 1],
  ] as const) {
    const harness = new Harness();
    harness.run(operation("stop"));
    for (let answered = 0; harness.results.length === 0; ) {
      if (answered === harness.calls.length) harness.tickTo(harness.executor.deadlineMs() ?? assert.fail("no timer"));
      else if (harness.calls[answered++]?.verb === "stop") harness.answer({ outcome: "done" });
      else harness.state(state);
    }
    assert.deepEqual([harness.verbs.filter((verb) => verb === "stop").length, harness.last.status], [stops, "timeout"]);
  }
});
