// At what load a node gets all of V8's compilers, and a heap that favours speed.

import assert from "node:assert/strict";
import { test } from "node:test";
import { savingsGauge } from "../../../runtime/os/processes/own-memory.ts";

const lasting = (seconds: number, usedMs: number) => Array<number>(seconds).fill(usedMs);

/** The seconds in which the saving ends or begins again, for this CPU time in each second. */
function switches(seconds: readonly number[]): number[] {
  const gauge = savingsGauge();
  let cpuMs = 0;
  const states = seconds.map((usedMs, second) => {
    cpuMs += usedMs;
    return gauge(cpuMs, 1_000 * second);
  });
  return [...states.keys()].filter((second) => states[second] !== (states[second - 1] ?? true));
}

test("bursts of a small cluster never add up", () => {
  const bursts = Array<number[]>(100)
    .fill([...lasting(2, 1_000), ...lasting(58, 20)])
    .flat();
  assert.deepEqual(switches(bursts), []);
});

test("a node saves memory under constant work that leaves it time to collect garbage", () => {
  assert.deepEqual(switches(lasting(1_000, 300)), []);
});

test("a node favours speed while it is saturated, however long that was, and not for long afterwards", () => {
  assert.deepEqual(switches([...lasting(1_000, 1_000), ...lasting(100, 0)]), [4, 1_049]);
});

test("a node that has been busy reacts to the next burst within two seconds", () => {
  const seconds = [...lasting(10, 1_000), ...lasting(90, 0), ...lasting(10, 1_000)];
  assert.deepEqual(switches(seconds), [4, 23, 101]);
});
