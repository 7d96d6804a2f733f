// The real timers behind the driver.

import assert from "node:assert/strict";
import { test } from "node:test";
import { realTimers } from "../../../runtime/os/timers.ts";

test("a deadline that has passed is due at once, without a negative delay", async (t) => {
  const timer = t.mock.method(globalThis, "setTimeout");
  const due = new Promise<void>((resolve) => realTimers.after(-17, resolve));
  assert.equal(timer.mock.calls[0]?.arguments[1], 0);
  await due;
});
