// Tests the entries of the operation history: their digests, degraded services, restarts, and guests. The expected
// digests are those that Pacemaker 2.1.5 wrote for the same agent and parameters.

import assert from "node:assert/strict";
import { test } from "node:test";
import { childNamed, withAttributes, withChildren } from "../../../../runtime/kernel/cib/element.ts";
import { RESTART_REQUESTED } from "../../../../runtime/model/edits/restart.ts";
import { digestText, filterForDigest } from "../../../../runtime/model/history/digest-text.ts";
import { md5Hex } from "../../../../runtime/os/md5.ts";
import { isFailure, recordResult, withNotes } from "../../../../runtime/services/executor/history.ts";
import type { Operation, OperationResult } from "../../../../runtime/services/operation.ts";

const digest = ({ parameters, meta }: Operation): string => {
  const named = Object.entries(meta).map(([name, value]) => [`CRM_meta_${name}`, value] as const);
  return md5Hex(digestText(filterForDigest(new Map([...Object.entries(parameters), ...named]))));
};

function result(action: string, intervalMs: number, rc: number, expected: number, parameters = {}): OperationResult {
  const operation: Operation = {
    transitionKey: `4:2:${expected}:ed6b6e22-831d-40c6-9f96-bb283bc34b30`,
    operationKey: `env_${action}_${intervalMs}`,
    resource: { id: "env", class: "ocf", provider: "lab", type: "envprobe" },
    action,
    intervalMs,
    timeoutMs: 20_000,
    startDelayMs: 0,
    parameters: { p1: "a b", passwd: "geheim", ...parameters },
    meta: { timeout: "20000", ...(intervalMs > 0 ? { interval: `${intervalMs}` } : {}) },
  };
  const times = { startedEpochMs: 0, execTimeMs: 1, queueTimeMs: 0 };
  const noted = withNotes(operation, { restart: ["passwd", "p2"], secret: ["passwd"] });
  return { operation: noted, node: 1, incarnation: 1, callId: 1, rc, status: "done", reason: "half full", ...times };
}

function recorded(id: string, of: OperationResult): Readonly<Record<string, string>> {
  return childNamed(recordResult(undefined, of, "n1", digest), "lrm_rsc_op", id)?.attributes ?? {};
}

test("the digests are those of Pacemaker", () => {
  const promoted = recorded("env_last_0", result("promote", 0, 0, 0));
  assert.equal(promoted["op-digest"], "11ff248a42b20f94cc752c13fda686de");
  assert.equal(promoted["op-force-restart"], " passwd p2 ");
  assert.equal(promoted["op-restart-digest"], "80c8a839ff94ce24e7f599067a3c56bd");
  assert.equal(promoted["op-secure-params"], " passwd ");
  assert.equal(promoted["op-secure-digest"], "93dea128e649690c05b59dbdc2d47011");
  const monitored = recorded("env_monitor_5000", result("monitor", 5000, 8, 8, { OCF_CHECK_LEVEL: "10" }));
  assert.equal(monitored["op-digest"], "d74db11b904816f8b0f94488ba561056");
  assert.equal(monitored["op-force-restart"], undefined);
  assert.equal(monitored["op-secure-digest"], "ad5758ca70898b9719e9ba3088e882c6");
});

test("a degraded service has not failed, and the reason is in the history", () => {
  for (const [rc, expected] of [
    [190, 0],
    [191, 8],
  ] as const) {
    const degraded = result("monitor", 5000, rc, expected);
    assert.equal(isFailure(degraded), false);
    const entry = recorded("env_monitor_5000", degraded);
    assert.deepEqual([entry["rc-code"], entry["exit-reason"]], [`${rc}`, "half full"]);
  }
  assert.equal(isFailure(result("monitor", 5000, 190, 8)), true);
});

test("the demotion that begins a requested restart does not turn it into a reload", () => {
  const promoted = recordResult(undefined, result("promote", 0, 0, 0), "n1", digest);
  const request = { "op-digest": RESTART_REQUESTED, "op-restart-digest": undefined };
  const asked = withChildren(
    promoted,
    promoted.children.map((entry) => withAttributes(entry, request)),
  );

  const demoted = recordResult(asked, result("demote", 0, 0, 0), "n1", digest);
  const start = childNamed(demoted, "lrm_rsc_op", "env_start_0")?.attributes ?? {};
  assert.deepEqual([start["op-digest"], start["op-restart-digest"]], [RESTART_REQUESTED, undefined]);
});

test("the history of a guest's connection records its container, and keeps it when the guest is deleted", () => {
  const ofType = (type: string, action: string, meta: Operation["meta"]): OperationResult => {
    const base = result(action, 0, 0, 0);
    const resource = { id: "g1", class: "ocf", provider: "pacemaker", type };
    return { ...base, operation: { ...base.operation, resource, meta } };
  };
  const started = recordResult(undefined, ofType("remote", "start", { container: "vm" }), "n1", digest);
  const stopped = recordResult(started, ofType("remote", "stop", {}), "n1", digest);
  const service = recordResult(undefined, ofType("Dummy", "start", { container: "vm" }), "n1", digest);

  assert.deepEqual(
    [started, stopped, service].map(({ attributes }) => attributes["container"]),
    ["vm", "vm", undefined],
  );
});
