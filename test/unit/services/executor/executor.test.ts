import assert from "node:assert/strict";
import { test } from "node:test";
import type { AgentCall, AgentOutcome } from "../../../../runtime/services/calls.ts";
import {
  Executor,
  type ExecutorEffect,
  type ExecutorInput,
  MAX_QUEUED,
} from "../../../../runtime/services/executor/executor.ts";
import { ABORT_GRACE_MS } from "../../../../runtime/services/executor/resource-state.ts";
import { READ_BACK_FIRST_MS } from "../../../../runtime/services/executor/run.ts";
import type { Operation, OperationResult } from "../../../../runtime/services/operation.ts";

let count = 0;

function operation(action: string, more: Partial<Operation> & { expected?: number; id?: string } = {}): Operation {
  count += 1;
  const { expected = 0, id = "web", ...rest } = more;
  const intervalMs = rest.intervalMs ?? 0;
  return {
    transitionKey: `${count}:1:${expected}:0a0a0a0a-0000-0000-0000-000000000000`,
    operationKey: `${id}_${action}_${intervalMs}`,
    resource: { id, class: "ocf", provider: "systole", type: "process" },
    action,
    intervalMs,
    timeoutMs: 20_000,
    startDelayMs: 0,
    parameters: {},
    meta: {},
    ...rest,
  };
}

/** The executor under a clock that the test moves. */
class Harness {
  nowMs = 1000;
  readonly calls: AgentCall[] = [];
  readonly results: OperationResult[] = [];
  readonly aborted: number[] = [];
  readonly checks: number[] = [];
  readonly executor: Executor;

  constructor() {
    let id = 0;
    const nextCallId = () => {
      id += 1;
      return id;
    };
    this.executor = new Executor({ self: 1, name: "n1", incarnation: 7, digest: () => "digest", nextCallId });
    this.give({ type: "wall-clock", epochMs: 1_700_000_000_000 });
  }

  give(input: ExecutorInput): ExecutorEffect[] {
    const effects = this.executor.step(input, this.nowMs);
    for (const effect of effects) {
      if (effect.type === "plugin-call" && effect.kind === "resource-agent") this.calls.push(effect.call);
      else if (effect.type === "operation-result") this.results.push(effect.result);
      else if (effect.type === "plugin-abort") this.aborted.push(effect.id);
      else if (effect.type === "plugin-call") this.checks.push(effect.call.id);
    }
    return effects;
  }

  run(wanted: Operation): void {
    this.give({ type: "operation", operation: wanted });
  }

  /** Answers the last call. */
  answer(outcome: AgentOutcome): void {
    const call = this.calls.at(-1);
    assert(call !== undefined);
    this.give({ type: "plugin-outcome", kind: "resource-agent", id: call.id, outcome });
  }

  state(state: "running" | "promoted" | "stopped" | "failed"): void {
    this.answer({ outcome: "state", state });
  }

  tickTo(nowMs: number): void {
    this.nowMs = nowMs;
    this.give({ type: "tick" });
  }

  get verbs(): string[] {
    return this.calls.map((call) => call.verb);
  }

  get last(): OperationResult {
    const result = this.results.at(-1);
    assert(result !== undefined);
    return result;
  }
}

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

test("an aborted call that never returns blocks the next one for a bounded time", () => {
  const harness = new Harness();
  harness.run(operation("stop", { timeoutMs: 5000 }));
  harness.tickTo(6000);
  harness.run(operation("stop"));
  harness.tickTo(6000 + ABORT_GRACE_MS);
  assert.equal(harness.calls.length, 2);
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

test("errors become OCF exit codes; a crashed plugin gives no result", () => {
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

test("a recurring monitor that ends before its first result reports that, so that the coordinator does not wait for it", () => {
  const harness = new Harness();
  harness.run(operation("monitor", { intervalMs: 10_000 }));
  harness.give({ type: "history-clear", resource: "web" });
  assert.equal(harness.last.status, "cancelled");
  assert.equal(harness.last.operation.intervalMs, 10_000);
  harness.state("running");
  assert.equal(harness.results.length, 1);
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

test("the executor is quiet while it only starts a connection", () => {
  const harness = new Harness();
  const resource = { id: "r1", class: "ocf", provider: "pacemaker", type: "remote" };
  harness.run(operation("start", { id: "r1", resource }));
  assert.deepEqual([harness.verbs, harness.results, harness.executor.isQuiet], [["start"], [], true]);

  harness.run(operation("start"));
  assert.equal(harness.executor.isQuiet, false, "the start of a service counts");
});
