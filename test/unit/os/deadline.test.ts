// A deadline fires once and on time, for any duration and despite garbage collection.

import assert from "node:assert/strict";
import { test } from "node:test";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { withDeadline } from "../../../runtime/os/deadline.ts";

/** Work that ends only when its signal aborts. */
const untilAborted = (signal: AbortSignal): Promise<string> =>
  new Promise((resolve) => {
    const end = (): void => resolve(String(signal.reason));
    if (signal.aborted) end();
    signal.addEventListener("abort", end, { once: true });
  });

test("fractional, zero and negative timeouts work", async () => {
  for (const timeoutMs of [0.3, 1.000001, 0, -5.5])
    assert.match(await withDeadline(timeoutMs, untilAborted), /did not end within -?\d+ ms/);
});

test("a timeout beyond the range of a timer does not fire at once", async () => {
  const early = await withDeadline(1e12, async (signal) => {
    await new Promise((resolve) => setTimeout(resolve, 5));
    return signal.aborted;
  });
  assert.equal(early, false);
});

test("it fires after garbage collection, also when combined with another signal", async () => {
  setFlagsFromString("--expose_gc");
  const collect: () => void = runInNewContext("gc");
  const outer = new AbortController();
  const works = Array.from({ length: 20 }, () => withDeadline(20, untilAborted, outer.signal));
  collect();
  assert.equal((await Promise.all(works)).length, 20);
});

test("the outer signal aborts it with its own reason, also if it was already aborted", async () => {
  const outer = new AbortController();
  const work = withDeadline(60_000, untilAborted, outer.signal);
  outer.abort("enough");
  assert.equal(await work, "enough");
  assert.equal(await withDeadline(60_000, untilAborted, outer.signal), "enough");
});
