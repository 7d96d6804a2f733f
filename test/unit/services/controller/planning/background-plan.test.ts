// Tests background planning: no stale plan is run, and none is awaited forever.

import assert from "node:assert/strict";
import { test } from "node:test";
import {
  MAX_STALE_PLANS,
  PLAN_TIMEOUT_MS,
} from "../../../../../runtime/services/controller/planning/background-plan.ts";
import { OPERATION_SYNC_MS } from "../../../../../runtime/services/controller/transition/operation-sync.ts";
import { type Bench, fence, resource, type Step, started } from "../bench.ts";

const START_A = resource(1, "start", "a", 2);
const START_C = resource(2, "start", "c", 3);

/** These actions are under way, and the next plan is being made. */
function planning(...underWay: readonly Step[]): Bench {
  const bench = started(underWay);
  bench.plansAside = true;
  bench.configurationChanges();
  assert.equal(bench.wishes.length, 1);
  return bench;
}

test("a plan begins when it arrives, and the cluster does not count as idle before", () => {
  const bench = planning();
  assert.equal(bench.controller.transition?.actions, 0);
  bench.planArrives(START_A);
  assert.deepEqual(bench.operations, ["n2 start a"]);
});

for (const [what, happen] of Object.entries({
  "a change": (bench: Bench) => bench.configurationChanges(),
  "a new view": (bench: Bench) => bench.view([1, 2, 3]),
  "a fence": (bench: Bench) => bench.fenced("n1", false),
}))
  test(`after ${what}, the plan is made again`, () => {
    const bench = planning();
    happen(bench);
    bench.planArrives(START_A);
    assert.deepEqual(bench.operations, []);
    bench.planArrives(START_C);
    assert.deepEqual(bench.operations, ["n3 start c"]);
  });

test("a node that is no longer the coordinator drops the plan", () => {
  const bench = planning();
  bench.view([1, 2, 3], { coordinator: 2 });
  bench.planArrives(START_A);
  assert.deepEqual(bench.operations, []);
  assert.equal(bench.controller.transition, undefined);
});

test("a result that arrives meanwhile counts for the new plan, and the old plan does not continue", () => {
  const bench = planning(START_A, { ...START_C, after: [1] });
  bench.result(0);
  assert.deepEqual(bench.operations, ["n2 start a"]);
  bench.planArrives(START_A, resource(2, "start", "b", 2, { after: [1] }));
  assert.deepEqual(bench.operations, ["n2 start a", "n2 start b"]);
});

test("a result that was held back is not late", () => {
  const bench = started([resource(1, "stop", "a", 2)]);
  bench.nowMs = (bench.controller.deadlineMs() ?? 0) - 100;
  bench.plansAside = true;
  bench.configurationChanges();
  bench.result(0);
  bench.nowMs += 200;
  bench.give({ type: "tick" });
  bench.planArrives();
  assert.match(bench.xml, /operation="stop"/);
  assert.doesNotMatch(bench.xml, /fail-count/);
});

test("responses to the operation sync count, however long the plan takes", () => {
  const { operation } = started([resource(1, "stop", "a", 3)]).sent[0] ?? assert.fail();
  const bench = started();
  bench.plansAside = true;
  bench.busy.set(3, [operation]);
  bench.view([1, 2, 3]);
  bench.nowMs += 2 * OPERATION_SYNC_MS;
  bench.planArrives(START_A, START_C);
  assert.deepEqual(bench.operations, ["n3 start c"]);
});

test("continuous changes do not delay a fence", () => {
  const bench = planning();
  bench.plans.push([fence(1, 3)]);
  for (let stale = 0; stale < MAX_STALE_PLANS; stale += 1) {
    assert.deepEqual(bench.fences, []);
    bench.configurationChanges();
    bench.planArrives(fence(1, 3));
  }
  assert.deepEqual(bench.fences, ["n3"]);
});

test("while the cluster is idle, continuous changes are planned in the background", () => {
  const bench = planning();
  for (let plans = 2; plans < 10; plans += 1) {
    bench.configurationChanges();
    bench.planArrives();
    bench.nowMs = bench.controller.deadlineMs() ?? assert.fail();
    bench.give({ type: "tick" });
    assert.equal(bench.wishes.length, plans);
  }
});

test("a thread that does not answer is not waited for, and its late answer does nothing", () => {
  const bench = planning();
  bench.plans.push([START_A]);
  assert.equal(bench.controller.deadlineMs(), bench.nowMs + PLAN_TIMEOUT_MS);
  bench.nowMs += PLAN_TIMEOUT_MS;
  bench.give({ type: "tick" });
  bench.planArrives(START_C);
  assert.deepEqual(bench.operations, ["n2 start a"]);
});
