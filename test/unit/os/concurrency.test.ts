// Tests long work that yields to the event loop in time slices, and queues of tasks by key.
import assert from "node:assert/strict";
import { test } from "node:test";
import { eachInSteps, ITEMS_PER_STEP } from "../../../runtime/model/steps.ts";
import { KeyedQueues, MAX_SLICE_MS, runInSlices, SLICE_MS, withResolvers } from "../../../runtime/os/concurrency.ts";

test("long work yields when its time slice is used up, and not before", async () => {
  const done: number[] = [];
  const items = Array.from({ length: 5 * ITEMS_PER_STEP }, (_, at) => at);
  const other = new Promise((resolve) => setImmediate(() => resolve(done.length)));
  const steps = eachInSteps(items, (item) => done.push(item));
  await runInSlices(steps, () => (done.length / ITEMS_PER_STEP) * (SLICE_MS / 2));
  assert.equal(await other, 2 * ITEMS_PER_STEP);
  assert.deepEqual(done, items);
});

test("on a busy thread it gets as much time as the others, within a bound", async () => {
  let nowMs = 0;
  let ownMs = 0;
  const turnsMs: number[] = [];
  // How long other tasks keep the thread between two slices. `turnsMs` collects the lengths of the slices.
  const othersMs = [25, 1_000, 0, 0];
  function* work() {
    while (othersMs.length > 0) {
      if (ownMs === 0) setImmediate(other);
      nowMs += 1;
      ownMs += 1;
      yield;
    }
  }
  function other() {
    turnsMs.push(ownMs);
    ownMs = 0;
    nowMs += othersMs.shift() ?? 0;
  }
  await runInSlices(work(), () => nowMs);
  assert.deepEqual(turnsMs, [SLICE_MS, 25, MAX_SLICE_MS, SLICE_MS]);
});

test("tasks wait only for those of their key, also after a failure", async () => {
  const queues = new KeyedQueues<string>(1);
  const gate = withResolvers();
  const done: string[] = [];
  const failing = queues.run("a", () => gate.promise.then(() => Promise.reject(new Error("failed"))));
  const waiting = queues.run("a", async () => done.push("a"));
  await queues.run("b", async () => done.push("b"));
  assert.deepEqual([done, queues.size("a"), queues.size("b")], [["b"], 2, 0]);

  gate.resolve();
  await assert.rejects(failing);
  await waiting;
  assert.deepEqual([done, queues.size("a")], [["b", "a"], 0]);
});
