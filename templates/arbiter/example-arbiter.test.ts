// Runs the conformance rules for arbiters, and tests of this arbiter's own behavior.

import assert from "node:assert/strict";
import { test } from "node:test";
import { createFakeWorld, testArbiter } from "systole/sdk/testing";
import arbiter from "./example-arbiter.ts";

// On loopback, because `fetch` is the real one if this file runs without the flags of `npm test`.
const parameters = { url: "https://127.0.0.1:8501/v1/kv/systole/shop", token: "secret" };

/** A fake Consul without the key. */
function fakeConsul() {
  let index = 0;
  let value: string | undefined;
  const put =
    (expected: number) =>
    ({ body = "" }) => {
      const fits = expected === (value === undefined ? 0 : index);
      if (fits) {
        index += 1;
        value = body;
      }
      return { text: `${fits}` };
    };
  const read = () =>
    value === undefined
      ? { status: 404 }
      : { text: JSON.stringify([{ ModifyIndex: index, Value: Buffer.from(value).toString("base64") }]) };
  const changes = Array.from({ length: 10 }, (_, expected) => [`${parameters.url}?cas=${expected}`, put(expected)]);
  return createFakeWorld({ urls: { [`${parameters.url}?consistent`]: read, ...Object.fromEntries(changes) } });
}

testArbiter(arbiter, { edition: 2, parameters, world: fakeConsul });

test("an answer that is not an entry is an error, not an empty register", async () => {
  for (const answer of [{ text: "[]" }, { text: "oops" }, { status: 500 }, { status: 403 }]) {
    const world = createFakeWorld({ urls: { [`${parameters.url}?consistent`]: () => answer } });
    await assert.rejects(async () => await arbiter.spec.read(world.context(parameters)));
  }
});
