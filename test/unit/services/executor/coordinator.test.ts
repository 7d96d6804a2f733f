// Tests what the executor owes the coordinator: resent results, no duplicate operations, the history, and no activation
// outside a primary view. harness.ts has the fixtures.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Harness, operation } from "./harness.ts";

test("results are reported to a new coordinator until they are acknowledged", () => {
  const harness = new Harness();
  harness.run(operation("monitor", { expected: 7 }));
  harness.state("stopped");
  const again = () => harness.give({ type: "report-again" }).filter((effect) => effect.type === "operation-result");
  assert.equal(again().length, 1);
  harness.give({ type: "operation-noted", callId: harness.last.callId });
  assert.equal(again().length, 0);
});

test("the same request twice is carried out once", () => {
  const harness = new Harness();
  const stop = operation("stop");
  harness.run(stop);
  harness.run(stop);
  harness.answer({ outcome: "done" });
  harness.state("stopped");
  harness.run(stop);
  assert.equal(harness.results.length, 1);
  assert.deepEqual(harness.verbs, ["stop", "monitor"]);
});

test("the history has Pacemaker's ids: last, last_failure, and a recurring operation under its key", () => {
  const harness = new Harness();
  harness.run(operation("start"));
  harness.state("running");
  harness.run(operation("monitor", { intervalMs: 10_000 }));
  harness.state("running");
  harness.tickTo(harness.nowMs + 10_000);
  harness.state("failed");
  const entries = () => harness.executor.lrm.children[0]?.children[0]?.children ?? [];
  assert.deepEqual(
    entries().map((entry) => entry.attributes["id"]),
    ["web_last_0", "web_monitor_10000", "web_last_failure_0"],
  );
  const failure = entries()[2]?.attributes ?? {};
  assert.equal(failure["operation_key"], "web_monitor_10000");
  assert.equal(failure["rc-code"], "1");
  assert.equal(failure["op-status"], "0");
  assert.match(failure["transition-magic"] ?? "", /^0:1;\d+:1:0:/);
});

test("nothing is activated in a non-primary view; while a view forms, activations wait", () => {
  const harness = new Harness();
  harness.give({ type: "activation", allowed: undefined });
  harness.run(operation("start"));
  harness.state("stopped");
  assert.deepEqual(harness.verbs, ["monitor"]);
  harness.give({ type: "activation", allowed: true });
  assert.deepEqual(harness.verbs, ["monitor", "start"]);
  harness.answer({ outcome: "done" });
  harness.state("running");
  harness.give({ type: "activation", allowed: undefined });
  harness.run(operation("promote"));
  harness.give({ type: "activation", allowed: false });
  assert.equal(harness.last.status, "cancelled");
  harness.run(operation("stop"));
  assert.equal(harness.verbs.at(-1), "stop", "what ends something is always done");
  const [history] = harness.executor.lrm.children[0]?.children ?? [];
  assert.equal(history?.children[0]?.attributes["operation"], "start", "what was not begun left no trace");
});

test("the operation sync lists pending operations, after the unacknowledged results", () => {
  const harness = new Harness();
  harness.run(operation("monitor", { expected: 7 }));
  harness.state("stopped");
  harness.run(operation("start"));
  harness.run(operation("monitor", { intervalMs: 10_000 }));
  const called = () =>
    harness.give({ type: "report-again" }).map((effect) => {
      if (effect.type === "operations-under-way") return effect.operations.map(({ operationKey }) => operationKey);
      return effect.type === "operation-result" ? effect.result.operation.operationKey : effect.type;
    });
  assert.deepEqual(called(), ["web_monitor_0", ["web_start_0", "web_monitor_10000"]]);
  harness.answer({ outcome: "done" });
  harness.state("running");
  harness.tickTo(harness.nowMs);
  harness.state("running");
  const results = ["web_monitor_0", "web_start_0", "web_monitor_10000"];
  assert.deepEqual(called(), [...results, []]);
});
