// Tests when the controller starts actions, what they wait for, and how transitions end. The plans are scripted
// (harness.ts). The resources a and b are related, and c is not.

import assert from "node:assert/strict";
import { test } from "node:test";
import { applyEdits } from "../../../../runtime/kernel/cib/edits.ts";
import {
  MAX_PLAN_DELAY_MS,
  PLAN_BURST,
  PLAN_INTERVAL_MS,
  PLAN_TIME_DIVISOR,
} from "../../../../runtime/services/controller/planning/plan-throttle.ts";
import { MAX_FOLLOW_UP_PLANS } from "../../../../runtime/services/controller/planning/planning.ts";
import { fence, Harness, resource, started } from "./harness.ts";

test("plans omit reasons and scores, which cost time, unless an explanation is requested", () => {
  const harness = new Harness();
  harness.view([1, 2, 3]);
  assert.equal(harness.planned, 1);
  const { md5Hex: _, ...asked } = harness.planOptions ?? assert.fail("nothing was planned");
  assert.deepEqual(asked, { nowEpochSeconds: 1_700_000_000, timeZoneOffsetMinutes: 0 });
});

test("the result of one action starts the next in the same step, though nothing is committed yet", () => {
  const harness = new Harness();
  harness.holdCommits = true;
  harness.plans.push([resource(1, "start", "a", 2), resource(2, "start", "b", 2, { after: [1] })]);
  harness.view([1, 2, 3]);
  harness.result(-1);
  assert.deepEqual(harness.operations, ["n2 start a", "n2 start b"]);
  const changes = harness.effects.filter((effect) => effect.type === "change");
  assert.equal(changes.length, 1, "later edits wait for the first change");
});

test("with batch-limit=1, actions run one at a time, the highest priority first", () => {
  const harness = new Harness();
  harness.batchLimit = 1;
  harness.plans.push([resource(1, "start", "a", 2), resource(2, "start", "c", 3, { priority: 10 })]);
  harness.view([1, 2, 3]);
  assert.deepEqual(harness.operations, ["n3 start c"]);
  harness.result(-1);
  assert.deepEqual(harness.operations, ["n3 start c", "n2 start a"]);
});

test("two actions of one resource on one node are never in flight together", () => {
  const harness = started([resource(1, "monitor", "a", 2), resource(2, "start", "a", 2)]);
  assert.equal(harness.operations.length, 1);
  harness.result(-1);
  assert.equal(harness.operations.length, 2);
});

test("a flood of changes costs few plans: no action begins until the next plan, which covers all of them", () => {
  const harness = started([resource(1, "start", "a", 2)]);
  const before = harness.planned;
  const seconds = 2;
  for (let millisecond = 0; millisecond < seconds * 1000; millisecond += 1) {
    harness.nowMs += 1;
    if ((harness.controller.deadlineMs() ?? Number.POSITIVE_INFINITY) <= harness.nowMs) harness.give({ type: "tick" });
    harness.configurationChanges();
  }
  const plans = harness.planned - before;
  assert.ok(plans <= PLAN_BURST + (seconds * 1000) / PLAN_INTERVAL_MS, `${plans} plans`);
  assert.ok(plans >= (seconds * 1000) / PLAN_INTERVAL_MS, `${plans} plans`);
  harness.plans.push([resource(1, "stop", "a", 2)]);
  harness.configurationChanges();
  const last = harness.planned;
  harness.nowMs = harness.controller.deadlineMs() ?? assert.fail("a plan is waited for");
  harness.give({ type: "tick" });
  assert.equal(harness.planned, last + 1);
  const urgent = harness.planned;
  harness.configurationChanges();
  harness.view([1, 2]);
  assert.ok(harness.planned > urgent, "a new view is planned for at once");
});

test("a change causes a new plan at once; actions related to a pending operation wait for it, the rest proceed", () => {
  const harness = started([resource(1, "start", "a", 2)]);
  const plan = [resource(1, "stop", "b", 2), resource(2, "start", "c", 3), fence(3, 3)];
  harness.plans.push(plan, [resource(1, "stop", "b", 2)]);
  harness.configurationChanges();
  assert.deepEqual(harness.operations, ["n2 start a", "n3 start c"]);
  assert.deepEqual(harness.fences, ["n3"], "fencing never waits");
  const before = harness.planned;
  harness.result(0);
  assert.equal(harness.planned, before + 1);
  assert.equal(harness.operations.at(-1), "n2 stop b");
});

