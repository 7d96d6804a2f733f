// The verdict of the endurance soak tells a leak from noise and growth within a bound.

import assert from "node:assert/strict";
import { test } from "node:test";
import { judge, passes, type Sample, type Usage } from "../soak/endurance/verdict.ts";

/** One sample a minute of a node's usage. The count of resources, on which some bounds depend, grows by 20 a minute. */
function samples(usageAt: (minute: number) => Usage, minutes = 120, node = "n1"): Sample[] {
  return Array.from({ length: minutes }, (_, minute) => ({
    node,
    minute,
    resources: 20 * minute,
    usage: usageAt(minute),
  }));
}

function verdicts(usageAt: (minute: number) => Usage, minutes?: number): string[] {
  return judge(samples(usageAt, minutes)).map(({ verdict }) => verdict);
}

test("garbage collection and a spike are no leak", () => {
  assert.deepEqual(
    verdicts((minute) => ({ "memory MiB": 100 + 5 * (minute % 10) })),
    ["level"],
  );
  assert.deepEqual(
    verdicts((minute) => ({ descriptors: minute > 115 ? 500 : 40 })),
    ["level"],
  );
});

test("a return to an earlier level is no leak", () => {
  assert.deepEqual(
    verdicts((minute) => ({ descriptors: minute >= 60 && minute < 90 ? 80 : 100 })),
    ["level"],
  );
});

test("steady growth is a leak, also beneath noise or after a late start", () => {
  assert.deepEqual(
    verdicts((minute) => ({ descriptors: 40 + Math.floor(minute / 5) })),
    ["GROWS"],
  );
  assert.deepEqual(
    verdicts((minute) => ({ "memory MiB": 100 + minute / 3 + 5 * (minute % 10) })),
    ["GROWS"],
  );
  assert.deepEqual(
    verdicts((minute) => ({ "CIB KiB": 50 + Math.max(0, minute - 90) })),
    ["GROWS"],
  );
});

test("what has a bound may grow up to it, and never beyond", () => {
  assert.deepEqual(
    verdicts((minute) => ({ "events KiB": 100 * minute })),
    ["within its bound"],
  );
  assert.deepEqual(
    verdicts((minute) => ({ "events KiB": minute === 50 ? 20_000 : 100 })),
    ["EXCEEDS ITS BOUND"],
  );
  assert.deepEqual(
    verdicts((minute) => ({ "output files": 20 * minute })),
    ["within its bound"],
  );
  assert.deepEqual(
    verdicts((minute) => ({ "output files": 21 * minute })),
    ["EXCEEDS ITS BOUND"],
  );
});

test("resident memory may swing, but not rise by a few MiB an hour", () => {
  const swing = (minute: number) => ({ "memory MiB": minute % 20 < 10 ? 100 : 120 });
  const rise = (minute: number) => ({ "memory MiB": 100 + minute / 20 });
  assert.deepEqual([...verdicts(swing), ...verdicts(rise)], ["level", "GROWS"]);
});

test("the live heaps of the lasting threads together must grow by less than 1 MiB an hour", () => {
  const verdictAt = (mibPerHour: number) => {
    const measured = samples(() => ({})).map((sample) => {
      const heap = 30 + (mibPerHour * sample.minute) / 60;
      return { ...sample, heaps: { main: heap, pulse: heap, ...(sample.minute < 30 && { planner: 20 }) } };
    });
    return judge(measured)[0]?.verdict;
  };
  assert.deepEqual([0.45, 0.55].map(verdictAt), ["level", "GROWS"]);
});

test("each node is judged by itself, and a short run does not pass", () => {
  const level = samples(() => ({ threads: 12 }));
  const leaking = samples((minute) => ({ threads: minute }), 120, "n2");
  const short = samples(() => ({ threads: 12 }), 11, "r1");

  const series = judge([...level, ...leaking, ...short]);
  assert.deepEqual(series.map(passes), [true, false, false]);
  assert.deepEqual(series[1]?.quarters, [15, 45, 75, 105]);
});
