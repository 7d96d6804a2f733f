// Tests the suggestion of the nearest name for a mistyped one.

import assert from "node:assert/strict";
import { test } from "node:test";
import { didYouMean, nearest } from "../../../runtime/model/nearest.ts";

test("a name with a typo is found", () => {
  const names = ["web", "database", "cache", "node-1"];
  assert.equal(nearest("databse", names), "database");
  assert.equal(nearest("dtaabase", names), "database");
  assert.equal(nearest("WEB", names), "web");
  assert.equal(nearest("wb", names), "web");
  assert.equal(nearest("node1", names), "node-1");
});

test("an unrelated name gets no suggestion", () => {
  assert.equal(nearest("mail", ["web", "database"]), undefined);
  assert.equal(nearest("", ["database"]), undefined);
  assert.equal(didYouMean("mail", ["web"]), "");
});

test("the first of equally near names wins, and the search of a long list is bounded", () => {
  assert.equal(nearest("n", ["n1", "n2"]), "n1");
  const many = Array.from({ length: 100_000 }, (_, i) => `resource-number-${i}`);
  assert.equal(nearest("resource-number-7", many), "resource-number-7");
});
