// Tests `eventually`, with which other tests wait for a condition.
import assert from "node:assert/strict";
import { test } from "node:test";
import { eventually } from "../eventually.ts";

test("eventually resolves to the first value that holds, zero included", async () => {
  const values = [false, undefined, null, 0, 1];
  assert.equal(await eventually(() => values.shift(), "a number"), 0);
});

test("eventually reports what it waited for, the last assertion and the last state", async () => {
  const condition = () => assert.fail("n2 is offline");
  const waiting = eventually(condition, "n2 joins", { timeoutMs: 0, state: () => ({ members: ["n1"] }) });
  await assert.rejects(waiting, /n2 joins\n.*n2 is offline\n.*members: \[ 'n1' \]/);
});

test("eventually does not hide an error that is no assertion", async () => {
  await assert.rejects(
    eventually(() => JSON.parse("{"), "a document"),
    SyntaxError,
  );
});
