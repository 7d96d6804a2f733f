// Controllers that follow a parent signal.

import assert from "node:assert/strict";
import { getEventListeners } from "node:events";
import { test } from "node:test";
import { createController, unlessAborted, whenAborted, withDeadline } from "../../../runtime/os/deadline.ts";

test("an attempt ends with its call, and a call outlives its attempts", () => {
  const call = createController();
  createController(call.signal).abort("failed");
  const second = createController(call.signal);
  assert.equal(second.signal.aborted, false);

  call.abort("late");
  assert.deepEqual([second.signal.reason, createController(call.signal).signal.reason], ["late", "late"]);
});

test("finished work leaves no listener on a long-lived signal", async () => {
  const { signal } = createController();
  createController(signal).abort("ended");
  await unlessAborted(Promise.resolve(), signal);
  await withDeadline(60_000, async () => undefined, signal);
  assert.deepEqual(getEventListeners(signal, "abort"), []);
});

test("many listeners cause no warning", (t) => {
  const warn = t.mock.method(process, "emitWarning", () => undefined);
  const { signal } = createController();
  for (let count = 0; count < 100; count += 1) whenAborted(signal, () => undefined);
  assert.equal(warn.mock.callCount(), 0);
});
