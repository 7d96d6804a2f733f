// Tests how a lagging log catches up. `grow(log, n)` appends n changes (log-harness.ts).

import assert from "node:assert/strict";
import { test } from "node:test";
import { catchUpFor, extendLog, RECENT_REQUESTS } from "../../../../runtime/kernel/cib/log.ts";
import { grow, newLog } from "./log-harness.ts";

test("a lagging log gets the missing entries, and reaches the same document", () => {
  const long = grow(newLog(), 9);
  for (const { have, missing } of [
    { have: 0, missing: 9 },
    { have: 1, missing: 8 },
    { have: 8, missing: 1 },
  ]) {
    const short = grow(newLog(), have);
    const difference = catchUpFor(long, short.position);
    assert.equal(difference?.difference === "entries" ? difference.entries.length : -1, missing);
    const extended = extendLog(short, difference);
    assert.ok(typeof extended !== "string");
    assert.deepEqual(extended.log.document, long.document);
    assert.deepEqual([...extended.log.recent], [...long.recent]);
    assert.equal(short.position.index, have);
  }
  assert.equal(catchUpFor(long, grow(newLog(), 9).position), undefined);
});

test("a divergent tail, a damaged store or too great a lag needs a snapshot", () => {
  const long = grow(newLog(), 1500);
  const own = grow(grow(newLog(), 3), 2, 7);
  for (const position of [own.position, { ...long.position, intact: false }, grow(newLog(), 2).position]) {
    const difference = catchUpFor(long, position);
    assert.equal(difference?.difference, "whole");
    const extended = extendLog(own, difference);
    assert.ok(typeof extended !== "string");
    assert.deepEqual(extended.log.document, long.document);
    assert.equal(extended.log.position.index, 1500);
  }
});

test("non-consecutive entries are refused with a message", () => {
  const long = grow(newLog(), 5);
  const difference = { difference: "entries", entries: long.entries.slice(3) } as const;
  assert.equal(extendLog(newLog(), difference), "Entry 4 came after 0.");
});

test("the entries kept in memory are bounded", () => {
  const log = grow(newLog(), RECENT_REQUESTS + 100);
  assert.ok(log.entries.length <= 1100);
  assert.equal(log.recent.size, RECENT_REQUESTS);
  assert.equal(log.recent.has("1.1"), false);
});
