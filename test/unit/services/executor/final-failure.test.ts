// Tests that a start ends as soon as its monitor reports a failure as final. `stepAfter` answers the action and its
// first read-back, and returns the operation's status, or "pause" if it goes on polling.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { AgentOutcome } from "../../../../runtime/services/calls.ts";
import { OperationRun } from "../../../../runtime/services/executor/run.ts";

const RESOURCE = { id: "db", class: "ocf", provider: "systole", type: "systemd-unit" };
const FAILED = { outcome: "state", state: "failed", reason: "exit-code" } as const;

function stepAfter(action: "start" | "stop", act: AgentOutcome, read: AgentOutcome): string {
  const operation = { resource: RESOURCE, action, intervalMs: 0, timeoutMs: 60_000, parameters: {}, meta: {} };
  const run = new OperationRun({ ...operation, transitionKey: "", operationKey: "", startDelayMs: 0 }, false, 0);
  run.begin({ rc: 7, atMs: 0 }, 0);
  run.outcome(act, 1);
  const next = run.outcome(read, 2);
  return next.next === "end" ? next.exit.status : next.next;
}

test("only a final failure after a completed start ends the operation early", () => {
  const final = { ...FAILED, final: true } as const;
  assert.equal(stepAfter("start", { outcome: "done" }, final), "error");
  assert.equal(stepAfter("start", { outcome: "done" }, FAILED), "pause");
  assert.equal(stepAfter("start", { outcome: "unknown", reason: "the plugin has died" }, final), "pause");
  assert.equal(stepAfter("stop", { outcome: "done" }, final), "pause");
});
