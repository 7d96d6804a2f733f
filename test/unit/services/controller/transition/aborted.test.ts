// Tests the notifications of a clone whose transition is aborted, by a failure or by a change. Pacemaker 2.1.5 was
// observed to do the same. The plans are scripted (../harness.ts). The provider "heartbeat" makes the clone an OCF
// script, and "systole" a native agent.

import assert from "node:assert/strict";
import { test } from "node:test";
import { INFINITY } from "../../../../../runtime/model/values/score.ts";
import { resource, type Step, started } from "../harness.ts";

/** Starts a clone on n1 and n2, notifies both, and promotes n1. */
function startAndPromote(provider: string): Step[] {
  const clone = {
    primitive: { id: "c", class: "ocf", provider, type: "db" },
    attributes: { CRM_meta_notify: "true" },
  };
  const owed = { priority: INFINITY };
  return [
    resource(1, "start", "c", 1, clone),
    resource(2, "start", "c", 2, clone),
    { id: 3, operation: "running", after: [1, 2], ...owed },
    resource(4, "notify", "c", 1, { ...clone, after: [3], ...owed }),
    resource(5, "notify", "c", 2, { ...clone, after: [3], ...owed }),
    resource(6, "promote", "c", 1, { ...clone, after: [4, 5] }),
  ];
}

const STARTS = ["n1 start c", "n2 start c"];
const NOTIFICATIONS = ["n1 notify c", "n2 notify c"];

for (const [when, order] of [
  ["first", [1, 0]],
  ["last", [0, 1]],
] as const) {
  const afterFailure = (provider: string) => {
    const harness = started(startAndPromote(provider));
    // The start on n1 (index 0) succeeds, and that on n2 (index 1) fails.
    for (const at of order) harness.result(at, at === 1 ? 1 : 0);
    return harness;
  };

  test(`a script gets the post-notification of a start that fails ${when}, and nothing else of that plan`, () => {
    const harness = afterFailure("heartbeat");
    assert.deepEqual(harness.operations, [...STARTS, ...NOTIFICATIONS]);
    harness.result(2);
    harness.result(3);
    assert.deepEqual(harness.operations, [...STARTS, ...NOTIFICATIONS]);
  });

  test(`a native agent gets no post-notification of a start that fails ${when}`, () => {
    assert.deepEqual(afterFailure("systole").operations, STARTS);
  });
}

test("the recovery from a failure waits for its post-notifications", () => {
  const harness = started(startAndPromote("heartbeat"));
  harness.result(0);
  const recovery = [resource(1, "stop", "c", 3)];
  harness.plans.push(recovery, recovery);
  harness.result(1, 1);
  harness.result(2);
  assert.deepEqual(harness.operations, [...STARTS, ...NOTIFICATIONS]);
  harness.result(3);
  assert.deepEqual(harness.operations, [...STARTS, ...NOTIFICATIONS, "n3 stop c"]);
});

test("a plan made while a clone with notifications starts is not run: its lists of instances are outdated", () => {
  const harness = started(startAndPromote("heartbeat"), startAndPromote("heartbeat"));
  harness.configurationChanges();
  harness.plans.push([resource(1, "promote", "c", 2)]);
  for (const at of [0, 1, 2, 3]) harness.result(at);
  assert.deepEqual(harness.operations, [...STARTS, ...NOTIFICATIONS, "n2 promote c"]);
});

test("the new plan adopts the starts and notifies, if the abort has cut off the old notifications", () => {
  const plan = startAndPromote("heartbeat").map((step) =>
    step.id === 3 ? { ...step, operation: "start", priority: 0 } : step,
  );
  const harness = started(plan, plan);
  harness.configurationChanges();
  for (const at of [0, 1]) harness.result(at);
  assert.deepEqual(harness.operations, [...STARTS, ...NOTIFICATIONS]);
});
