// Tests the calls that the executor makes for an operation: the monitor before it, the action, and the read-back.
//
// `run` submits an operation, `answer` and `state` answer the last call, and `last` is the latest result (harness.ts).
// The exit codes are those of OCF: 0 for success or running, 7 for stopped, and 8 for promoted.

import assert from "node:assert/strict";
import { test } from "node:test";
import { MAX_QUEUED } from "../../../../runtime/services/executor/resource-state.ts";
import { READ_BACK_FIRST_MS } from "../../../../runtime/services/executor/run.ts";
import { Harness, operation } from "./harness.ts";

test("a start after a probe that found nothing is one call and one monitor, in the same steps", () => {
  const harness = new Harness();
  harness.run(operation("monitor", { expected: 7 }));
  harness.state("stopped");
  assert.equal(harness.last.rc, 7);
  harness.run(operation("start"));
  harness.answer({ outcome: "done" });
  harness.state("running");
  assert.deepEqual(harness.verbs, ["monitor", "start", "monitor"]);
  assert.equal(harness.last.rc, 0);
  assert.equal(harness.last.status, "done");
});

test("a start of a resource in unknown state probes first, and does nothing if it already runs", () => {
  const harness = new Harness();
  harness.run(operation("start"));
  harness.state("running");
  assert.deepEqual(harness.verbs, ["monitor"]);
  assert.equal(harness.last.rc, 0);
});

test("a start succeeds only when a monitor finds it running, however long that takes within the timeout", () => {
  const harness = new Harness();
  harness.run(operation("start", { timeoutMs: 10_000 }));
  harness.state("stopped");
  harness.answer({ outcome: "done" });
  harness.state("stopped");
  assert.equal(harness.results.length, 0);
  assert.equal(harness.executor.deadlineMs(), harness.nowMs + READ_BACK_FIRST_MS);
  harness.tickTo(harness.nowMs + READ_BACK_FIRST_MS);
  harness.state("failed");
  harness.tickTo(harness.nowMs + 2 * READ_BACK_FIRST_MS);
  harness.state("running");
  assert.equal(harness.last.rc, 0);
  assert.deepEqual(harness.verbs, ["monitor", "start", "monitor", "monitor", "monitor"]);
});

test("a promoted service that has ended, or failed, is demoted without waiting for it", () => {
  for (const [before, after, rc, status] of [
    ["stopped", "stopped", 0, "done"],
    ["failed", "stopped", 0, "done"],
    ["failed", "failed", 1, "error"],
  ] as const) {
    const harness = new Harness();
    harness.run(operation("promote"));
    harness.answer({ outcome: "done" });
    harness.state("promoted");
    harness.run(operation("monitor", { expected: 8 }));
    harness.state(before);
    harness.run(operation("demote"));
    harness.answer({ outcome: "done" });
    harness.state(after);
    assert.deepEqual([harness.last.rc, harness.last.status], [rc, status]);
    assert.equal(harness.results.length, 3);
  }
});

for (const [action, before, after] of [
  ["promote", "running", "failed"],
  ["promote", "running", "stopped"],
  ["demote", "promoted", "failed"],
] as const) {
  test(`a ${action} that is read back as ${after} fails at once, with the monitor's reason`, () => {
    const harness = new Harness();
    harness.run(operation("monitor", { expected: before === "promoted" ? 8 : 0 }));
    harness.state(before);
    harness.run(operation(action));
    harness.answer({ outcome: "done" });
    harness.answer({ outcome: "state", state: after, reason: "disk full" });
    assert.deepEqual([harness.last.operation.action, harness.last.rc, harness.last.status], [action, 1, "error"]);
    assert.match(harness.last.reason, /disk full/);
  });
}

test("a service in unknown state is probed before its demotion", () => {
  const harness = new Harness();
  harness.run(operation("demote"));
  harness.state("stopped");
  harness.answer({ outcome: "done" });
  harness.state("stopped");
  assert.equal(harness.last.rc, 0);
  assert.deepEqual(harness.verbs, ["monitor", "demote", "monitor"]);
});

