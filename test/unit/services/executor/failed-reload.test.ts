// Tests failed reloads: the service is checked, and recovered only if it no longer runs.

import assert from "node:assert/strict";
import { test } from "node:test";
import { element } from "../../../../runtime/kernel/cib/element.ts";
import { RESTART_REQUESTED } from "../../../../runtime/model/edits/restart.ts";
import { failedReloads } from "../../../../runtime/model/history/failed-reload.ts";
import type { AgentOutcome } from "../../../../runtime/services/calls.ts";
import { recordResult } from "../../../../runtime/services/executor/history.ts";
import type { ExitStatus } from "../../../../runtime/services/executor/ocf.ts";
import { OperationRun, RELOAD_READ_BACK_MS } from "../../../../runtime/services/executor/run.ts";
import type { Operation } from "../../../../runtime/services/operation.ts";

const TIMEOUT_MS = 20_000;
const TYPO: AgentOutcome = { outcome: "error", code: "arguments", reason: "typo" };
const RUNNING: AgentOutcome = { outcome: "state", state: "running" };

function reload(provider = "systole"): Operation {
  return {
    transitionKey: "1:2:0:coordinator",
    operationKey: "web_reload-agent_0",
    resource: { id: "web", class: "ocf", provider, type: "nginx" },
    action: "reload-agent",
    intervalMs: 0,
    startDelayMs: 0,
    timeoutMs: TIMEOUT_MS,
    parameters: {},
    meta: {},
  };
}

/** The exit status after exactly these outcomes of the agent. */
function exitStatusAfter(operation: Operation, ...outcomes: readonly AgentOutcome[]): ExitStatus {
  const run = new OperationRun(operation, false, 0);
  let next = run.begin(undefined, 0);
  for (const outcome of outcomes) {
    assert.equal(next.next, "call");
    next = run.outcome(outcome, 0);
    if (next.next === "pause") next = run.resume(next.untilMs);
  }
  assert.ok(next.next === "end");
  return next.exit;
}

function historyAfter(operation: Operation, exitStatus: ExitStatus) {
  const result = {
    operation,
    ...exitStatus,
    node: 1,
    incarnation: 1,
    callId: 1,
    startedEpochMs: 0,
    execTimeMs: 0,
    queueTimeMs: 0,
  };
  return recordResult(undefined, result, "n1", () => "digest");
}

function recorded(operation: Operation, exitStatus: ExitStatus): readonly string[] {
  const history = historyAfter(operation, exitStatus);
  const parents = ["lrm_resources", "lrm", "node_state", "status", "cib"];
  const cib = parents.reduce((child, name) => element(name, {}, [child]), history);
  return failedReloads(cib).map(({ resource, node, reason }) => `${resource} ${node} ${reason}`);
}

test("a service that still runs is not recovered, and the history keeps the error", () => {
  const gone: AgentOutcome = { outcome: "unknown", reason: "typo" };
  for (const outcomes of [
    [TYPO, RUNNING],
    [TYPO, { outcome: "state", state: "promoted" } as const],
    [gone, gone, RUNNING],
  ]) {
    const exitStatus = exitStatusAfter(reload(), ...outcomes);
    assert.deepEqual(exitStatus, { rc: 0, status: "done", reason: "typo" });
    assert.deepEqual(recorded(reload(), exitStatus), ["web n1 typo"]);
  }
  assert.deepEqual(recorded(reload(), exitStatusAfter(reload(), { outcome: "done" })), []);
});

test("a service that the reload has broken fails with the reload's error", () => {
  for (const state of ["stopped", "failed"] as const) {
    const exitStatus = exitStatusAfter(reload(), TYPO, { outcome: "state", state });
    assert.deepEqual(exitStatus, { rc: 2, status: "done", reason: "typo" });
    assert.deepEqual(recorded(reload(), exitStatus), []);
  }
});

test("a reload gets its whole timeout, and the service is checked even after that", () => {
  const run = new OperationRun(reload(), false, 0);
  assert.deepEqual(run.begin(undefined, 0), { next: "call", verb: "reload", timeoutMs: TIMEOUT_MS });
  const next = run.outcome({ outcome: "timeout", reason: "late" }, TIMEOUT_MS);
  assert.deepEqual(next, { next: "call", verb: "monitor", timeoutMs: RELOAD_READ_BACK_MS });
});

test("scripts fail as under Pacemaker", () => {
  const script = reload("heartbeat");
  assert.equal(exitStatusAfter(script, { outcome: "exit", code: 1, reason: "" }).rc, 1);
  assert.deepEqual(recorded(script, exitStatusAfter(script, { outcome: "exit", code: 0, reason: "chatter" })), []);
});

test("a plugin that cannot reload is restarted, and has not failed", () => {
  const exitStatus = exitStatusAfter(reload(), { outcome: "error", code: "unimplemented", reason: "no reload" });
  const entries = historyAfter(reload(), exitStatus).children.map(({ attributes }) => attributes);
  assert.deepEqual(
    entries.map((entry) => [entry["id"], entry["rc-code"], entry["op-digest"]]),
    [["web_last_0", "0", RESTART_REQUESTED]],
  );
  assert.deepEqual(recorded(reload(), exitStatus), []);
});
