// Tests the limit on hung calls. The calls are checks of a fence device that return only when the test lets them.

import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { createCalls } from "../../../../runtime/plugin-host/calls/calls.ts";
import { devicePlan } from "../../../../runtime/plugin-host/calls/devices.ts";

test("after eight hung calls of a resource, the next one waits; one that is aborted meanwhile never starts", async (t) => {
  const calls = createCalls(() => undefined);
  t.after(() => calls.close(0));
  const begun = new Map<number, () => void>();
  const make = async (id: number, name: string): Promise<void> => {
    const call = { id, verb: "check", timeoutMs: 600_000, device: { id: name, type: "x", parameters: {} } } as const;
    const plan = devicePlan(call, () => new Promise((resolve) => begun.set(id, () => resolve({ outcome: "done" }))));
    void calls.make("fence-device", call, plan);
    await nextTurn();
  };

  // Calls 1 to 8 begin and hang. Call 9 waits for room, and is aborted meanwhile.
  for (let id = 1; id <= 9; id += 1) {
    await make(id, "hangs");
    calls.abort("fence-device", id, "it is late");
  }

  await make(10, "hangs");
  await make(11, "other");
  assert.deepEqual([...begun.keys()], [1, 2, 3, 4, 5, 6, 7, 8, 11]);

  // The first hung call returns.
  begun.get(1)?.();
  await nextTurn();
  assert.deepEqual([...begun.keys()], [1, 2, 3, 4, 5, 6, 7, 8, 11, 10]);
});
