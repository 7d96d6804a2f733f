// Tests operations that go wrong: timeouts, agents' errors, and plugins that crash. harness.ts has the fixtures.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { AgentOutcome } from "../../../../runtime/services/calls.ts";
import { ABORT_GRACE_MS } from "../../../../runtime/services/executor/resource-state.ts";
import { READ_BACK_FIRST_MS } from "../../../../runtime/services/executor/run.ts";
import { Harness, operation } from "./harness.ts";

test("at the deadline the call is aborted, the result is a timeout, and a late outcome is dropped", () => {
  const harness = new Harness();
  harness.run(operation("stop", { timeoutMs: 5000 }));
  const [call] = harness.calls;
  assert.equal(call?.timeoutMs, 5000);
  harness.tickTo(6000);
  assert.deepEqual(harness.aborted, [call?.id]);
  assert.equal(harness.last.status, "timeout");
  assert.match(harness.last.reason, /stop of web did not end within 5000 ms/);
  harness.run(operation("stop"));
  assert.equal(harness.calls.length, 1, "the aborted call is still out, so nothing else is called for this resource");
  harness.give({ type: "plugin-outcome", kind: "resource-agent", id: call?.id ?? 0, outcome: { outcome: "done" } });
  assert.equal(harness.results.length, 1);
  assert.equal(harness.calls.length, 2);
});

test("a stop that the monitor cannot confirm names the monitor's error, although the last read is cut short", () => {
  const harness = new Harness();
  harness.run(operation("stop", { timeoutMs: 1_500 }));
  const startedMs = harness.nowMs;
  harness.answer({ outcome: "done" });
  harness.answer({ outcome: "error", code: "generic", reason: "controller offline" });
  harness.tickTo(startedMs + READ_BACK_FIRST_MS);
  harness.answer({ outcome: "timeout", reason: "cut short" });
  harness.tickTo(startedMs + 1_500);

  assert.equal(harness.last.status, "timeout");
  assert.match(harness.last.reason, /has returned, but its monitor .*controller offline$/);
});

test("an aborted call that never returns blocks the next one for a bounded time", () => {
  const harness = new Harness();
  harness.run(operation("stop", { timeoutMs: 5000 }));
  harness.tickTo(6000);
  harness.run(operation("stop"));
  harness.tickTo(6000 + ABORT_GRACE_MS);
  assert.equal(harness.calls.length, 2);
});

test("an agent's errors become OCF exit codes", () => {
  const codes = { generic: 1, arguments: 2, unimplemented: 3, privileges: 4, "not-installed": 5, "not-configured": 6 };
  for (const [code, rc] of Object.entries(codes)) {
    const harness = new Harness();
    harness.run(operation("stop"));
    const known = code as keyof typeof codes;
    harness.answer({ outcome: "error", code: known, reason: "no" });
    harness.state("running");
    assert.equal(harness.last.rc, rc);
    assert.equal(harness.last.reason, "no");
  }
});

test("a call to a crashed plugin is retried while there is time", () => {
  const died: AgentOutcome = { outcome: "unknown", reason: "the plugin died" };
  for (const intervalMs of [0, 10_000]) {
    const harness = new Harness();
    harness.run(operation("monitor", { expected: 7, intervalMs }));
    harness.answer(died);
    assert.equal(harness.results.length, 0);
    harness.tickTo(harness.nowMs + READ_BACK_FIRST_MS);
    harness.state("running");
    assert.equal(harness.last.rc, 0);
  }
  const harness = new Harness();
  harness.run(operation("monitor", { timeoutMs: 5_000 }));
  harness.answer(died);
  harness.tickTo(harness.nowMs + 5_000);
  assert.match(harness.last.reason, /did not end within 5000 ms; last read: the plugin died/);
});

test("after a plugin crash the state is checked: a start is retried once, a stop until the timeout", () => {
  const died: AgentOutcome = { outcome: "unknown", reason: "the plugin died" };
  const harness = new Harness();
  harness.run(operation("start"));
  harness.state("stopped");
  for (let time = 0; time < 2; time += 1) {
    harness.answer(died);
    harness.state("stopped");
    harness.tickTo(harness.nowMs + 100);
  }
  assert.deepEqual(harness.verbs, ["monitor", "start", "monitor", "start", "monitor"]);
  assert.match(harness.last.reason, /had no answer twice/);
  harness.run(operation("stop"));
  for (let time = 0; time < 5; time += 1) {
    harness.answer(died);
    harness.state("running");
    harness.tickTo(harness.nowMs + 1_000);
  }
  assert.equal(harness.results.length, 1);
  harness.answer(died);
  harness.state("stopped");
  assert.equal(harness.last.rc, 0);
});

test("a failed stop is no failure if nothing runs", () => {
  const harness = new Harness();
  for (const code of ["generic", "privileges", "not-configured"] as const) {
    harness.run(operation("stop"));
    harness.answer({ outcome: "error", code, reason: "no" });
    harness.state("stopped");
    assert.deepEqual([harness.last.rc, harness.last.status], [0, "done"]);
  }
  harness.run(operation("stop"));
  harness.answer({ outcome: "error", code: "generic", reason: "no" });
  harness.answer({ outcome: "error", code: "privileges", reason: "neither" });
  assert.deepEqual([harness.last.rc, harness.last.reason], [1, "no"]);
});

test("a failure of a promoted service has exit code 9", () => {
  const harness = new Harness();
  harness.run(operation("monitor", { expected: 7 }));
  harness.state("promoted");
  assert.equal(harness.last.rc, 8);
  harness.run(operation("monitor"));
  harness.state("failed");
  assert.equal(harness.last.rc, 9);
});

test("an operation that times out before it may begin has not failed", () => {
  const harness = new Harness();
  harness.give({ type: "activation", allowed: undefined });
  harness.run(operation("start"));
  harness.state("stopped");
  harness.tickTo(harness.nowMs + 20_000);
  assert.equal(harness.last.status, "cancelled");
  assert.deepEqual(harness.verbs, ["monitor"]);
});
