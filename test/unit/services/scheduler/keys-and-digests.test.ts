// Tests the formats that the operation history shares with Pacemaker: operation keys, transition keys, and the text
// from which the digest of parameters is computed.

import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { test } from "node:test";
import {
  formatTransitionKey,
  notifyKey,
  operationKey,
  parseOperationKey,
  parseTransitionKey,
} from "../../../../runtime/model/cib/operation-key.ts";
import { digestText, filterForDigest } from "../../../../runtime/model/history/digest-text.ts";

const COORDINATOR = "12345678-1234-1234-1234-123456789012";

test("operation keys round-trip", () => {
  for (const [resource, operation, interval] of [
    ["web", "start", 0],
    ["a_b", "monitor", 10_000],
    ["vm", "migrate_to", 0],
    ["web:0", "clear_failcount", 0],
  ] as const) {
    const key = operationKey(resource, operation, interval);
    assert.deepEqual(parseOperationKey(key), { resource, operation, intervalMs: interval });
  }
  assert.equal(parseOperationKey("web"), undefined);
  assert.equal(parseOperationKey("web_start"), undefined);
  assert.equal(notifyKey("web", "pre", "start"), "web_pre_notify_start_0");
});

test("transition keys round-trip", () => {
  const key = { action: 4, transition: 12, expectedResult: 7, coordinator: COORDINATOR };
  assert.equal(formatTransitionKey(key), `4:12:7:${COORDINATOR}`);
  assert.deepEqual(parseTransitionKey(formatTransitionKey(key)), key);
  assert.equal(parseTransitionKey("x:1:2:y"), undefined);
});

test("the digest of no parameters is the one that every history has", () => {
  const digest = createHash("md5").update(digestText(new Map())).digest("hex");
  assert.equal(digest, "f2317cad3d54cec5d7d7aa7d0bf35cf8");
});

test("the digest input has sorted names and escaped values", () => {
  assert.equal(
    digestText(
      new Map([
        ["b", 'x"<&>'],
        ["a", "1\n2"],
      ]),
    ),
    ' <parameters a="1&#10;2" b="x&quot;&lt;&amp;&gt;"/>\n',
  );
});

test("meta attributes are no parameters, but a recurring operation keeps its timeout", () => {
  const once = filterForDigest(
    new Map([
      ["ip", "1"],
      ["CRM_meta_timeout", "20000"],
      ["crm_feature_set", "3"],
    ]),
  );
  assert.deepEqual([...once.keys()], ["ip"]);
  const recurring = filterForDigest(
    new Map([
      ["CRM_meta_interval", "10000"],
      ["CRM_meta_timeout", "20000"],
    ]),
  );
  assert.deepEqual([...recurring.keys()], ["CRM_meta_timeout"]);
});
