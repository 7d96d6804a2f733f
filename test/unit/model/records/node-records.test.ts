// Node records of any length are accepted and read back whole.

import assert from "node:assert/strict";
import { test } from "node:test";
import { formatXml, parseXml } from "../../../../runtime/formats/xml.ts";
import { applyEdits } from "../../../../runtime/kernel/cib/edits.ts";
import type { Element } from "../../../../runtime/kernel/cib/element.ts";
import { emptyCib } from "../../../../runtime/kernel/cib/version.ts";
import { CIB_LIMITS, DOCUMENT_LIMITS } from "../../../../runtime/kernel/limits.ts";
import type { CibEdit } from "../../../../runtime/kernel/messages.ts";
import { keptStateOf } from "../../../../runtime/model/records/kept-state.ts";
import { KEPT_STATE, nodeRecord, nodeRecordEdits } from "../../../../runtime/model/records/node-records.ts";
import { keepSafetyState } from "../../../../runtime/model/records/safety-state.ts";
import { validateCib } from "../../../../runtime/model/validate.ts";

const LIMIT = CIB_LIMITS.attributeCharacters;

function edited(cib: Element, edits: readonly CibEdit[]): Element {
  const result = applyEdits(cib, edits);
  assert.ok(result.ok);
  return result.cib;
}

const sections = '<crm_config/><nodes><node id="1" uname="n1"/></nodes><resources/><constraints/>';
const PLAIN = edited(emptyCib(), [
  { edit: "replace-configuration", element: parseXml(`<configuration>${sections}</configuration>`) },
]);
const written = (cib: Element, value: string | undefined) => edited(cib, nodeRecordEdits(cib, "1", KEPT_STATE, value));

test("a record of any length is valid and reads back, whatever it replaces", () => {
  const ends = [LIMIT, 2 * LIMIT, LIMIT - 1, 3 * LIMIT - 3, LIMIT - 2, LIMIT - 3, 0];
  const values = ends.flatMap((length) => ["x".repeat(length), `${"y".repeat(length)}😀z`]);

  let cib = PLAIN;
  for (const value of [...values, undefined]) {
    cib = written(cib, value);
    assert.ok(nodeRecord(cib, "1", KEPT_STATE) === value, `${value?.length} characters`);
    assert.deepEqual(validateCib(cib), validateCib(PLAIN));
  }
});

test("the state of the most services and the longest attribute survives XML and a replaced configuration", () => {
  const services = Array.from({ length: CIB_LIMITS.resources }, (_, at) => `service-${at}`);
  const attributes = [["note", '" '.repeat(DOCUMENT_LIMITS.valueCharacters / 2)]];
  const state = { incarnation: 1, boot: "", services, attributes };

  const cib = written(PLAIN, JSON.stringify(state));

  assert.deepEqual(keptStateOf(parseXml(formatXml(cib)), "1"), state);
  assert.deepEqual(keptStateOf(keepSafetyState(PLAIN, cib).cib, "1"), state);
});

test("parts that an earlier release leaves behind are ignored", () => {
  const long = written(PLAIN, "x".repeat(2 * LIMIT));

  const replaced = edited(long, nodeRecordEdits(long, "1", KEPT_STATE, "short").slice(0, 1));

  assert.equal(nodeRecord(replaced, "1", KEPT_STATE), "short");
});
