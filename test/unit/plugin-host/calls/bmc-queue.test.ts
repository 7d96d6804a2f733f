// Tests that calls to a BMC are serialised, in order of urgency. `Harness` queues named calls on the BMCs "a" and "b".
// Each runs until the test finishes it or the queue aborts it, and the timers are mocked.

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { whenAborted } from "../../../../runtime/os/deadline.ts";
import { ABORT_GRACE_MS, BmcQueue, SKIPPED, type Urgency } from "../../../../runtime/plugin-host/calls/bmc-queue.ts";

const TIMEOUT_MS = 20_000;

class Harness {
  readonly queue = new BmcQueue();
  /** Functions that finish the running work, by name. */
  readonly #running = new Map<string, () => void>();
  readonly results = new Map<string, unknown>();
  readonly #t: TestContext;

  constructor(t: TestContext) {
    t.mock.timers.enable({ apis: ["setTimeout"] });
    this.#t = t;
  }

  call(name: string, urgency: Urgency, bmcs = ["a"], obeysAbort = true): AbortController {
    const controller = new AbortController();
    const work = (attempt: AbortSignal) =>
      new Promise<string>((resolve) => {
        const end = (result: string) => {
          if (this.#running.get(name) === finish) this.#running.delete(name);
          resolve(result);
        };
        const finish = () => end("done");
        this.#running.set(name, finish);
        if (obeysAbort) whenAborted(attempt, () => end("aborted"));
      });
    this.queue.run({ bmcs, urgency, timeoutMs: TIMEOUT_MS, signal: controller.signal }, work).then(
      (result) => this.results.set(name, result),
      () => this.results.set(name, "rejected"),
    );
    return controller;
  }

  finish(name: string): void {
    this.#running.get(name)?.();
  }

  /** The work that is running after this delay. */
  async running(afterMs = 0): Promise<string[]> {
    await new Promise(setImmediate);
    this.#t.mock.timers.tick(afterMs);
    await new Promise(setImmediate);
    return [...this.#running.keys()].sort();
  }
}

test("one call at a time for each BMC, in the order of arrival", async (t) => {
  const harness = new Harness(t);
  harness.call("first", "fence");
  harness.call("second", "fence");
  harness.call("third", "fence");
  harness.call("other", "fence", ["b"]);
  assert.deepEqual(await harness.running(), ["first", "other"]);
  harness.finish("first");
  assert.deepEqual(await harness.running(), ["other", "second"]);
});

for (const urgency of ["monitor", "power-on"] as const) {
  test(`a fence aborts a running ${urgency}, which runs again afterwards and does not fail`, async (t) => {
    const harness = new Harness(t);
    harness.call("slow", urgency, ["a", "b"]);
    assert.deepEqual(await harness.running(), ["slow"]);
    harness.call("off", "fence");
    assert.deepEqual(await harness.running(), ["off"]);
    harness.finish("off");
    assert.deepEqual(await harness.running(), ["slow"]);
    harness.finish("slow");
    await harness.running();
    assert.equal(harness.results.get("slow"), "done");
  });
}

test("a monitor that ignores the abort delays a fence by the grace time only", async (t) => {
  const harness = new Harness(t);
  harness.call("deaf", "monitor", ["a"], false);
  await harness.running();
  harness.call("off", "fence");
  assert.deepEqual(await harness.running(ABORT_GRACE_MS - 1), ["deaf"]);
  assert.deepEqual(await harness.running(1), ["deaf", "off"]);
});

test("a monitor that lost time to others is skipped before its timeout; one that hangs by itself is not", async (t) => {
  const harness = new Harness(t);
  harness.call("off", "fence");
  harness.call("waiting", "monitor");
  harness.call("hanging", "monitor", ["b"]);
  assert.deepEqual(await harness.running(TIMEOUT_MS - 1), ["hanging", "off"]);
  assert.deepEqual([...harness.results], [["waiting", SKIPPED]]);
});

test("a reservation aborts monitors and blocks them until it is released or expires; fences pass", async (t) => {
  const harness = new Harness(t);
  harness.call("monitor", "monitor");
  await harness.running();
  harness.queue.reserve([{ bmcs: ["a"], forMs: 5_000 }]);
  assert.deepEqual(await harness.running(), []);
  harness.queue.reserve([]);
  assert.deepEqual(await harness.running(), ["monitor"]);
  harness.queue.reserve([{ bmcs: ["a"], forMs: 5_000 }]);
  harness.call("off", "fence");
  assert.deepEqual(await harness.running(), ["off"]);
  harness.finish("off");
  assert.deepEqual(await harness.running(4_999), []);
  assert.deepEqual(await harness.running(1), ["monitor"]);
});

test("a call that is aborted while queued never runs", async (t) => {
  const harness = new Harness(t);
  harness.call("off", "fence");
  harness.call("on", "power-on").abort(new Error("cancelled"));
  harness.finish("off");
  await harness.running();
  harness.finish("off");
  assert.deepEqual(await harness.running(), []);
  assert.equal(harness.results.get("on"), "rejected");
});
