// Tests recurring monitors: their first result, what they report later, and how they end. harness.ts has the fixtures.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Harness, operation } from "./harness.ts";

test("a recurring monitor right after the start reuses the last check, then reports only changes", () => {
  const harness = new Harness();
  harness.run(operation("start"));
  harness.state("stopped");
  harness.answer({ outcome: "done" });
  harness.state("running");
  const readAt = harness.nowMs;
  harness.run(operation("monitor", { intervalMs: 10_000 }));
  assert.equal(harness.calls.length, 3, "no call was needed");
  assert.equal(harness.last.operation.intervalMs, 10_000);
  assert.equal(harness.last.rc, 0);
  const reported = harness.results.length;
  harness.tickTo(readAt + 10_000);
  harness.state("running");
  assert.equal(harness.results.length, reported);
  harness.tickTo(readAt + 20_000);
  harness.state("stopped");
  assert.equal(harness.results.length, reported + 1);
  assert.equal(harness.last.rc, 7);
  harness.tickTo(readAt + 30_000);
  harness.state("stopped");
  assert.equal(harness.results.length, reported + 1);
});

test("a recurring monitor of a resource in unknown state runs at once", () => {
  const harness = new Harness();
  harness.run(operation("monitor", { intervalMs: 10_000 }));
  assert.deepEqual(harness.verbs, ["monitor"]);
  harness.state("running");
  assert.equal(harness.last.rc, 0);
});

test("a state change ends recurring monitors, including one in progress", () => {
  const harness = new Harness();
  harness.run(operation("monitor", { intervalMs: 10_000 }));
  harness.state("running");
  harness.tickTo(harness.nowMs + 10_000);
  harness.run(operation("stop"));
  harness.state("stopped");
  assert.equal(harness.results.length, 1, "the monitor's word is not reported any more");
  assert.deepEqual(harness.verbs, ["monitor", "monitor", "stop"]);
  harness.answer({ outcome: "done" });
  harness.state("stopped");
  assert.equal(harness.executor.deadlineMs(), undefined);
  const [history] = harness.executor.lrm.children[0]?.children ?? [];
  assert.deepEqual(
    history?.children.map((entry) => entry.attributes["id"]),
    ["web_last_0"],
  );
});

test("a cancelled monitor is gone, from the history too", () => {
  const harness = new Harness();
  const monitor = operation("monitor", { intervalMs: 10_000 });
  harness.run(monitor);
  harness.state("running");
  harness.give({ type: "operation-cancel", resource: "web", operationKey: monitor.operationKey });
  assert.equal(harness.executor.deadlineMs(), undefined);
  assert.equal(harness.executor.lrm.children[0]?.children[0]?.children.length, 0);
});

test("a recurring monitor that ends before its first result reports that, so that the coordinator does not wait for it", () => {
  const harness = new Harness();
  harness.run(operation("monitor", { intervalMs: 10_000 }));
  harness.give({ type: "history-clear", resource: "web" });
  assert.equal(harness.last.status, "cancelled");
  assert.equal(harness.last.operation.intervalMs, 10_000);
  harness.state("running");
  assert.equal(harness.results.length, 1);
});
