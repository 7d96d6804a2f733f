// Tests the redaction of an agent's traced calls before the console shows them.
import assert from "node:assert/strict";
import { test } from "node:test";
import { redactedCall } from "../../../runtime/web/trace-routes.ts";

test("each text of a traced call loses its passwords and control characters", () => {
  const text = "postgres://app:SECRET@db/ \u202E";
  const call = redactedCall({
    subject: "db",
    verb: "start",
    tookMs: 1,
    more: 0,
    outcome: "error",
    good: false,
    reason: text,
    deeds: [{ text, tookMs: 1, result: text, failure: { denied: false, text } }],
    log: [{ level: "info", text, afterDeeds: 0 }],
  });
  assert.doesNotMatch(JSON.stringify(call), /SECRET|\u202E/);
  assert.equal(JSON.stringify(call).match(/postgres:/g)?.length, 5);
});