test("the new plan adopts an identical pending operation", () => {
  const harness = started([resource(1, "start", "a", 2)]);
  harness.plans.push([resource(7, "start", "a", 2), resource(8, "start", "b", 2, { after: [7] })]);
  harness.configurationChanges();
  assert.deepEqual(harness.operations, ["n2 start a"]);
  harness.result(0);
  assert.deepEqual(harness.operations, ["n2 start a", "n2 start b"]);
});

/** The start of "c", and then its recurring monitor. */
const MONITORED = [
  resource(8, "start", "c", 3),
  resource(9, "monitor", "c", 3, { attributes: { CRM_meta_interval: "10000" } }),
];

test("a failed start counts as INFINITY, a failed monitor as one more; a probe does not count", () => {
  const harness = started([
    resource(1, "start", "a", 2),
    ...MONITORED,
    resource(3, "monitor", "d", 3, { attributes: { CRM_meta_op_target_rc: "7" } }),
  ]);
  harness.result(2);
  harness.result(0, 1, { reason: "no" });
  harness.result(3, 7);
  harness.result(1, 0);
  assert.match(harness.xml, /name="fail-count-a#start_0" value="INFINITY"/);
  assert.match(harness.xml, /name="fail-count-c#monitor_10000" value="1"/);
  assert.doesNotMatch(harness.xml, /fail-count-d/);
  assert.match(harness.xml, /name="last-failure-a#start_0" value="1700000000"/);
  assert.match(harness.xml, /id="a_last_failure_0"[^>]*exit-reason="no"/);
  assert(harness.events.some((text) => text === "start of a on n2 failed: error (no)"));
});

test("a duplicate result counts once, and is acknowledged when it is committed", () => {
  const harness = started(MONITORED);
  harness.result(0);
  harness.result(1, 7, { callId: 5 });
  harness.result(1, 7, { callId: 5 });
  assert.match(harness.xml, /name="fail-count-c#monitor_10000" value="1"/);
  const noted = harness.effects.filter((effect) => effect.type === "send" && effect.message.type === "operation-noted");
  assert(noted.length >= 2);
});

test("a late result of a cancelled monitor is ignored", () => {
  const harness = started(
    MONITORED,
    [],
    [
      resource(1, "cancel", "c", 3, {
        attributes: { CRM_meta_operation: "monitor", CRM_meta_interval: "10000" },
      }),
    ],
  );
  harness.result(0);
  harness.result(1);
  assert.match(harness.xml, /c_monitor_10000/);
  harness.configurationChanges();
  assert.doesNotMatch(harness.xml, /c_monitor_10000/);
  harness.result(1, 7);
  assert.doesNotMatch(harness.xml, /fail-count/);
});

