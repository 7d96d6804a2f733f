// Code that serves only older nodes names a row of `FEATURES`, and goes together with that row.

import assert from "node:assert/strict";
import { test } from "node:test";
import { FEATURE_LEVEL, FEATURES, MIN_MEMBER_LEVEL } from "../../runtime/kernel/release.ts";
import { sources } from "./sources.ts";

test("each feature is in this release, and a supported node may lack it", () => {
  const outside = Object.entries(FEATURES).filter(([, level]) => level <= MIN_MEMBER_LEVEL || level > FEATURE_LEVEL);
  assert.deepEqual(outside, [], "Delete these rows, and the code for nodes that lack them.");
});

test("the source names each feature, and no other, in its conditions or comments", () => {
  const named = sources.flatMap(({ text }) => text.match(/(?<=\bFEATURES\.)\w+/g) ?? []);
  assert.deepEqual([...new Set(named)].sort(), Object.keys(FEATURES).sort());
});
