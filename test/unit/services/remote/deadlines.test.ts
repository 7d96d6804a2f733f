// Tests `Deadlines`, which keeps one deadline for each key, against a plain map.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Deadlines } from "../../../../runtime/services/remote/deadlines.ts";
import { Random } from "../../../../runtime/sim/random.ts";

test("deadlines that are set, moved, removed and taken agree with a plain map", () => {
  const random = new Random("deadlines");
  const deadlines = new Deadlines();
  const expected = new Map<string, number>();

  for (let nowMs = 0; nowMs < 5_000; nowMs += 1) {
    const key = `r${random.integer(1, 40)}`;
    const atMs = random.chance(0.2) ? undefined : nowMs + random.integer(0, 200);
    deadlines.set(key, atMs);
    if (atMs === undefined) expected.delete(key);
    else expected.set(key, atMs);

    if (random.chance(0.1)) {
      const due = [...expected].flatMap(([name, dueMs]) => (dueMs <= nowMs ? [name] : []));
      assert.deepEqual(deadlines.takeDue(nowMs).sort(), due.sort());
      for (const name of due) expected.delete(name);
    }
    assert.equal(deadlines.firstMs ?? Number.POSITIVE_INFINITY, Math.min(...expected.values()));
  }
});
