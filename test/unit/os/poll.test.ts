// Polling ends with a value, a timeout or an abort.

import assert from "node:assert/strict";
import { test } from "node:test";
import { poll } from "../../../runtime/os/poll.ts";

test("resolves with the first value that is neither false nor undefined", async () => {
  const values = [false, undefined, 0, 1];
  assert.equal(await poll(async () => values.shift(), { intervalMs: 1 }), 0);
});

test("checks once even if there is no time", async (t) => {
  const check = t.mock.fn(() => false);
  assert.equal(await poll(check, { intervalMs: 1, timeoutMs: 0 }), undefined);
  assert.equal(check.mock.callCount(), 1);
});

test("an abort interrupts the pause", async () => {
  const controller = new AbortController();
  const polled = poll(() => false, { intervalMs: 3_600_000, signal: controller.signal });
  setImmediate(() => controller.abort());
  assert.equal(await polled, undefined);
});
