// Tests that the incremental filter follows every kind of change of a list, and tests only what is new.

import assert from "node:assert/strict";
import { test } from "node:test";
import { element } from "../../../../runtime/kernel/cib/element.ts";
import { incrementalFilter } from "../../../../runtime/model/cib/incremental-filter.ts";

const a = element("a", { wanted: "yes" });
const b = element("b");
const c = element("c", { wanted: "yes" });

test("replaced, removed, added and moved elements are tested, and no others", () => {
  let tested = "";
  const filter = incrementalFilter(({ name, attributes }) => {
    tested += name;
    return "wanted" in attributes;
  });

  // For each list in turn: the elements that pass the filter, and those that had to be tested.
  const outcomes = [[a, b], [a, b], [a, c], [a], [a, b, c], [b, c], []].map((list) => {
    tested = "";
    const found = filter(list).map(({ name }) => name);
    return [found.join(""), tested];
  });

  assert.deepEqual(outcomes, [
    ["a", "ab"],
    ["a", ""],
    ["ac", "c"],
    ["a", ""],
    ["ac", "bc"],
    ["c", "bc"],
    ["", ""],
  ]);
});

test("an exception leaves no wrong verdict behind", () => {
  const filter = incrementalFilter((one) => (one === c ? assert.fail() : one === a));
  filter([a, b]);

  assert.throws(() => filter([b, c]));
  assert.deepEqual(filter([a, b]), [a]);
});
