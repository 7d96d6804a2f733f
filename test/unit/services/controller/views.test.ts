// Tests the controller across view changes: what ends, what is requested again, and what it inherits from another
// coordinator. The plans are scripted (harness.ts). The resources a and b are related, and c is not.

import assert from "node:assert/strict";
import { test } from "node:test";
import { fence, Harness, RUN_ID, resource, type Step, started } from "./harness.ts";

test("a node may not leave while one of its probes is pending", () => {
  const leave: Step = { id: 1, kind: "cluster", operation: "do_shutdown", node: "n2", nodeId: "2" };
  const target = { attributes: { CRM_meta_op_target_rc: "7" } };
  const harness = started([leave, resource(2, "monitor", "a", 2, target), resource(3, "monitor", "a", 3, target)]);
  const mayLeave = () => harness.events.some((text) => text.includes("is leaving"));
  assert.equal(mayLeave(), false);
  harness.result(0, 7);
  assert.equal(mayLeave(), true, "the pending probe on n3 does not keep n2");
});

test("nothing is activated in a view that is not primary", () => {
  const harness = new Harness();
  const plan = [resource(1, "stop", "c", 2), resource(2, "start", "a", 2)];
  harness.plans.push(plan, plan);
  harness.view([1, 2, 3], { primary: false });
  assert.deepEqual(harness.operations, ["n2 stop c"]);
  harness.result(-1);
  harness.view([1, 2, 3]);
  assert(harness.operations.includes("n2 start a"));
});

test("operations of a departed node are abandoned, and do not block the plan", () => {
  const harness = started([resource(1, "start", "a", 2)]);
  harness.plans.push([fence(1, 2), resource(2, "start", "a", 3, { after: [1] })]);
  harness.view([1, 3], { departures: [{ id: 2, incarnation: 1, cause: "silent" }] });
  assert.deepEqual(harness.controller.inFlight, []);
  harness.fenced("n2");
  assert.deepEqual(harness.operations, ["n2 start a", "n3 start a"]);
});

test("all work ends when another node becomes the coordinator", () => {
  const harness = started([resource(1, "start", "a", 2), resource(2, "start", "b", 2, { after: [1] })]);
  harness.view([1, 2, 3], { coordinator: 2 });
  harness.result(0);
  assert.deepEqual(harness.operations, ["n2 start a"]);
  assert.equal(harness.controller.transition, undefined);
  assert.equal(harness.controller.deadlineMs(), undefined);
});

test("in a new view only fences are requested until all members have reported their operations, or a timeout", () => {
  const harness = new Harness();
  harness.silent.add(3);
  harness.plans.push([resource(1, "start", "a", 2), fence(2, 3)]);
  harness.view([1, 2, 3]);
  assert.deepEqual(harness.operations, []);
  assert.deepEqual(harness.fences, ["n3"]);
  harness.underWay(3);
  assert.deepEqual(harness.operations, ["n2 start a"]);

  harness.busy.set(
    2,
    harness.sent.map(({ operation }) => operation),
  );
  harness.plans.push([resource(1, "start", "c", 2)]);
  harness.view([1, 2, 3]);
  assert.equal(harness.operations.length, 1);
  harness.nowMs = harness.controller.deadlineMs() ?? 0;
  harness.give({ type: "tick" });
  assert.equal(harness.operations.at(-1), "n2 start c");
});

test("an operation of an earlier coordinator counts as pending until its result arrives", () => {
  const theirs = started([resource(1, "stop", "a", 2)]).sent[0]?.operation ?? assert.fail("nothing was sent");
  const harness = new Harness();
  const stop = { ...theirs, transitionKey: theirs.transitionKey.replace(RUN_ID, RUN_ID.replaceAll("1", "2")) };
  harness.busy.set(2, [stop]);
  harness.plans.push([resource(1, "start", "b", 3), resource(2, "start", "c", 3)]);
  harness.view([1, 2, 3]);
  assert.deepEqual(harness.operations, ["n3 start c"], "b is related to a, and c is not");
  harness.plans.push([resource(1, "start", "b", 3)]);
  const ended = { callId: 9, rc: 0, status: "done", reason: "", startedEpochMs: 0, execTimeMs: 1, queueTimeMs: 0 };
  harness.give({
    type: "operation-result",
    result: { ...ended, status: "done", operation: stop, node: 2, incarnation: 1 },
  });
  assert.equal(harness.operations.at(-1), "n3 start b");
});

test("an operation lost in a view change is planned again and does not count as failed", () => {
  const harness = started([resource(1, "start", "a", 2), resource(2, "start", "c", 3)]);
  const received = harness.sent.filter(({ to }) => to === 3).map(({ operation }) => operation);
  harness.busy.set(3, received);
  harness.plans.push([resource(1, "start", "c", 3)], [resource(1, "start", "a", 2)]);
  harness.view([1, 2, 3]);
  assert.deepEqual(harness.operations, ["n2 start a", "n3 start c", "n2 start a"]);
  assert.equal(harness.controller.inFlight.length, 2);
  assert.doesNotMatch(harness.xml, /fail-count/);
});

test("the coordinator commits the list of votes and follows the configuration, a committed step at a time", () => {
  const list = () => /name="systole-voters" value="([^"]*)"/.exec(harness.xml)?.[1];
  const votes = new Map([1, 2, 3].map((id) => [id, 1]));
  const harness = new Harness({ votes, expectedVotes: () => undefined, mode: "majority" });
  harness.view([1, 2, 3], { primary: false });
  assert.equal(list(), undefined, "not without a primary view");
  harness.view([1, 2, 3]);
  assert.equal(list(), "1:1 2:1 3:1");
  votes.set(4, 1).set(5, 1).delete(3);
  harness.holdCommits = true;
  harness.view([1, 2, 3, 4, 5]);
  const asked = () =>
    harness.effects.filter(
      (effect) => effect.type === "change" && /systole-voters/.test(JSON.stringify(effect.request)),
    );
  const before = asked().length;
  harness.give({ type: "tick" });
  harness.give({ type: "tick" });
  assert.equal(asked().length, before, "one step at a time");
  harness.holdCommits = false;
  harness.view([1, 2, 3, 4, 5]);
  assert.equal(list(), "1:1 2:1 4:1 5:1");
  assert.ok(harness.events.some((text) => text.includes("the votes change")));
});

test("a result is not acknowledged if its node has restarted before the commit", () => {
  const harness = new Harness();
  harness.holdCommits = true;
  harness.plans.push([resource(1, "start", "a", 2), resource(2, "start", "c", 3)]);
  harness.view([1, 2, 3]);
  harness.result(0, 0, { status: "cancelled" });
  harness.result(1, 0, { status: "cancelled" });
  harness.incarnations.set(2, 2);
  harness.holdCommits = false;
  harness.view([1, 2, 3]);
  const noted = harness.effects.flatMap((effect) =>
    effect.type === "send" && effect.message.type === "operation-noted" ? [effect.to] : [],
  );
  assert.deepEqual([...new Set(noted)], [3]);
});
