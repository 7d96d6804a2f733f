// Tests `yieldCpu`, with which a thread that never sleeps gives up its core briefly, by a call of `Atomics.wait`.
import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as wait } from "node:timers/promises";
import { yieldCpu } from "../../../runtime/os/scheduling-priority.ts";

test("a thread gives up its core only if its event loop never sleeps, and not on each tick", async (t) => {
  let nowMs = performance.now();
  t.mock.method(performance, "now", () => nowMs);
  const blocks = t.mock.method(Atomics, "wait").mock;
  const tick = (): void => {
    nowMs += 500;
    yieldCpu();
  };

  for (let ticks = 0; ticks < 8; ticks += 1) {
    for (const { idleTime } = performance.nodeTiming; performance.nodeTiming.idleTime < idleTime + 2; ) await wait(3);
    tick();
  }
  assert.equal(blocks.callCount(), 0);

  for (let ticks = 0; ticks < 20; ticks += 1) tick();
  assert.ok([4, 5].includes(blocks.callCount()), `${blocks.callCount()} times`);
});
