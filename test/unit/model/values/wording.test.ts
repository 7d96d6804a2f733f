// Tests the helpers for the wording of messages.

import assert from "node:assert/strict";
import { test } from "node:test";
import { abridged, capitalized, counted, listed, nodeName } from "../../../../runtime/model/values/wording.ts";

test("only a count of one takes the singular", () => {
  assert.equal(counted(0, "node"), "0 nodes");
  assert.equal(counted(1, "node"), "1 node");
  assert.equal(counted(2, "copy", "copies"), "2 copies");
});

test("a list has a conjunction before its last name", () => {
  assert.deepEqual([[], ["a"], ["a", "b"], ["a", "b", "c"]].map(listed), ["", "a", "a and b", "a, b and c"]);
});

test("a list is abridged only above its limit", () => {
  assert.equal(abridged(["a", "b"], 2), "a, b");
  assert.equal(abridged(["a", "b", "c"], 2), "a, b and 1 more");
});

test("only the first letter is capitalized", () => {
  assert.deepEqual(["", "the CIB"].map(capitalized), ["", "The CIB"]);
});

test("an unknown node is named by its id", () => {
  assert.equal(nodeName([{ id: 1, name: "n1" }], 1), "n1");
  assert.equal(nodeName([{ id: 1, name: "n1" }], 2), "node 2");
});
