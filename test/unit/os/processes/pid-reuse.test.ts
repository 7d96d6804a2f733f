// Tests whether a pid may have been reused between two readings (FROM and TO) of the kernel's last pid and fork count.
import assert from "node:assert/strict";
import { test } from "node:test";
import { mayBeReused, mayHaveForked } from "../../../../runtime/os/processes/pid-reuse.ts";

const FROM = { lastPid: 1_000, forks: 50, atMs: 0 };
const TO = { lastPid: 1_010, forks: 60, atMs: 100 };

test("only the pids that the allocator has passed may be reused", () => {
  const reused = [500, 1_000, 1_001, 1_010, 1_011].filter((pid) => mayBeReused(pid, FROM, TO));

  assert.deepEqual(reused, [1_001, 1_010]);
});

test("nothing has forked only if both counters are known and unchanged", () => {
  assert.equal(mayHaveForked(FROM, { ...FROM, atMs: 60_000 }), false);

  for (const change of [{ forks: 51 }, { lastPid: 1_001 }]) assert.ok(mayHaveForked(FROM, { ...FROM, ...change }));
  for (const unknown of [{ forks: 0 }, { forks: Number.NaN }, { lastPid: Number.NaN }])
    assert.ok(mayHaveForked({ ...FROM, ...unknown }, { ...FROM, ...unknown }));
});

test("any pid may be reused if the allocator may have wrapped around", () => {
  const doubts = [{ lastPid: 400 }, { lastPid: 9_000 }, { forks: 40_000 }, { atMs: 60_000 }];

  for (const doubt of [...doubts, { lastPid: Number.NaN }, { forks: Number.NaN }])
    assert.ok(mayBeReused(500, FROM, { ...TO, ...doubt }), JSON.stringify(doubt));
});
