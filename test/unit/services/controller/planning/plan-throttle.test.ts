// Tests that a burst of results costs few plans and few CIB changes. The plans are scripted (../harness.ts).

import assert from "node:assert/strict";
import { test } from "node:test";
import { GATHER_MS } from "../../../../../runtime/services/controller/status/status-writer.ts";
import { fence, Harness, resource, started } from "../harness.ts";

const many = (length: number, operation: string, attributes = {}) =>
  Array.from({ length }, (_, at) => resource(at + 1, operation, `r${at}`, 2, { attributes }));

/** A plan of 200 probes and one start, of which the first probe has found its resource running. */
function surprised(): Harness {
  const harness = new Harness();
  harness.planTookMs = 10;
  harness.plans.push([...many(200, "monitor", { CRM_meta_op_target_rc: "7" }), resource(201, "start", "c", 3)]);
  harness.view([1, 2, 3]);
  harness.planned = 0;
  harness.result(0, 0);
  return harness;
}

test("probes that find services running continue without a plan for each, and other actions wait", () => {
  const harness = surprised();
  for (let at = 1; at < 199; at += 1) harness.result(at, 0);
  assert.equal(harness.planned, 0);
  assert.deepEqual(harness.operations.slice(199), ["n2 monitor r199"]);
  harness.result(199, 0);
  assert.equal(harness.planned, 1);
});

test("a missing result delays the plan only briefly, and a lost node not at all", () => {
  const slow = surprised();
  assert.equal(slow.controller.deadlineMs(), slow.nowMs + 50);
  slow.nowMs += 50;
  slow.give({ type: "tick" });
  assert.equal(slow.planned, 1);

  const lost = surprised();
  lost.plans.push([fence(1, 3)]);
  lost.view([1, 2]);
  assert.deepEqual(lost.fences, ["n3"]);
});

test("results are batched while many are outstanding, and the last ones are written at once", () => {
  const harness = started(many(60, "start"));
  const written = () => harness.xml.split("<lrm_rsc_op").length - 1;
  for (let at = 0; at < 20; at += 1) harness.result(at);
  assert.equal(written(), 0);
  assert.equal(harness.controller.deadlineMs(), harness.nowMs + GATHER_MS);
  harness.nowMs += GATHER_MS;
  harness.give({ type: "tick" });
  assert.equal(written(), 20);
  for (let at = 20; at < 60; at += 1) harness.result(at);
  assert.equal(written(), 60);
});

test("a new plan adopts pending operations, even when there is no room for more", () => {
  const harness = started(many(200, "start"), many(200, "start"));
  harness.configurationChanges();
  const { planned } = harness;
  for (let at = 95; at >= 0; at -= 1) harness.result(at);
  assert.equal(harness.controller.transition?.confirmed, 96);
  assert.equal(harness.planned, planned);
});
