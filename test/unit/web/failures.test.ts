// The responses to errors.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Hono } from "hono";
import { SystoleError } from "../../../runtime/os/errors.ts";
import { failureHandler } from "../../../runtime/web/failures.ts";

async function respondTo(error: Error) {
  const log: string[] = [];
  const app = new Hono().get("/", () => Promise.reject(error)).onError(failureHandler((text) => log.push(text)));
  const response = await app.request("/");
  return { status: response.status, text: await response.text(), log };
}

test("an unexpected error is logged, and not sent", async () => {
  const { status, text, log } = await respondTo(new TypeError("hunter2"));
  assert.deepEqual([status, JSON.parse(text).code], [500, "internal-error"]);
  assert.doesNotMatch(text, /hunter2/);
  assert.match(log.join(), /TypeError: hunter2/);
});

test("a refusal by the node keeps its code and details, and does not log the page out", async () => {
  const { status, text, log } = await respondTo(new SystoleError("not-allowed", "No.", { details: ["why"] }));
  assert.deepEqual(
    [status, JSON.parse(text), log],
    [403, { code: "not-allowed", message: "No.", details: ["why"] }, []],
  );
});
