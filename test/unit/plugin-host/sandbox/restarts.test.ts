// Tests the restart backoff of a process that keeps exiting, which a waiting call cuts short. The timers are mocked.

import assert from "node:assert/strict";
import { afterEach, beforeEach, mock, test } from "node:test";
import { Restarts } from "../../../../runtime/plugin-host/sandbox/restarts.ts";

beforeEach(() => mock.timers.enable({ apis: ["setTimeout"] }));
afterEach(() => mock.timers.reset());

/** The restart state of a process that has exited this many times. */
function after(ends: number): { restarts: Restarts; starts: () => number } {
  let count = 0;
  const restarts = new Restarts(() => {
    count += 1;
  });
  for (let end = 0; end < ends; end += 1) restarts.ended(false);
  return { restarts, starts: () => count };
}

test("the first restart is immediate, and the backoff grows up to a limit", () => {
  const { restarts, starts } = after(0);
  const pauses = Array.from({ length: 11 }, () => restarts.ended(false));
  assert.deepEqual(pauses, [0, 250, 500, 1_000, 2_000, 4_000, 8_000, 16_000, 30_000, 30_000, 30_000]);
  mock.timers.tick(29_999);
  assert.equal(starts(), 0);
  mock.timers.tick(1);
  assert.equal(starts(), 1, "once, though it was planned eleven times");
});

test("a call that is waiting at the exit waits half a second at most", () => {
  const { restarts, starts } = after(20);
  assert.equal(restarts.ended(true), 500);
  mock.timers.tick(500);
  assert.equal(starts(), 1);
});

test("a call during a long backoff ends it", () => {
  const { restarts, starts } = after(20);
  restarts.hasten();
  mock.timers.tick(500);
  assert.equal(starts(), 1);
  restarts.hasten();
  mock.timers.tick(60_000);
  assert.equal(starts(), 1, "it was started already");
});

test("nothing is restarted after stop", () => {
  const { restarts, starts } = after(1);
  restarts.stop();
  restarts.hasten();
  mock.timers.tick(60_000);
  assert.equal(starts(), 0);
});
