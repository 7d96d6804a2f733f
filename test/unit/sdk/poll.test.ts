// Polling and backoff, on the virtual clock of a fake world.

import assert from "node:assert/strict";
import { test } from "node:test";
import { backoff, type PollOptions, pollUntil } from "../../../sdk/mod.ts";
import { createFakeWorld } from "../../../sdk/testing/fakes.ts";

/** The virtual times of the attempts, and the result. */
async function poll(options: PollOptions, trueAtMs = Number.POSITIVE_INFINITY) {
  const world = createFakeWorld();
  const times: number[] = [];
  const result = await pollUntil(world.context({}), options, async (waitedMs) => {
    assert.equal(waitedMs, world.nowMs());
    times.push(waitedMs);
    return waitedMs >= trueAtMs;
  });
  return { result, times };
}

test("backoff doubles up to its maximum", async () => {
  assert.deepEqual(await poll({ interval: backoff(5, 20) }, 50), { result: true, times: [0, 5, 15, 35, 55] });
});

test("the last attempt is made at the timeout", async () => {
  assert.deepEqual(await poll({ interval: 40, timeoutMs: 100 }), { result: false, times: [0, 40, 80, 100] });
  assert.deepEqual(await poll({ interval: 0, timeoutMs: 2 }), { result: false, times: [0, 1, 2] });
});

test("without a timeout, polling rejects at the deadline of the call", async () => {
  await assert.rejects(poll({ interval: 10_000 }), /deadline/);
});
