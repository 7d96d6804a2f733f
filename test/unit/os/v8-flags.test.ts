// At what load a node gets all of V8's compilers, and a heap that favours speed.

import assert from "node:assert/strict";
import { test } from "node:test";
import { createFlagPolicy } from "../../../runtime/os/processes/v8-flags.ts";

/** A load of `usedMs` of CPU time in each of so many seconds. */
const lasting = (seconds: number, usedMs: number) => Array<number>(seconds).fill(usedMs);

/** The seconds at which `flag` is switched on or off. `seconds` has the CPU time used in each second, in ms. */
function switches(seconds: readonly number[], flag = "optimize-for-size", hasLargeWork = false): number[] {
  const policy = createFlagPolicy();
  let cpuMs = 0;
  const states = seconds.map((usedMs, second) => {
    cpuMs += usedMs;
    return policy({ cpuMs, uptimeMs: 1_000 * second, hasLargeWork, changes: 0 })[flag];
  });
  return [...states.keys()].filter((second) => second > 0 && states[second] !== states[second - 1]);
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

const WARM_UP = lasting(600, 0);
const BURST = [...lasting(8, 1_000), ...lasting(92, 0)];

test("after its warm-up, a node runs Maglev for one second in 61", () => {
  assert.deepEqual(switches(lasting(700, 300), "maglev"), [600, 610, 611, 671, 672]);
});

test("a burst brings in the other compilers during the warm-up, and afterwards only frees the heap", () => {
  const seconds = [...BURST, ...lasting(500, 0), ...BURST];
  for (const compiler of ["sparkplug", "turbofan"]) assert.deepEqual(switches(seconds, compiler), [4, 18]);
  assert.deepEqual(switches(seconds), [4, 18, 601, 619]);
});

test("an old node gets all compilers under a lasting overload", () => {
  const seconds = [...WARM_UP, ...lasting(40, 1_000), ...lasting(20, 0)];
  for (const compiler of ["sparkplug", "turbofan"]) assert.deepEqual(switches(seconds, compiler), [609, 657]);
  assert.deepEqual(switches(seconds, "maglev"), [600, 609, 657]);
});

test("with a large configuration, a transition favours speed, and monitors alone do not", () => {
  const seconds = [...lasting(100, 100), ...lasting(20, 350), ...lasting(100, 100)];
  assert.deepEqual(switches(seconds, "optimize-for-size", true), [103, 149]);
  assert.deepEqual(switches(seconds), []);
});

test("with a large configuration, an old node keeps all its compilers", () => {
  assert.deepEqual(switches([...WARM_UP, ...BURST], "maglev", true), []);
  assert.deepEqual(switches([...WARM_UP, ...BURST], "turbofan", true), [600, 639]);
});

test("a flood of changes frees heap and compilers at a moderate load, but a catch-up does not", () => {
  const policy = createFlagPolicy();
  const states = [7_000, 7_000, 9_000, 9_010, 9_200, 9_400, 9_600, 9_600].map((changes, second) => {
    const flags = policy({ cpuMs: 300 * second, uptimeMs: 1_000 * (700 + second), hasLargeWork: false, changes });
    return flags.maglev && flags.turbofan && !flags["optimize-for-size"];
  });

  assert.deepEqual(states, [false, false, false, false, false, true, true, false]);
});