test("a demotion that has stopped a running service waits until it runs again", () => {
  const harness = new Harness();
  harness.run(operation("promote"));
  harness.answer({ outcome: "done" });
  harness.state("promoted");
  harness.run(operation("demote"));
  harness.answer({ outcome: "done" });
  harness.state("stopped");
  assert.equal(harness.results.length, 1);
  harness.tickTo(harness.nowMs + READ_BACK_FIRST_MS);
  harness.state("running");
  assert.equal(harness.last.rc, 0);
});

test("a stop of a service that the host never started needs no check; an agent's stop is verified", () => {
  const harness = new Harness();
  harness.run(operation("stop"));
  harness.answer({ outcome: "state", state: "stopped", reason: "It was never started here." });
  assert.deepEqual(harness.verbs, ["stop"]);
  assert.equal(harness.last.rc, 0);
  harness.run(operation("stop"));
  harness.answer({ outcome: "done" });
  assert.deepEqual(harness.verbs, ["stop", "stop", "monitor"]);
});

test("operations of one resource wait for one another, those of another do not", () => {
  const harness = new Harness();
  harness.run(operation("stop"));
  harness.run(operation("monitor"));
  harness.run(operation("stop", { id: "db" }));
  assert.deepEqual(
    harness.calls.map((call) => `${call.resource.id} ${call.verb}`),
    ["web stop", "db stop"],
  );
});

test("a full queue refuses with a message", () => {
  const harness = new Harness();
  for (let i = 0; i <= MAX_QUEUED + 1; i++) harness.run(operation("monitor"));
  assert.equal(harness.last.status, "error");
  assert.match(harness.last.reason, /operations wait for web/);
});

test("OCF scripts are trusted, since their start waits until the service works", () => {
  const harness = new Harness();
  const resource = { id: "ip", class: "ocf", provider: "heartbeat", type: "IPaddr2" };
  harness.run(operation("start", { id: "ip", resource }));
  harness.answer({ outcome: "done" });
  assert.deepEqual(harness.verbs, ["start"]);
  assert.equal(harness.last.rc, 0);
});

test("a fence device is checked, not started; its probe and its stop need no call", () => {
  const harness = new Harness();
  const resource = { id: "power", class: "stonith", type: "systole:dummy" };
  harness.run(operation("monitor", { id: "power", resource, expected: 7 }));
  assert.equal(harness.last.rc, 7);
  harness.run(operation("start", { id: "power", resource }));
  assert.equal(harness.checks.length, 1);
  harness.give({
    type: "plugin-outcome",
    kind: "fence-device",
    id: harness.checks[0] ?? 0,
    outcome: { outcome: "done" },
  });
  assert.equal(harness.last.rc, 0);
  harness.run(operation("stop", { id: "power", resource }));
  assert.equal(harness.last.rc, 0);
  assert.equal(harness.checks.length, 1);
  assert.deepEqual(harness.executor.active, []);
});

test("a notification changes nothing about what runs here", () => {
  const harness = new Harness();
  harness.run(operation("notify"));
  harness.answer({ outcome: "done" });
  assert.deepEqual(harness.executor.active, []);
  harness.run(operation("start"));
  harness.state("stopped");
  harness.answer({ outcome: "done" });
  harness.state("running");
  harness.run(operation("notify"));
  harness.answer({ outcome: "done" });
  assert.deepEqual(harness.executor.active, ["web"]);
});

test("the executor is quiet while it only starts a connection", () => {
  const harness = new Harness();
  const resource = { id: "r1", class: "ocf", provider: "pacemaker", type: "remote" };
  harness.run(operation("start", { id: "r1", resource }));
  assert.deepEqual([harness.verbs, harness.results, harness.executor.isQuiet], [["start"], [], true]);

  harness.run(operation("start"));
  assert.equal(harness.executor.isQuiet, false, "the start of a service counts");
});
