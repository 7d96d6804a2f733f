// Tests which actions of a transition graph are ready as others are confirmed or fail. `graph` builds a graph from one
// row for each action, and `ids` lists the ready actions in order.

import assert from "node:assert/strict";
import { test } from "node:test";
import { TransitionRun } from "../../../../../runtime/services/controller/transition/run.ts";
import type { GraphAction, TransitionGraph } from "../../../../../runtime/services/transition.ts";

interface Row {
  readonly id: number;
  readonly after?: readonly number[];
  readonly priority?: number;
  readonly kind?: GraphAction["kind"];
  readonly canFail?: boolean;
}

function graph(...rows: readonly Row[]): TransitionGraph {
  const synapses = rows.map(({ id, after = [], priority = 0, kind = "resource", canFail = false }) => ({
    id,
    priority,
    inputs: after,
    action: {
      id,
      kind,
      operation: "start",
      operationKey: `r${id}_start_0`,
      attributes: canFail ? { CRM_meta_can_fail: "true" } : {},
    },
  }));
  return { clusterDelayMs: 60_000, stonithTimeoutMs: 60_000, batchLimit: 0, attributes: {}, synapses };
}

function ids(transitionRun: TransitionRun): number[] {
  return [...transitionRun.candidates()].map((action) => action.id);
}

test("actions start when everything before them is confirmed; pseudo actions need nothing done", () => {
  const transitionRun = new TransitionRun(
    graph({ id: 1 }, { id: 2, after: [1], kind: "pseudo" }, { id: 3, after: [2] }),
    1,
    "test",
  );
  assert.deepEqual(ids(transitionRun), [1]);
  transitionRun.start(1);
  assert.deepEqual(ids(transitionRun), []);
  assert.equal(transitionRun.isOver, false);
  transitionRun.confirm(1);
  assert.deepEqual(ids(transitionRun), [3]);
  transitionRun.start(3);
  transitionRun.confirm(3);
  assert.equal(transitionRun.confirmed, transitionRun.size);
  assert(transitionRun.isOver);
});

test("ready actions are ordered by descending priority, then by id", () => {
  const transitionRun = new TransitionRun(graph({ id: 3 }, { id: 1 }, { id: 2, priority: 100 }), 1, "test");
  assert.deepEqual(ids(transitionRun), [2, 1, 3]);
});

test("actions that depend on a failed one do not run, unless it may fail", () => {
  const transitionRun = new TransitionRun(graph({ id: 1 }, { id: 2, after: [1] }, { id: 3 }), 1, "test");
  transitionRun.start(1);
  transitionRun.fail(1);
  assert.deepEqual(ids(transitionRun), [3]);
  transitionRun.start(3);
  transitionRun.confirm(3);
  assert(transitionRun.isOver);
  assert(transitionRun.confirmed < transitionRun.size);
  const lenient = new TransitionRun(graph({ id: 1, canFail: true }, { id: 2, after: [1] }), 1, "test");
  lenient.start(1);
  lenient.fail(1);
  assert.deepEqual(ids(lenient), [2]);
});

test("an action that is confirmed twice counts once, and an input that is not in the graph counts as confirmed", () => {
  const transitionRun = new TransitionRun(
    graph({ id: 1 }, { id: 2, after: [1, 99] }, { id: 3, after: [1, 2] }),
    1,
    "test",
  );
  transitionRun.start(1);
  transitionRun.confirm(1);
  transitionRun.confirm(1);
  assert.deepEqual(ids(transitionRun), [2]);
  assert.equal(transitionRun.confirmed, 1);
});
