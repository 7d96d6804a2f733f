// Audit records of requests.

import assert from "node:assert/strict";
import { test } from "node:test";
import { auditedClaim } from "../../../runtime/api/audit-record.ts";

const CALLER = { role: "change", uid: 999, user: "systole-web@n1" } as const;

test("a record names on whose behalf a change or request is made", () => {
  for (const params of [{ who: "alice" }, { change: { who: "alice" } }, { request: { who: "alice" } }])
    assert.deepEqual(auditedClaim(params, CALLER), { for: "alice" });
  assert.equal(auditedClaim({ who: "x".repeat(10_000) }, CALLER).for?.length, 200);
});

test("it names nobody else if the request does not", () => {
  for (const params of [undefined, "alice", {}, { who: 7 }, { who: "" }, { change: { who: CALLER.user } }])
    assert.deepEqual(auditedClaim(params, CALLER), {});
});
