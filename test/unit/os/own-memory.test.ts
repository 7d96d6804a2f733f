// At what load a node gets all of V8's compilers, and a heap that favours speed.

import assert from "node:assert/strict";
import { test } from "node:test";
import { savingsGauge } from "../../../runtime/os/processes/own-memory.ts";

const lasting = (seconds: number, usedMs: number) => Array<number>(seconds).fill(usedMs);

/** The seconds in which a saving ends or begins again, for this CPU time in each second. */
function switches(saving: "fewerCompilers" | "smallHeap", seconds: readonly number[]): number[] {
  const gauge = savingsGauge();
  let cpuMs = 0;
  const states = seconds.map((usedMs, second) => {
    cpuMs += usedMs;
    return gauge(cpuMs, 1_000 * second)[saving];
  });
  return [...states.keys()].filter((second) => states[second] !== (states[second - 1] ?? true));
}

test("bursts of a small cluster never add up", () => {
  const bursts = Array<number[]>(100)
    .fill([...lasting(2, 1_000), ...lasting(58, 20)])
    .flat();
  assert.deepEqual(switches("fewerCompilers", bursts), []);
  assert.deepEqual(switches("smallHeap", bursts), []);
});

test("lasting work brings in the compilers for good", () => {
  assert.deepEqual(switches("fewerCompilers", [...lasting(10, 1_000), ...lasting(1_000, 0)]), [4]);
  assert.deepEqual(switches("fewerCompilers", lasting(100, 200)), [30]);
});

test("the heap stays small under constant work that leaves the node time to collect garbage", () => {
  assert.deepEqual(switches("smallHeap", lasting(1_000, 300)), []);
});

test("the heap favours speed while the node is saturated, however long that was, and not for long afterwards", () => {
  assert.deepEqual(switches("smallHeap", [...lasting(1_000, 1_000), ...lasting(100, 0)]), [4, 1_049]);
});

test("a node that has been busy reacts to the next burst within two seconds", () => {
  const seconds = [...lasting(10, 1_000), ...lasting(90, 0), ...lasting(10, 1_000)];
  assert.deepEqual(switches("smallHeap", seconds), [4, 23, 101]);
});