test("an operation without a result after its timeout and a margin counts as timed out", () => {
  const harness = started([resource(1, "start", "a", 2)]);
  const before = harness.planned;
  harness.nowMs += 20_000 + 60_000;
  harness.give({ type: "tick" });
  assert.match(harness.xml, /id="a_last_0"[^>]*op-status="2"/);
  assert.match(harness.xml, /fail-count-a#start_0/);
  assert(harness.planned > before);
});

test("a recheck is planned at the time that the last plan names, or else after the recheck interval", () => {
  const harness = new Harness();
  harness.recheckAtEpochSeconds = 1_700_000_030;
  harness.view([1, 2, 3]);
  assert.equal(harness.controller.deadlineMs(), 1000 + 30_000);
  harness.recheckAtEpochSeconds = undefined;
  harness.nowMs = 31_000;
  const before = harness.planned;
  harness.give({ type: "tick" });
  assert.equal(harness.planned, before + 1);
  assert.equal(harness.controller.deadlineMs(), 31_000 + 900_000);
});

test("a planning loop without progress ends with a message", () => {
  const harness = new Harness();
  for (let i = 0; i < 3 * MAX_FOLLOW_UP_PLANS; i++) {
    harness.plans.push([{ id: 1, kind: "cluster", operation: "clear_failcount", node: "n1", nodeId: "1" }]);
  }
  harness.view([1, 2, 3]);
  for (let i = 0; i < 3 * MAX_FOLLOW_UP_PLANS && harness.controller.deadlineMs() !== undefined; i++) {
    harness.nowMs = Math.min(harness.controller.deadlineMs() ?? 0, harness.nowMs + 1000);
    harness.give({ type: "tick" });
  }
  assert(harness.events.some((text) => text.includes("plans in a row")));
  assert(harness.planned <= MAX_FOLLOW_UP_PLANS + 2);
});

test("nothing is promoted while a related resource is being probed", () => {
  const target = { attributes: { CRM_meta_op_target_rc: "7" } };
  const harness = started([
    resource(1, "monitor", "a", 2, target),
    resource(2, "promote", "b", 3),
    resource(3, "start", "c", 3),
  ]);
  assert.deepEqual(harness.operations, ["n2 monitor a", "n3 start c"]);
  harness.result(0, 7);
  assert.equal(harness.operations.at(-1), "n3 promote b");
});

test("a cancelled operation is not recorded, and a new plan is made", () => {
  const harness = started([resource(1, "start", "a", 2)]);
  const before = harness.planned;
  harness.result(0, 1, { status: "cancelled" });
  assert.equal(harness.planned, before + 1);
  assert.doesNotMatch(harness.xml, /fail-count|a_last/);
});

test("planning is deferred to the next tick, and leaves time for changes between plans", () => {
  const harness = started();
  const edit = { edit: "set", path: [{ name: "configuration" }, { name: "tags" }], attributes: { x: "y" } } as const;
  const edited = applyEdits(harness.cib, [edit]);
  assert(edited.ok);
  const before = harness.planned;
  harness.give({ type: "cib", cib: edited.cib });
  assert.equal(harness.planned, before);
  assert.equal(harness.controller.deadlineMs(), harness.nowMs, "at once");
  harness.planTookMs = 40;
  harness.give({ type: "tick" });
  assert.equal(harness.planned, before + 1);

  harness.cib = edited.cib;
  harness.configurationChanges();
  assert.equal(harness.controller.deadlineMs(), harness.nowMs + PLAN_TIME_DIVISOR * 40);
  harness.nowMs += PLAN_TIME_DIVISOR * 40;
  harness.planTookMs = 60_000;
  harness.give({ type: "tick" });
  assert.equal(harness.planned, before + 2);
  harness.configurationChanges();
  assert.equal(harness.controller.deadlineMs(), harness.nowMs + MAX_PLAN_DELAY_MS);
  harness.plans.push([resource(1, "start", "a", 3)]);
  harness.view([1, 2, 3]);
  assert.deepEqual(harness.operations, ["n3 start a"], "a new view is planned for at once");
});

test("a fence device is not started during a fence, because it may allow only one login", () => {
  const device = resource(1, "start", "bmc", 2, { primitive: { id: "bmc", class: "stonith", type: "systole:ipmi" } });
  const harness = started();
  harness.plans.push([device, fence(2, 3), resource(3, "start", "c", 1)], [device]);
  harness.configurationChanges();
  assert.deepEqual([harness.fences, harness.operations], [["n3"], ["n1 start c"]]);
  harness.fenced("n3", false);
  assert.deepEqual(harness.operations, ["n1 start c", "n2 start bmc"]);
});

test("a plan that is unaware of a start never starts that resource elsewhere, even if it could adopt all pending operations", () => {
  const [startB, startC] = [resource(2, "start", "b", 3), resource(3, "start", "c", 3)];
  const harness = started([resource(1, "start", "a", 2), startB, startC]);
  harness.plans.push([resource(1, "start", "a", 1), { ...startB, after: [3] }, startC], [resource(1, "stop", "a", 2)]);
  harness.configurationChanges();
  for (const at of [0, 2, 1]) harness.result(at);
  assert.deepEqual(harness.operations, ["n2 start a", "n3 start b", "n3 start c", "n2 stop a"]);
});
