// Tests the lookup in sparse scores: a listed node has its own score, and every other node the common one.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Node } from "../../../../../runtime/services/scheduler/observe/state.ts";
import { scoreIn } from "../../../../../runtime/services/scheduler/place/scores.ts";

/** The lookup reads only a node's index. */
const nodeAt = (index: number) => ({ index }) as Node;

test("a node that is not listed has the score of the others, wherever it lies in the order", () => {
  const scores = { listed: [0, 2, 3, 5].map(nodeAt), values: [10, 20, 30, 50], others: -1 };

  assert.deepEqual(
    [0, 1, 2, 3, 4, 5, 6].map((index) => scoreIn(scores, nodeAt(index))),
    [10, -1, 20, 30, -1, 50, -1],
  );
});
