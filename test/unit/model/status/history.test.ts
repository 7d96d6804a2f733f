// Tests what a status says of the histories that the executor writes.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Element } from "../../../../runtime/kernel/cib/element.ts";
import { readHistory } from "../../../../runtime/model/status/history.ts";
import { recordPending, recordResult } from "../../../../runtime/services/executor/history.ts";

/**
 * An operation with its exit code. Without a result, it is pending. 0 is success, 1 an error, 7 "not running", 8
 * "promoted" and 9 "failed while promoted".
 */
type Call = readonly [action: string, result?: number, expected?: number, intervalMs?: number];

function statusAfter(...calls: Call[]) {
  let history: Element | undefined;
  for (const [index, [action, rc, expected = 0, intervalMs = 0]] of calls.entries()) {
    const operation = {
      transitionKey: `1:${index}:${expected}:run`,
      operationKey: `db_${action}_${intervalMs}`,
      resource: { id: "db", class: "ocf", provider: "a", type: "b" },
      action,
      intervalMs,
      timeoutMs: 1000,
      startDelayMs: 0,
      parameters: {},
      meta: {},
    };
    const begun = { operation, node: 1, incarnation: 1, startedEpochMs: 1000 * (index + 1) };
    history = recordPending(history, begun, "n1", () => "");
    if (rc === undefined) continue;

    const result = { ...begun, callId: index + 1, rc, reason: "", execTimeMs: 0, queueTimeMs: 0 };
    history = recordResult(history, { ...result, status: "done" }, "n1", () => "");
  }

  assert.ok(history);
  const context = { promotable: true, failureTimeoutMs: 0, epochMs: 0, fencing: false };
  const { activity, failedOperations } = readHistory(history, "n1", context);
  return { ...activity, failures: failedOperations.map(({ operation }) => operation) };
}

const CLEAN = { node: "n1", role: "Unpromoted", failed: false, blocked: false, failures: [] };

test("a resource whose stop has failed may still run, and is blocked without fencing", () => {
  const status = statusAfter(["start", 0], ["stop", 1]);
  assert.deepEqual(status, { ...CLEAN, failed: true, blocked: true, failures: ["stop"] });
});

test("a probe fails with an error, but not by finding the resource", () => {
  assert.deepEqual(statusAfter(["monitor", 1, 7]), { ...CLEAN, failed: true, failures: ["probe"] });
  assert.deepEqual(statusAfter(["monitor", 0, 7]), CLEAN);
});

test("a start in flight is shown as such", () => {
  assert.deepEqual(statusAfter(["monitor", 7, 7], ["start"]), { ...CLEAN, pending: "starting" });
});

test("a restart ends a failure, which stays listed", () => {
  const status = statusAfter(["start", 0], ["monitor", 7, 0, 10_000], ["stop", 0], ["start", 0]);
  assert.deepEqual(status, { ...CLEAN, failures: ["monitor"] });
});

test("so does a demote, which is all that on-fail=demote asks for", () => {
  const status = statusAfter(["promote", 0], ["monitor", 9, 8, 10_000], ["demote", 0]);
  assert.deepEqual(status, { ...CLEAN, failures: ["monitor"] });
});
