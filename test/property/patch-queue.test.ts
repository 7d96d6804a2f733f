// Tests the queue of `systole patch`, in which one run of the command at a time has the turn to patch its node. The
// queue must hold under any order of its writes, and with waiters that were killed.

import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import {
  activeTurn,
  GATHER_MS,
  PASS_OVER_MS,
  predecessorOf,
  withoutRun,
  withTurn,
  withUpdate,
  withWaiter,
} from "../../runtime/client/patch/queue.ts";
import type { PatchRecord, PatchTurn } from "../../runtime/model/records/patch-turn.ts";

const NODES = ["n1", "n2", "n3"];
const ORIGIN = { phase: "draining", dueEpochMs: 0, bootId: "boot", wasStandby: false } as const;
/** Two runs of the command on each node. */
const RUNS = [...NODES, ...NODES].map((node, at): PatchTurn => ({ ...ORIGIN, id: `${at}`, node, promotable: [] }));

const WRITES = {
  wait: (record, { node }) => withWaiter(record, node),
  take: withTurn,
  advance: (record, { id }) => withUpdate(record, id, { phase: "running", dueEpochMs: 1 }),
  halt: (record, { id }) => withUpdate(record, id, { halt: "It has failed." }),
  leave: withoutRun,
} satisfies Record<string, (record: PatchRecord, run: PatchTurn) => PatchRecord>;

test("one run has the turn until it leaves, and none after a halt", () => {
  const step = fc.tuple(fc.constantFrom(...RUNS), fc.constantFrom(...Object.values(WRITES)));
  const property = fc.property(fc.array(step, { minLength: 40 }), (steps) => {
    let record: PatchRecord = { waiting: [] };
    let holder: PatchTurn | "halted" | undefined;

    for (const [run, write] of steps) {
      record = write(record, run);
      if (write === WRITES.take) holder ??= run;
      if (write === WRITES.leave && holder === run) holder = undefined;
      if (write === WRITES.halt && holder === run) holder = "halted";

      for (const other of RUNS) assert.equal(activeTurn(record, other.id) !== undefined, other === holder);
      assert.ok(record.waiting.length <= NODES.length);
    }
  });
  fc.assert(property, { seed: 1 });
});

test("the waiters that run least go first, and none that was killed blocks the others", () => {
  const anyLoads = fc.record({ n1: fc.nat(2), n2: fc.nat(2), n3: fc.nat(2) });
  const property = fc.property(anyLoads, fc.subarray(NODES, { minLength: 1 }), (byNode, waiting) => {
    const loads = new Map(Object.entries(byNode));
    const mayGo = (waitedMs: number, readyMs: number) =>
      waiting.filter((node) => predecessorOf({ waiting }, { node, waitedMs, readyMs }, loads) === undefined);
    const lightestOf = (nodes: readonly string[]) =>
      waiting.filter((node) => loads.get(node) === Math.min(...nodes.map((name) => loads.get(name) ?? 0)));

    // At first a waiter yields to every node with less load, then only to those that wait, and finally to none.
    assert.deepEqual(mayGo(0, 0), lightestOf(NODES));
    assert.deepEqual(mayGo(GATHER_MS, 0), lightestOf(waiting));
    assert.deepEqual(mayGo(PASS_OVER_MS, PASS_OVER_MS), waiting);
  });
  fc.assert(property, { seed: 1 });
});
