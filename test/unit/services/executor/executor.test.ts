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
import type { Operation, OperationResult } from "../../../../runtime/services/messages.ts";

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
class Bench {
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
  const bench = new Bench();
  bench.run(operation("monitor", { expected: 7 }));
  bench.state("stopped");
  assert.equal(bench.last.rc, 7);
  bench.run(operation("start"));
  bench.answer({ outcome: "done" });
  bench.state("running");
  assert.deepEqual(bench.verbs, ["monitor", "start", "monitor"]);
  assert.equal(bench.last.rc, 0);
  assert.equal(bench.last.status, "done");
});

test("a start of a resource in unknown state probes first, and does nothing if it already runs", () => {
  const bench = new Bench();
  bench.run(operation("start"));
  bench.state("running");
  assert.deepEqual(bench.verbs, ["monitor"]);
  assert.equal(bench.last.rc, 0);
});

test("a start succeeds only when a monitor finds it running, however long that takes within the timeout", () => {
  const bench = new Bench();
  bench.run(operation("start", { timeoutMs: 10_000 }));
  bench.state("stopped");
  bench.answer({ outcome: "done" });
  bench.state("stopped");
  assert.equal(bench.results.length, 0);
  assert.equal(bench.executor.deadlineMs(), bench.nowMs + READ_BACK_FIRST_MS);
  bench.tickTo(bench.nowMs + READ_BACK_FIRST_MS);
  bench.state("failed");
  bench.tickTo(bench.nowMs + 2 * READ_BACK_FIRST_MS);
  bench.state("running");
  assert.equal(bench.last.rc, 0);
  assert.deepEqual(bench.verbs, ["monitor", "start", "monitor", "monitor", "monitor"]);
});

test("a promoted service that has ended, or failed, is demoted without waiting for it", () => {
  for (const [before, after, rc, status] of [
    ["stopped", "stopped", 0, "done"],
    ["failed", "stopped", 0, "done"],
    ["failed", "failed", 1, "error"],
  ] as const) {
    const bench = new Bench();
    bench.run(operation("promote"));
    bench.answer({ outcome: "done" });
    bench.state("promoted");
    bench.run(operation("monitor", { expected: 8 }));
    bench.state(before);
    bench.run(operation("demote"));
    bench.answer({ outcome: "done" });
    bench.state(after);
    assert.deepEqual([bench.last.rc, bench.last.status], [rc, status]);
    assert.equal(bench.results.length, 3);
  }
});

for (const [action, before, after] of [
  ["promote", "running", "failed"],
  ["promote", "running", "stopped"],
  ["demote", "promoted", "failed"],
] as const) {
  test(`a ${action} that is read back as ${after} fails at once, with the monitor's reason`, () => {
    const bench = new Bench();
    bench.run(operation("monitor", { expected: before === "promoted" ? 8 : 0 }));
    bench.state(before);
    bench.run(operation(action));
    bench.answer({ outcome: "done" });
    bench.answer({ outcome: "state", state: after, reason: "disk full" });
    assert.deepEqual([bench.last.operation.action, bench.last.rc, bench.last.status], [action, 1, "error"]);
    assert.match(bench.last.reason, /disk full/);
  });
}

test("a service in unknown state is probed before its demotion", () => {
  const bench = new Bench();
  bench.run(operation("demote"));
  bench.state("stopped");
  bench.answer({ outcome: "done" });
  bench.state("stopped");
  assert.equal(bench.last.rc, 0);
  assert.deepEqual(bench.verbs, ["monitor", "demote", "monitor"]);
});

test("a demotion that has stopped a running service waits until it runs again", () => {
  const bench = new Bench();
  bench.run(operation("promote"));
  bench.answer({ outcome: "done" });
  bench.state("promoted");
  bench.run(operation("demote"));
  bench.answer({ outcome: "done" });
  bench.state("stopped");
  assert.equal(bench.results.length, 1);
  bench.tickTo(bench.nowMs + READ_BACK_FIRST_MS);
  bench.state("running");
  assert.equal(bench.last.rc, 0);
});

test("a stop of a service that the host never started needs no check; an agent's stop is verified", () => {
  const bench = new Bench();
  bench.run(operation("stop"));
  bench.answer({ outcome: "state", state: "stopped", reason: "It was never started here." });
  assert.deepEqual(bench.verbs, ["stop"]);
  assert.equal(bench.last.rc, 0);
  bench.run(operation("stop"));
  bench.answer({ outcome: "done" });
  assert.deepEqual(bench.verbs, ["stop", "stop", "monitor"]);
});

