// The real timers behind the driver.

import assert from "node:assert/strict";
import { test } from "node:test";
import { alignedDelayMs, realTimers } from "../../../runtime/os/timers.ts";

test("a deadline that has passed is due at once, without a negative delay", async (t) => {
  const timer = t.mock.method(globalThis, "setTimeout");
  const due = new Promise<void>((resolve) => realTimers.after(-17, resolve));
  assert.equal(timer.mock.calls[0]?.arguments[1], 0);
  await due;
});

test("periodic work meets at the multiples of its interval, and a timer that fires early does not fire twice", (t) => {
  t.mock.timers.enable({ apis: ["Date"] });
  const nextTimes = [999, 1_000, 1_003, 1_400].map((epochMs) => {
    t.mock.timers.setTime(epochMs);
    return epochMs + alignedDelayMs(500);
  });
  assert.deepEqual(nextTimes, [1_500, 1_500, 1_500, 1_500]);
});
