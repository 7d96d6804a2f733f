// Tests background planning: no stale plan is run, and none is awaited forever. The test plays the scheduler's thread
// with `planArrives` (../harness.ts).

import assert from "node:assert/strict";
import { test } from "node:test";
import {
  MAX_STALE_PLANS,
  PLAN_TIMEOUT_MS,
} from "../../../../../runtime/services/controller/planning/background-plan.ts";
import { OPERATION_SYNC_MS } from "../../../../../runtime/services/controller/transition/operation-sync.ts";
import { fence, type Harness, resource, type Step, started } from "../harness.ts";

const START_A = resource(1, "start", "a", 2);
const START_C = resource(2, "start", "c", 3);

/** These actions are under way, and the next plan is being made. */
function planning(...underWay: readonly Step[]): Harness {
  const harness = started(underWay);
  harness.plansInBackground = true;
  harness.configurationChanges();
  assert.equal(harness.planRequests.length, 1);
  return harness;
}

test("a plan begins when it arrives, and the cluster does not count as idle before", () => {
  const harness = planning();
  assert.equal(harness.controller.transition?.actions, 0);
  harness.planArrives(START_A);
  assert.deepEqual(harness.operations, ["n2 start a"]);
});

for (const [what, happen] of Object.entries({
  "a change": (harness: Harness) => harness.configurationChanges(),
  "a new view": (harness: Harness) => harness.view([1, 2, 3]),
  "a fence": (harness: Harness) => harness.fenced("n1", false),
}))
  test(`after ${what}, the plan is made again`, () => {
    const harness = planning();
    happen(harness);
    harness.planArrives(START_A);
    assert.deepEqual(harness.operations, []);
    harness.planArrives(START_C);
    assert.deepEqual(harness.operations, ["n3 start c"]);
  });

test("a node that is no longer the coordinator drops the plan", () => {
  const harness = planning();
  harness.view([1, 2, 3], { coordinator: 2 });
  harness.planArrives(START_A);
  assert.deepEqual(harness.operations, []);
  assert.equal(harness.controller.transition, undefined);
});

test("a result that arrives meanwhile counts for the new plan, and the old plan does not continue", () => {
  const harness = planning(START_A, { ...START_C, after: [1] });
  harness.result(0);
  assert.deepEqual(harness.operations, ["n2 start a"]);
  harness.planArrives(START_A, resource(2, "start", "b", 2, { after: [1] }));
  assert.deepEqual(harness.operations, ["n2 start a", "n2 start b"]);
});

test("an operation does not time out while its result is held for a plan", () => {
  const harness = started([resource(1, "stop", "a", 2)]);
  harness.nowMs = (harness.controller.deadlineMs() ?? 0) - 100;
  harness.plansInBackground = true;
  harness.configurationChanges();
  harness.result(0);
  harness.nowMs += 200;
  harness.give({ type: "tick" });
  harness.planArrives();
  assert.match(harness.xml, /operation="stop"/);
  assert.doesNotMatch(harness.xml, /fail-count/);
});

test("responses to the operation sync count, however long the plan takes", () => {
  const { operation } = started([resource(1, "stop", "a", 3)]).sent[0] ?? assert.fail();
  const harness = started();
  harness.plansInBackground = true;
  harness.busy.set(3, [operation]);
  harness.view([1, 2, 3]);
  harness.nowMs += 2 * OPERATION_SYNC_MS;
  harness.planArrives(START_A, START_C);
  assert.deepEqual(harness.operations, ["n3 start c"]);
});

test("continuous changes do not delay a fence", () => {
  const harness = planning();
  harness.plans.push([fence(1, 3)]);
  for (let stale = 0; stale < MAX_STALE_PLANS; stale += 1) {
    assert.deepEqual(harness.fences, []);
    harness.configurationChanges();
    harness.planArrives(fence(1, 3));
  }
  assert.deepEqual(harness.fences, ["n3"]);
});

test("changes are held from a stale plan until the next one has begun", () => {
  const harness = planning();
  assert.equal(harness.controller.holdsChanges, false);
  harness.configurationChanges();
  harness.planArrives(START_A);
  assert.equal(harness.controller.holdsChanges, true);
  harness.planArrives(START_A);
  assert.equal(harness.controller.holdsChanges, false);
  assert.deepEqual(harness.operations, ["n2 start a"]);
});

test("a node that is no longer the coordinator holds no changes", () => {
  const harness = planning();
  harness.configurationChanges();
  harness.planArrives(START_A);
  harness.view([1, 2, 3], { coordinator: 2 });
  assert.equal(harness.controller.holdsChanges, false);
});

test("while the cluster is idle, continuous changes are planned in the background", () => {
  const harness = planning();
  for (let plans = 2; plans < 10; plans += 1) {
    harness.configurationChanges();
    harness.planArrives();
    harness.nowMs = harness.controller.deadlineMs() ?? assert.fail();
    harness.give({ type: "tick" });
    assert.equal(harness.planRequests.length, plans);
  }
});

test("a thread that does not answer is not waited for, and its late answer does nothing", () => {
  const harness = planning();
  harness.plans.push([START_A]);
  assert.equal(harness.controller.deadlineMs(), harness.nowMs + PLAN_TIMEOUT_MS);
  harness.nowMs += PLAN_TIMEOUT_MS;
  harness.give({ type: "tick" });
  harness.planArrives(START_C);
  assert.deepEqual(harness.operations, ["n2 start a"]);
});
