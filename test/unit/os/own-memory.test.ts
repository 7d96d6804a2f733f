// When a node counts as busy, and gets all of V8's compilers.

import assert from "node:assert/strict";
import { test } from "node:test";
import { loadGauge } from "../../../runtime/os/processes/own-memory.ts";

/** The first second in which it is busy, for this CPU time in each second. */
function busyFrom(seconds: readonly number[]): number {
  const isBusy = loadGauge();
  let cpuMs = 0;
  return seconds.findIndex((usedMs, second) => {
    cpuMs += usedMs;
    return isBusy(cpuMs, 1_000 * second);
  });
}

test("bursts of a small cluster never add up, but lasting work does", () => {
  const minute = [1_000, 1_000, ...Array<number>(58).fill(20)];
  assert.equal(busyFrom(Array<number[]>(100).fill(minute).flat()), -1);
  assert.equal(busyFrom(Array<number>(10).fill(1_000)), 4);
  assert.equal(busyFrom(Array<number>(100).fill(200)), 30);
});
