// A node stops its heartbeats when its main thread hangs, but time spent waiting for a CPU core is excused. Tests
// `watchStarvation` together with the membership machine.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Membership } from "../../../runtime/kernel/membership/membership.ts";
import { mainThreadTimes, type ThreadTimes, watchStarvation } from "../../../runtime/node/network/starvation.ts";

const TIMING = { heartbeatIntervalMs: 200, detectionTimeoutMs: 1_000, mainSilenceMs: 3_000 };
const STEP_MS = 10;

/** The time at which the node stops its heartbeats. `timesAt` gives the kernel's statistics of the main thread. */
function givenUpMs(timesAt: (nowMs: number) => ThreadTimes | undefined, keepalivesMs = [0]): number {
  const machine = new Membership({ ...TIMING, self: 1, incarnation: 1, featureLevel: 1, peers: [], links: 1 });
  const timers = new Map<() => void, number>();
  let nowMs = 0;
  let isHung = false;
  let endWatch = (): void => {};

  const step = (input: Parameters<Membership["step"]>[0]): void => {
    isHung ||= machine.step(input, nowMs).some(({ type }) => type === "hung");
  };
  const after = (delayMs: number, call: () => void) => {
    timers.set(call, nowMs + delayMs);
    return () => void timers.delete(call);
  };

  for (; nowMs < 60_000; nowMs += STEP_MS) {
    if (keepalivesMs.includes(nowMs)) {
      step({ type: "alive" });
      endWatch();
      endWatch = watchStarvation({
        ...TIMING,
        timers: { after, nowMs: () => nowMs },
        readTimes: () => timesAt(nowMs),
        onStarved: (waitedMs) => step({ type: "starved", waitedMs }),
      });
    }
    for (const [call, dueMs] of timers) if (dueMs <= nowMs && timers.delete(call)) call();
    step({ type: "tick" });
    if (isHung) break;
  }
  return nowMs;
}

/** A thread that is always runnable, and gets this share of a core. */
const computing = (share: number) => (nowMs: number) => ({ cpuMs: share * nowMs, queuedMs: 0, isRunnable: true });
const blocked = () => ({ cpuMs: 0, queuedMs: 0, isRunnable: false });
const unknown = () => undefined;

test("an endless loop and a blocked call are found after mainSilenceMs, also without statistics", () => {
  for (const times of [computing(1), blocked, unknown]) assert.equal(givenUpMs(times), 3_000);
});

test("waits for a core do not count", () => {
  const withSleeps = (nowMs: number) => ({ cpuMs: nowMs / 4, queuedMs: nowMs / 2, isRunnable: false });

  for (const times of [computing(0.5), withSleeps]) assert.equal(givenUpMs(times), 5_200);
});

test("a thread that never gets a core is given up after three times mainSilenceMs", () => {
  assert.equal(givenUpMs(computing(0)), 9_000);
});

test("earlier waits do not excuse a later hang", () => {
  const times = (nowMs: number) => ({ ...blocked(), isRunnable: nowMs < 8_000 });

  assert.equal(givenUpMs(times, [0, 8_000]), 11_000);
});

test("the kernel reports this thread as runnable", () => {
  assert.equal(mainThreadTimes()?.isRunnable, true);
});
