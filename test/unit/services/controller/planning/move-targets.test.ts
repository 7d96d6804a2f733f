// Tests that a planned move waits until the agents of its target are awake, and that a recovery does not. The plans are
// scripted (../harness.ts); `MOVE` moves the resource a from n3 to n2.

import assert from "node:assert/strict";
import { test } from "node:test";
import { WAKE_INTERVAL_MS } from "../../../../../runtime/services/controller/planning/move-targets.ts";
import { fence, Harness, resource, type Step } from "../harness.ts";

const MOVE = [resource(1, "stop", "a", 3), resource(2, "start", "a", 2, { after: [1] })];

function idle(): Harness {
  const harness = new Harness(undefined, true);
  harness.view([1, 2, 3]);
  return harness;
}

function change(harness: Harness, plan: readonly Step[]): Harness {
  harness.plans.push(plan);
  harness.configurationChanges();
  return harness;
}

function askedNodes({ effects }: Harness): number[] {
  return effects.flatMap((effect) => (effect.type === "wake-agents" ? effect.node : []));
}

test("only target and source are woken, and only the stop of the move waits for the target", () => {
  const harness = change(idle(), [...MOVE, resource(3, "stop", "c", 3)]);
  harness.give({ type: "agents-woken", node: 3 });
  assert.deepEqual([askedNodes(harness), harness.operations], [[2, 3], ["n3 stop c"]]);

  harness.give({ type: "agents-woken", node: 2 });
  assert.deepEqual(harness.operations, ["n3 stop c", "n3 stop a"]);
});

test("new plans neither end nor prolong the wait, and a later move asks again", () => {
  const harness = change(change(idle(), MOVE), MOVE);
  assert.deepEqual([askedNodes(harness), harness.operations], [[2, 3], []]);

  harness.give({ type: "agents-woken", node: 2 });
  harness.result(0);
  harness.result(1);
  harness.nowMs += WAKE_INTERVAL_MS;
  assert.deepEqual(askedNodes(change(harness, MOVE)), [2, 3, 2, 3]);
});

test("a move for a shutdown waits for its target too", () => {
  const harness = idle();
  harness.plans.push([...MOVE, { id: 3, kind: "cluster", operation: "do_shutdown", nodeId: "3", after: [1] }]);
  harness.view([1, 2, 3]);
  assert.deepEqual([askedNodes(harness), harness.operations], [[2, 3], []]);
});

test("after a failure, only the target is woken during the stop", () => {
  const harness = change(idle(), [resource(1, "start", "a", 3)]);
  harness.plans.push(MOVE);
  harness.result(0, 1);
  assert.deepEqual([askedNodes(harness), harness.operations], [[2], ["n3 start a", "n3 stop a"]]);
});

test("a fence ends the wait", () => {
  const harness = change(change(idle(), MOVE), [...MOVE, fence(3, 1)]);
  assert.deepEqual(harness.operations, ["n3 stop a"]);
});

test("the loss of quorum ends the wait", () => {
  const harness = change(idle(), MOVE);
  harness.plans.push(MOVE);
  harness.view([1, 2, 3], { primary: false, quorate: false });
  assert.deepEqual(harness.operations, ["n3 stop a"]);
});
