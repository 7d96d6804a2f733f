// Tests the eviction of `setBounded`, on a map with room for three entries.

import assert from "node:assert/strict";
import { test } from "node:test";
import { setBounded } from "../../../runtime/plugin-host/bounded-map.ts";

test("beyond the limit, the entry that was set longest ago is evicted", () => {
  const map = new Map<string, number>();
  for (const [at, key] of ["a", "b", "c", "a", "d"].entries()) setBounded(map, key, at, 3);
  assert.deepEqual(Object.fromEntries(map), { c: 2, a: 3, d: 4 });
});
