// Tests the clock that stops while its thread cannot run, under virtual time.

import assert from "node:assert/strict";
import { test } from "node:test";
import { RunClock } from "../../../runtime/kernel/run-clock.ts";

function makeClock() {
  const real = { ms: 1_000 };
  return { real, clock: new RunClock(() => real.ms) };
}

test("it equals real time while turns come as announced", () => {
  const { real, clock } = makeClock();
  for (let turn = 0; turn < 100; turn += 1) {
    clock.turn(500);
    real.ms += 510;
    assert.equal(clock.nowMs(), real.ms);
  }
});

test("it equals real time when no turn is announced", () => {
  const { real, clock } = makeClock();
  real.ms += 1_000_000;
  assert.equal(clock.nowMs(), real.ms);
});

test("a pause counts only up to the missed turn, however often the clock is read", () => {
  const { real, clock } = makeClock();
  clock.turn(500);
  real.ms += 5_000;
  const afterMs = clock.nowMs();
  assert.ok(afterMs >= 1_500 && afterMs <= 1_600, `${afterMs}`);
  real.ms += 700;
  assert.equal(clock.nowMs(), afterMs, "it stands still until the thread turns");
  clock.turn(500);
  real.ms += 400;
  assert.equal(clock.nowMs(), afterMs + 400);
});