test("at the deadline the call is aborted, the result is a timeout, and a late outcome is dropped", () => {
  const bench = new Bench();
  bench.run(operation("stop", { timeoutMs: 5000 }));
  const [call] = bench.calls;
  assert.equal(call?.timeoutMs, 5000);
  bench.tickTo(6000);
  assert.deepEqual(bench.aborted, [call?.id]);
  assert.equal(bench.last.status, "timeout");
  assert.match(bench.last.reason, /stop of web did not end within 5000 ms/);
  bench.run(operation("stop"));
  assert.equal(bench.calls.length, 1, "the aborted call is still out, so nothing else is called for this resource");
  bench.give({ type: "plugin-outcome", kind: "resource-agent", id: call?.id ?? 0, outcome: { outcome: "done" } });
  assert.equal(bench.results.length, 1);
  assert.equal(bench.calls.length, 2);
});

test("an aborted call that never returns blocks the next one for a bounded time", () => {
  const bench = new Bench();
  bench.run(operation("stop", { timeoutMs: 5000 }));
  bench.tickTo(6000);
  bench.run(operation("stop"));
  bench.tickTo(6000 + ABORT_GRACE_MS);
  assert.equal(bench.calls.length, 2);
});

test("operations of one resource wait for one another, those of another do not", () => {
  const bench = new Bench();
  bench.run(operation("stop"));
  bench.run(operation("monitor"));
  bench.run(operation("stop", { id: "db" }));
  assert.deepEqual(
    bench.calls.map((call) => `${call.resource.id} ${call.verb}`),
    ["web stop", "db stop"],
  );
});

test("a full queue refuses with a message", () => {
  const bench = new Bench();
  for (let i = 0; i <= MAX_QUEUED + 1; i++) bench.run(operation("monitor"));
  assert.equal(bench.last.status, "error");
  assert.match(bench.last.reason, /operations wait for web/);
});

test("errors become OCF exit codes; a crashed plugin gives no result", () => {
  const codes = { generic: 1, arguments: 2, unimplemented: 3, privileges: 4, "not-installed": 5, "not-configured": 6 };
  for (const [code, rc] of Object.entries(codes)) {
    const bench = new Bench();
    bench.run(operation("stop"));
    const known = code as keyof typeof codes;
    bench.answer({ outcome: "error", code: known, reason: "no" });
    bench.state("running");
    assert.equal(bench.last.rc, rc);
    assert.equal(bench.last.reason, "no");
  }
});

test("a call to a crashed plugin is retried while there is time", () => {
  const died: AgentOutcome = { outcome: "unknown", reason: "the plugin died" };
  for (const intervalMs of [0, 10_000]) {
    const bench = new Bench();
    bench.run(operation("monitor", { expected: 7, intervalMs }));
    bench.answer(died);
    assert.equal(bench.results.length, 0);
    bench.tickTo(bench.nowMs + READ_BACK_FIRST_MS);
    bench.state("running");
    assert.equal(bench.last.rc, 0);
  }
  const bench = new Bench();
  bench.run(operation("monitor", { timeoutMs: 5_000 }));
  bench.answer(died);
  bench.tickTo(bench.nowMs + 5_000);
  assert.match(bench.last.reason, /did not end within 5000 ms; last read: the plugin died/);
});

test("after a plugin crash the state is checked: a start is retried once, a stop until the timeout", () => {
  const died: AgentOutcome = { outcome: "unknown", reason: "the plugin died" };
  const bench = new Bench();
  bench.run(operation("start"));
  bench.state("stopped");
  for (let time = 0; time < 2; time += 1) {
    bench.answer(died);
    bench.state("stopped");
    bench.tickTo(bench.nowMs + 100);
  }
  assert.deepEqual(bench.verbs, ["monitor", "start", "monitor", "start", "monitor"]);
  assert.match(bench.last.reason, /had no answer twice/);
  bench.run(operation("stop"));
  for (let time = 0; time < 5; time += 1) {
    bench.answer(died);
    bench.state("running");
    bench.tickTo(bench.nowMs + 1_000);
  }
  assert.equal(bench.results.length, 1);
  bench.answer(died);
  bench.state("stopped");
  assert.equal(bench.last.rc, 0);
});

