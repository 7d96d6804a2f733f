// Tests the helpers for optional properties and records.

import assert from "node:assert/strict";
import { test } from "node:test";
import { given, isRecord } from "../../../runtime/kernel/objects.ts";

interface Place {
  readonly node: string;
  readonly reason?: string;
}

test("undefined properties are dropped, and the others keep their order", () => {
  const place = (node: string, reason: string | undefined): Place => ({ ...given({ reason, node }) });
  assert.deepEqual(Object.keys(place("n1", undefined)), ["node"]);
  assert.deepEqual(Object.keys(place("n1", "")), ["reason", "node"]);
  const all = { nothing: null, no: false, none: 0, empty: "" };
  assert.deepEqual(given(all), all);
});

test("only properties that can be undefined become optional in the type", () => {
  const made = given({ node: "n1", reason: ["full"].pop() });
  const node: string = made.node;
  // Compiles only while the type says that it may be absent.
  const mayBeAbsent: undefined extends (typeof made)["reason"] ? true : false = true;
  assert.deepEqual([node, made.reason, mayBeAbsent], ["n1", "full", true]);
});

test("a list and null are no records", () => {
  assert.deepEqual([{}, { a: 1 }, [], null, "a", undefined].map(isRecord), [true, true, false, false, false, false]);
});
