// A deadline fires once, in time, whatever the number and whatever was collected meanwhile.

import assert from "node:assert/strict";
import { test } from "node:test";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { withDeadline } from "../../../runtime/os/deadline.ts";

/** Work that ends with its signal only. */
const untilAborted = (signal: AbortSignal): Promise<string> =>
  new Promise((resolve) => {
    const end = (): void => resolve(String(signal.reason));
    if (signal.aborted) end();
    signal.addEventListener("abort", end, { once: true });
  });

test("a part of a millisecond, nothing and less than nothing are times like others", async () => {
  for (const timeoutMs of [0.3, 1.000001, 0, -5.5])
    assert.match(await withDeadline(timeoutMs, untilAborted), /did not end within -?\d+ ms/);
});

test("more than a timer holds is long, and not over at once", async () => {
  const early = await withDeadline(1e12, async (signal) => {
    await new Promise((resolve) => setTimeout(resolve, 5));
    return signal.aborted;
  });
  assert.equal(early, false);
});

test("it fires though garbage was collected, also where another signal may end it first", async () => {
  setFlagsFromString("--expose_gc");
  const collect: () => void = runInNewContext("gc");
  const outer = new AbortController();
  const works = Array.from({ length: 20 }, () => withDeadline(20, untilAborted, outer.signal));
  collect();
  assert.equal((await Promise.all(works)).length, 20);
});

test("the outer signal ends it with its own reason, also when it had fired before", async () => {
  const outer = new AbortController();
  const work = withDeadline(60_000, untilAborted, outer.signal);
  outer.abort("enough");
  assert.equal(await work, "enough");
  assert.equal(await withDeadline(60_000, untilAborted, outer.signal), "enough");
});
