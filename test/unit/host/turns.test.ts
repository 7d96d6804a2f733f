import assert from "node:assert/strict";
import { test } from "node:test";
import { inTurns, TURN_MS } from "../../../runtime/host/turns.ts";
import { eachInSteps, ITEMS_A_STEP } from "../../../runtime/model/steps.ts";

test("long work lets other work come in between when it has had its turn, and not before", async () => {
  const done: number[] = [];
  const items = Array.from({ length: 5 * ITEMS_A_STEP }, (_, at) => at);
  const other = new Promise((resolve) => setImmediate(() => resolve(done.length)));
  const steps = eachInSteps(items, (item) => done.push(item));
  await inTurns(steps, () => (done.length / ITEMS_A_STEP) * (TURN_MS / 2));
  assert.equal(await other, 2 * ITEMS_A_STEP);
  assert.deepEqual(done, items);
});
