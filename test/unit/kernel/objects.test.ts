// Members that may be absent, and what counts as an object with members.

import assert from "node:assert/strict";
import { test } from "node:test";
import { given, isRecord } from "../../../runtime/kernel/objects.ts";

interface Place {
  readonly node: string;
  readonly reason?: string;
}

test("what is undefined is absent, and everything else stays in its order", () => {
  const place = (node: string, reason: string | undefined): Place => ({ ...given({ reason, node }) });
  assert.deepEqual(Object.keys(place("n1", undefined)), ["node"]);
  assert.deepEqual(Object.keys(place("n1", "")), ["reason", "node"]);
  const all = { nothing: null, no: false, none: 0, empty: "" };
  assert.deepEqual(given(all), all);
});

test("types keep what cannot be undefined, and do not promise the rest", () => {
  const made = given({ node: "n1", reason: ["full"].pop() });
  const node: string = made.node;
  // Compiles only while the type says that it may be absent.
  const mayBeAbsent: undefined extends (typeof made)["reason"] ? true : false = true;
  assert.deepEqual([node, made.reason, mayBeAbsent], ["n1", "full", true]);
});

test("a list and null are no records", () => {
  assert.deepEqual([{}, { a: 1 }, [], null, "a", undefined].map(isRecord), [true, true, false, false, false, false]);
});
