// Tests `Reachability`, with which the plan verifier finds out whether one action must come before another. On random
// graphs, its search from both ends must agree with a plain transitive closure.

import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { Reachability } from "../../../runtime/services/scheduler/verify/precedence.ts";
import { runs } from "../../runs.ts";

const SIZE = 12;
const IDS = Array.from({ length: SIZE }, (_, id) => id);
const edges = fc.array(fc.tuple(fc.nat(SIZE - 1), fc.nat(SIZE - 1)), { maxLength: 20 });

test("precedes agrees with the closure, and exactly what waits for a cycle is stuck", () => {
  const property = fc.property(edges, (pairs) => {
    const inputsOf = (id: number) => pairs.filter(([, then]) => then === id).map(([first]) => first);
    const ancestorsOf = (id: number) => {
      const found = new Set(inputsOf(id));
      for (const earlier of found) for (const input of inputsOf(earlier)) found.add(input);
      return found;
    };
    const action = { kind: "pseudo", operation: "barrier", operationKey: "", attributes: {} } as const;
    const precedence = new Reachability(
      IDS.map((id) => ({ id, priority: 0, action: { ...action, id }, inputs: inputsOf(id) })),
    );

    const stuck = IDS.filter((id) => [...ancestorsOf(id)].some((earlier) => ancestorsOf(earlier).has(earlier)));
    assert.deepEqual(
      precedence.stuck.map(({ id }) => id),
      stuck,
    );
    for (const then of IDS) {
      const others = IDS.filter((id) => id !== then);
      assert.deepEqual(
        others.filter((first) => precedence.precedes(first, then)),
        others.filter((id) => ancestorsOf(then).has(id)),
      );
    }
  });
  fc.assert(property, { seed: 46, numRuns: runs(300) });
});
