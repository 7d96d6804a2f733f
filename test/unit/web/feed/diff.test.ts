// The patches of the feed: computed by the server, applied by the page.

import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { applyPatch } from "../../../../runtime/console/data/patch.ts";
import { diff } from "../../../../runtime/web/feed/diff.ts";

/** The value as it arrives after being sent as JSON. */
const sent = <Value>(value: Value): Value => JSON.parse(JSON.stringify(value));

/** Few names and values, so that two of these have much in common. */
const { json } = fc.letrec((tie) => ({
  json: fc.oneof(
    { maxDepth: 3 },
    fc.constantFrom(0, 1, "", "a", null, false),
    fc.array(tie("json"), { maxLength: 3 }),
    fc.dictionary(
      fc.constantFrom("a", "value", "constructor", "__proto__"),
      fc.option(tie("json"), { nil: undefined }),
    ),
  ),
}));

test("a patch turns any value into any other, and there is none between equal values", () => {
  const property = fc.property(json, json, (before, after) => {
    const patch = diff(before, after);
    assert.deepEqual(patch === undefined ? sent(before) : applyPatch(sent(before), sent(patch)), sent(after));
    assert.equal(diff(before, sent(before)), undefined);
  });
  fc.assert(property, { seed: 1, numRuns: 500 });
});

test("a patch holds only what has changed, and the rest keeps its identity", () => {
  const resources = (moved: number) => Array.from({ length: 1_000 }, (_, id) => ({ id, on: id === moved ? 2 : 1 }));
  const before = resources(-1);
  const patch = diff(before, resources(7));
  assert.ok(patch !== undefined && JSON.stringify(patch).length < 100);
  const after = applyPatch(before, patch);
  assert.deepEqual([before[7]?.on, after[7]?.on], [1, 2]);
  assert.equal(after[8], before[8]);
});
