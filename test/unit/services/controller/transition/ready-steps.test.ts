// Tests the queue of ready steps against a plain array that is sorted each time, with random additions and removals.

import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { ReadySteps } from "../../../../../runtime/services/controller/transition/ready-steps.ts";

test("steps come in their order, however they are added and taken", () => {
  const priority = fc.constantFrom(0, 5, Number.POSITIVE_INFINITY);
  const moves = fc.array(fc.record({ priority, takes: fc.boolean(), which: fc.nat(400) }), { maxLength: 400 });
  fc.assert(
    fc.property(moves, (all) => {
      const list = new ReadySteps<{ priority: number; id: number; isReady: boolean }>();
      let plain: { priority: number; id: number; isReady: boolean }[] = [];
      for (const [at, { priority, takes, which }] of all.entries()) {
        const taken = plain[which % Math.max(1, plain.length)];
        if (takes && taken !== undefined) {
          taken.isReady = false;
          list.took();
          plain = plain.filter((step) => step !== taken);
        } else {
          const step = { priority, id: (at * 7919) % 401, isReady: true };
          list.add(step);
          plain.push(step);
          plain.sort((a, b) => (a.priority === b.priority ? a.id - b.id : b.priority - a.priority));
        }
        assert.equal(list.size, plain.length);
        assert.equal(list.first, plain[0]);
      }
      assert.deepEqual([...list], plain);
    }),
    { numRuns: 200, seed: 3 },
  );
});