test("a failed stop is no failure if nothing runs", () => {
  const bench = new Bench();
  for (const code of ["generic", "privileges", "not-configured"] as const) {
    bench.run(operation("stop"));
    bench.answer({ outcome: "error", code, reason: "no" });
    bench.state("stopped");
    assert.deepEqual([bench.last.rc, bench.last.status], [0, "done"]);
  }
  bench.run(operation("stop"));
  bench.answer({ outcome: "error", code: "generic", reason: "no" });
  bench.answer({ outcome: "error", code: "privileges", reason: "neither" });
  assert.deepEqual([bench.last.rc, bench.last.reason], [1, "no"]);
});

test("a failure of a promoted service has exit code 9", () => {
  const bench = new Bench();
  bench.run(operation("monitor", { expected: 7 }));
  bench.state("promoted");
  assert.equal(bench.last.rc, 8);
  bench.run(operation("monitor"));
  bench.state("failed");
  assert.equal(bench.last.rc, 9);
});

test("a recurring monitor right after the start reuses the last check, then reports only changes", () => {
  const bench = new Bench();
  bench.run(operation("start"));
  bench.state("stopped");
  bench.answer({ outcome: "done" });
  bench.state("running");
  const readAt = bench.nowMs;
  bench.run(operation("monitor", { intervalMs: 10_000 }));
  assert.equal(bench.calls.length, 3, "no call was needed");
  assert.equal(bench.last.operation.intervalMs, 10_000);
  assert.equal(bench.last.rc, 0);
  const reported = bench.results.length;
  bench.tickTo(readAt + 10_000);
  bench.state("running");
  assert.equal(bench.results.length, reported);
  bench.tickTo(readAt + 20_000);
  bench.state("stopped");
  assert.equal(bench.results.length, reported + 1);
  assert.equal(bench.last.rc, 7);
  bench.tickTo(readAt + 30_000);
  bench.state("stopped");
  assert.equal(bench.results.length, reported + 1);
});

test("a recurring monitor of a resource in unknown state runs at once", () => {
  const bench = new Bench();
  bench.run(operation("monitor", { intervalMs: 10_000 }));
  assert.deepEqual(bench.verbs, ["monitor"]);
  bench.state("running");
  assert.equal(bench.last.rc, 0);
});

test("a state change ends recurring monitors, including one in progress", () => {
  const bench = new Bench();
  bench.run(operation("monitor", { intervalMs: 10_000 }));
  bench.state("running");
  bench.tickTo(bench.nowMs + 10_000);
  bench.run(operation("stop"));
  bench.state("stopped");
  assert.equal(bench.results.length, 1, "the monitor's word is not reported any more");
  assert.deepEqual(bench.verbs, ["monitor", "monitor", "stop"]);
  bench.answer({ outcome: "done" });
  bench.state("stopped");
  assert.equal(bench.executor.deadlineMs(), undefined);
  const [history] = bench.executor.lrm.children[0]?.children ?? [];
  assert.deepEqual(
    history?.children.map((entry) => entry.attributes["id"]),
    ["web_last_0"],
  );
});

test("a cancelled monitor is gone, from the history too", () => {
  const bench = new Bench();
  const monitor = operation("monitor", { intervalMs: 10_000 });
  bench.run(monitor);
  bench.state("running");
  bench.give({ type: "operation-cancel", resource: "web", operationKey: monitor.operationKey });
  assert.equal(bench.executor.deadlineMs(), undefined);
  assert.equal(bench.executor.lrm.children[0]?.children[0]?.children.length, 0);
});

test("results are reported to a new coordinator until they are acknowledged", () => {
  const bench = new Bench();
  bench.run(operation("monitor", { expected: 7 }));
  bench.state("stopped");
  const again = () => bench.give({ type: "report-again" }).filter((effect) => effect.type === "operation-result");
  assert.equal(again().length, 1);
  bench.give({ type: "operation-noted", callId: bench.last.callId });
  assert.equal(again().length, 0);
});

test("the same request twice is carried out once", () => {
  const bench = new Bench();
  const stop = operation("stop");
  bench.run(stop);
  bench.run(stop);
  bench.answer({ outcome: "done" });
  bench.state("stopped");
  bench.run(stop);
  assert.equal(bench.results.length, 1);
  assert.deepEqual(bench.verbs, ["stop", "monitor"]);
});

test("OCF scripts are trusted, since their start waits until the service works", () => {
  const bench = new Bench();
  const resource = { id: "ip", class: "ocf", provider: "heartbeat", type: "IPaddr2" };
  bench.run(operation("start", { id: "ip", resource }));
  bench.answer({ outcome: "done" });
  assert.deepEqual(bench.verbs, ["start"]);
  assert.equal(bench.last.rc, 0);
});

