// Tests the controller across view changes: what ends, what is requested again, and what it inherits from another coordinator.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Bench, fence, RUN_ID, resource, type Step, started } from "./bench.ts";

test("a node may not leave while one of its probes is pending", () => {
  const leave: Step = { id: 1, kind: "cluster", operation: "do_shutdown", node: "n2", nodeId: "2" };
  const target = { attributes: { CRM_meta_op_target_rc: "7" } };
  const bench = started([leave, resource(2, "monitor", "a", 2, target), resource(3, "monitor", "a", 3, target)]);
  const isLetGo = () => bench.events.some((text) => text.includes("is leaving"));
  assert.equal(isLetGo(), false);
  bench.result(0, 7);
  assert.equal(isLetGo(), true, "what is looked at elsewhere does not keep it");
});

test("nothing is activated in a view that is not primary", () => {
  const bench = new Bench();
  const plan = [resource(1, "stop", "c", 2), resource(2, "start", "a", 2)];
  bench.plans.push(plan, plan);
  bench.view([1, 2, 3], { primary: false });
  assert.deepEqual(bench.operations, ["n2 stop c"]);
  bench.result(-1);
  bench.view([1, 2, 3]);
  assert(bench.operations.includes("n2 start a"));
});

test("operations of a departed node are abandoned, and do not block the plan", () => {
  const bench = started([resource(1, "start", "a", 2)]);
  bench.plans.push([fence(1, 2), resource(2, "start", "a", 3, { after: [1] })]);
  bench.view([1, 3], { departures: [{ id: 2, incarnation: 1, cause: "silent" }] });
  assert.deepEqual(bench.controller.inFlight, []);
  bench.fenced("n2");
  assert.deepEqual(bench.operations, ["n2 start a", "n3 start a"]);
});

test("all work ends when another node becomes the coordinator", () => {
  const bench = started([resource(1, "start", "a", 2), resource(2, "start", "b", 2, { after: [1] })]);
  bench.view([1, 2, 3], { coordinator: 2 });
  bench.result(0);
  assert.deepEqual(bench.operations, ["n2 start a"]);
  assert.equal(bench.controller.transition, undefined);
  assert.equal(bench.controller.deadlineMs(), undefined);
});

test("in a new view only fences are requested until all members have reported their operations, or a timeout", () => {
  const bench = new Bench();
  bench.silent.add(3);
  bench.plans.push([resource(1, "start", "a", 2), fence(2, 3)]);
  bench.view([1, 2, 3]);
  assert.deepEqual(bench.operations, []);
  assert.deepEqual(bench.fences, ["n3"]);
  bench.underWay(3);
  assert.deepEqual(bench.operations, ["n2 start a"]);

  bench.busy.set(
    2,
    bench.sent.map(({ operation }) => operation),
  );
  bench.plans.push([resource(1, "start", "c", 2)]);
  bench.view([1, 2, 3]);
  assert.equal(bench.operations.length, 1);
  bench.nowMs = bench.controller.deadlineMs() ?? 0;
  bench.give({ type: "tick" });
  assert.equal(bench.operations.at(-1), "n2 start c");
});

test("an operation of an earlier coordinator counts as pending until its result arrives", () => {
  const theirs = started([resource(1, "stop", "a", 2)]).sent[0]?.operation ?? assert.fail("nothing was sent");
  const bench = new Bench();
  const stop = { ...theirs, transitionKey: theirs.transitionKey.replace(RUN_ID, RUN_ID.replaceAll("1", "2")) };
  bench.busy.set(2, [stop]);
  bench.plans.push([resource(1, "start", "b", 3), resource(2, "start", "c", 3)]);
  bench.view([1, 2, 3]);
  assert.deepEqual(bench.operations, ["n3 start c"], "b has to do with a, c has not");
  bench.plans.push([resource(1, "start", "b", 3)]);
  const ended = { callId: 9, rc: 0, status: "done", reason: "", startedEpochMs: 0, execTimeMs: 1, queueTimeMs: 0 };
  bench.give({
    type: "operation-result",
    result: { ...ended, status: "done", operation: stop, node: 2, incarnation: 1 },
  });
  assert.equal(bench.operations.at(-1), "n3 start b");
});

test("an operation lost in a view change is planned again and does not count as failed", () => {
  const bench = started([resource(1, "start", "a", 2), resource(2, "start", "c", 3)]);
  const onItsWay = bench.sent.filter(({ to }) => to === 3).map(({ operation }) => operation);
  bench.busy.set(3, onItsWay);
  bench.plans.push([resource(1, "start", "c", 3)], [resource(1, "start", "a", 2)]);
  bench.view([1, 2, 3]);
  assert.deepEqual(bench.operations, ["n2 start a", "n3 start c", "n2 start a"]);
  assert.equal(bench.controller.inFlight.length, 2);
  assert.doesNotMatch(bench.xml, /fail-count/);
});

test("the coordinator commits the list of votes and follows the configuration, a committed step at a time", () => {
  const list = () => /name="systole-voters" value="([^"]*)"/.exec(bench.xml)?.[1];
  const votes = new Map([1, 2, 3].map((id) => [id, 1]));
  const bench = new Bench({ votes, expectedVotes: () => undefined });
  bench.view([1, 2, 3], { primary: false });
  assert.equal(list(), undefined, "not without a primary view");
  bench.view([1, 2, 3]);
  assert.equal(list(), "1:1 2:1 3:1");
  votes.set(4, 1).set(5, 1).delete(3);
  bench.holdCommits = true;
  bench.view([1, 2, 3, 4, 5]);
  const asked = () =>
    bench.effects.filter((effect) => effect.type === "change" && /systole-voters/.test(JSON.stringify(effect.request)));
  const before = asked().length;
  bench.give({ type: "tick" });
  bench.give({ type: "tick" });
  assert.equal(asked().length, before, "one step at a time");
  bench.holdCommits = false;
  bench.view([1, 2, 3, 4, 5]);
  assert.equal(list(), "1:1 2:1 4:1 5:1");
  assert.ok(bench.events.some((text) => text.includes("votes are changed")));
});

test("a receipt goes to the incarnation that reported, not to a later one with results of its own", () => {
  const bench = new Bench();
  bench.holdCommits = true;
  bench.plans.push([resource(1, "start", "a", 2), resource(2, "start", "c", 3)]);
  bench.view([1, 2, 3]);
  bench.result(0, 0, { status: "cancelled" });
  bench.result(1, 0, { status: "cancelled" });
  bench.lives.set(2, 2);
  bench.holdCommits = false;
  bench.view([1, 2, 3]);
  const noted = bench.effects.flatMap((effect) =>
    effect.type === "send" && effect.message.type === "operation-noted" ? [effect.to] : [],
  );
  assert.deepEqual([...new Set(noted)], [3]);
});
