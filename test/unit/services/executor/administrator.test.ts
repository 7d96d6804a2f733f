// Tests how the executor allows for an administrator who works on a service by hand: during maintenance, or during a
// stop. harness.ts has the fixtures.

import assert from "node:assert/strict";
import { test } from "node:test";
import { placementOf } from "../../../../runtime/services/executor/placement-meta.ts";
import { Harness, operation } from "./harness.ts";

const MANAGED = { isExcluded: false, isUnmanaged: false, virtualIps: [] };

test("the first operation after maintenance calls the agent with wasUnmanaged; a notification does not clear that flag", () => {
  // `told` has the verb and `wasUnmanaged` of each call after the monitor was cancelled. Outside of maintenance, the
  // new monitor takes its first result from the earlier observation, so it makes one call fewer.
  for (const { isUnmanaged, told } of [
    { isUnmanaged: true, told: ["notify true", "monitor true", "monitor false"] },
    { isUnmanaged: false, told: ["notify false", "monitor false"] },
  ]) {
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

    const calls = harness.calls.slice(1).map((call) => `${call.verb} ${placementOf(call).wasUnmanaged ?? false}`);
    assert.deepEqual(calls, told);
  }
});

test("after the coordinator's word of a maintenance, the probe and the stop are told, but not the read-back", () => {
  const harness = new Harness();
  harness.placement = MANAGED;
  harness.give({ type: "history-clear", resource: "web", wasUnmanaged: true });
  harness.run(operation("monitor"));
  harness.state("running");
  harness.run(operation("stop"));
  harness.answer({ outcome: "done" });
  harness.state("stopped");

  const calls = harness.calls.map((call) => `${call.verb} ${placementOf(call).wasUnmanaged ?? false}`);
  assert.deepEqual(calls, ["monitor true", "stop true", "monitor false"]);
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

test("a monitor is told while the node may not start resources", () => {
  const harness = new Harness();
  harness.placement = MANAGED;
  harness.run(operation("monitor", { intervalMs: 10_000 }));
  for (const allowed of [false, undefined, true]) {
    harness.state("running");
    harness.give({ type: "activation", allowed });
    harness.tickTo(harness.nowMs + 10_000);
  }
  assert.deepEqual(
    harness.calls.map((call) => placementOf(call).lacksQuorum),
    [undefined, true, true, undefined],
  );
});