test("a fence device is checked, not started; its probe and its stop need no call", () => {
  const bench = new Bench();
  const resource = { id: "power", class: "stonith", type: "systole:dummy" };
  bench.run(operation("monitor", { id: "power", resource, expected: 7 }));
  assert.equal(bench.last.rc, 7);
  bench.run(operation("start", { id: "power", resource }));
  assert.equal(bench.checks.length, 1);
  bench.give({ type: "plugin-outcome", kind: "fence-device", id: bench.checks[0] ?? 0, outcome: { outcome: "done" } });
  assert.equal(bench.last.rc, 0);
  bench.run(operation("stop", { id: "power", resource }));
  assert.equal(bench.last.rc, 0);
  assert.equal(bench.checks.length, 1);
  assert.deepEqual(bench.executor.active, []);
});

test("a notification changes nothing about what runs here", () => {
  const bench = new Bench();
  bench.run(operation("notify"));
  bench.answer({ outcome: "done" });
  assert.deepEqual(bench.executor.active, []);
  bench.run(operation("start"));
  bench.state("stopped");
  bench.answer({ outcome: "done" });
  bench.state("running");
  bench.run(operation("notify"));
  bench.answer({ outcome: "done" });
  assert.deepEqual(bench.executor.active, ["web"]);
});

test("the history has Pacemaker's ids: last, last_failure, and a recurring operation under its key", () => {
  const bench = new Bench();
  bench.run(operation("start"));
  bench.state("running");
  bench.run(operation("monitor", { intervalMs: 10_000 }));
  bench.state("running");
  bench.tickTo(bench.nowMs + 10_000);
  bench.state("failed");
  const entries = () => bench.executor.lrm.children[0]?.children[0]?.children ?? [];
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
  const bench = new Bench();
  bench.give({ type: "activation", allowed: undefined });
  bench.run(operation("start"));
  bench.state("stopped");
  assert.deepEqual(bench.verbs, ["monitor"]);
  bench.give({ type: "activation", allowed: true });
  assert.deepEqual(bench.verbs, ["monitor", "start"]);
  bench.answer({ outcome: "done" });
  bench.state("running");
  bench.give({ type: "activation", allowed: undefined });
  bench.run(operation("promote"));
  bench.give({ type: "activation", allowed: false });
  assert.equal(bench.last.status, "cancelled");
  bench.run(operation("stop"));
  assert.equal(bench.verbs.at(-1), "stop", "what ends something is always done");
  const [history] = bench.executor.lrm.children[0]?.children ?? [];
  assert.equal(history?.children[0]?.attributes["operation"], "start", "what was not begun left no trace");
});

test("the operation sync lists pending operations, after the unacknowledged results", () => {
  const bench = new Bench();
  bench.run(operation("monitor", { expected: 7 }));
  bench.state("stopped");
  bench.run(operation("start"));
  bench.run(operation("monitor", { intervalMs: 10_000 }));
  const called = () =>
    bench.give({ type: "report-again" }).map((effect) => {
      if (effect.type === "operations-under-way") return effect.operations.map(({ operationKey }) => operationKey);
      return effect.type === "operation-result" ? effect.result.operation.operationKey : effect.type;
    });
  assert.deepEqual(called(), ["web_monitor_0", ["web_start_0", "web_monitor_10000"]]);
  bench.answer({ outcome: "done" });
  bench.state("running");
  bench.tickTo(bench.nowMs);
  bench.state("running");
  const results = ["web_monitor_0", "web_start_0", "web_monitor_10000"];
  assert.deepEqual(called(), [...results, []]);
});

test("a recurring monitor that ends before its first result reports that, so that the coordinator does not wait for it", () => {
  const bench = new Bench();
  bench.run(operation("monitor", { intervalMs: 10_000 }));
  bench.give({ type: "history-clear", resource: "web" });
  assert.equal(bench.last.status, "cancelled");
  assert.equal(bench.last.operation.intervalMs, 10_000);
  bench.state("running");
  assert.equal(bench.results.length, 1);
});

test("an operation that times out before it may begin has not failed", () => {
  const bench = new Bench();
  bench.give({ type: "activation", allowed: undefined });
  bench.run(operation("start"));
  bench.state("stopped");
  bench.tickTo(bench.nowMs + 20_000);
  assert.equal(bench.last.status, "cancelled");
  assert.deepEqual(bench.verbs, ["monitor"]);
});
