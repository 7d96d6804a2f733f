// Tests the buffer of the coordinator's status edits: batches, retries and view changes. The test plays the kernel: it
// takes a batch with `flush`, and answers with `committed` and `onResponse`. Each edit sets the attribute `join` of
// node 1, which `valueIn` reads. A "receipt" is a call of an edit's `onCommit`.

import assert from "node:assert/strict";
import { test } from "node:test";
import { parseXml } from "../../../../../runtime/formats/xml.ts";
import { applyEdits } from "../../../../../runtime/kernel/cib/edits.ts";
import type { Element } from "../../../../../runtime/kernel/cib/element.ts";
import type { CibEdit } from "../../../../../runtime/kernel/messages.ts";
import { MAX_WRITE_ATTEMPTS, StatusWriter } from "../../../../../runtime/services/controller/status/status-writer.ts";

const CIB = parseXml(`<cib num_updates="1"><configuration/><status><node_state id="1"/></status></cib>`);
const DONE = { outcome: "done", version: { adminEpoch: 0, epoch: 0, numUpdates: 2 } } as const;
const UNKNOWN = { outcome: "unknown", reason: "the view has changed" } as const;

function join(value: string): CibEdit {
  return { edit: "set", path: [{ name: "status" }, { name: "node_state", id: "1" }], attributes: { join: value } };
}

function applied(cib: Element, edits: readonly CibEdit[]): Element {
  const edited = applyEdits(cib, edits);
  assert(edited.ok);
  return edited.cib;
}

function valueIn(cib: Element): string | undefined {
  return cib.children[1]?.children[0]?.attributes["join"];
}

test("edits show at once, go out one batch at a time, and receipts follow the commit", () => {
  const writer = new StatusWriter("w", "test", CIB);
  const receipts: string[] = [];
  writer.write([join("a")], () => receipts.push("a"));
  assert.equal(valueIn(writer.working), "a");
  const first = writer.flush(0, 0);
  assert.equal(first?.edits.length, 1);
  writer.write([join("b")], () => receipts.push("b"));
  writer.write([join("c")], () => receipts.push("c"));
  assert.equal(writer.flush(0, 0), undefined);
  const committed = applied(CIB, first?.edits ?? []);
  assert.equal(writer.committed(committed), undefined, "its own change is expected");
  assert.equal(valueIn(writer.working), "c");
  writer.onResponse(first?.id ?? "", DONE);
  assert.deepEqual(receipts, ["a"]);
  const second = writer.flush(0, 0);
  assert.equal(second?.edits.length, 2);
  assert.equal(writer.committed(applied(committed, second?.edits ?? [])), undefined);
  writer.onResponse(second?.id ?? "", DONE);
  assert.deepEqual(receipts, ["a", "b", "c"]);
  assert(writer.isSettled);
});

test("a change by another writer is reported with its location", () => {
  const writer = new StatusWriter("w", "test", CIB);
  const other = parseXml(
    `<cib num_updates="2"><configuration><resources><primitive id="web"/></resources></configuration><status><node_state id="1"/></status></cib>`,
  );
  assert.deepEqual(writer.committed(other), [{ name: "configuration" }, { name: "resources" }]);
  const mine = new StatusWriter("w", "test", CIB);
  mine.write([join("a")]);
  mine.flush(0, 0);
  const both = applied(CIB, [join("a"), { edit: "put", parent: [{ name: "status" }], element: other }]);
  assert.deepEqual(mine.committed(both), [{ name: "status" }, { name: "cib" }]);
});

test("a new num_updates or dc-uuid is not reported as a change, but a new have-quorum is", () => {
  const writer = new StatusWriter("w", "test", CIB);
  const next = parseXml(`<cib num_updates="9" dc-uuid="2"><configuration/><status><node_state id="1"/></status></cib>`);
  assert.equal(writer.committed(next), undefined);
  const quorum = parseXml(
    `<cib num_updates="9" have-quorum="1"><configuration/><status><node_state id="1"/></status></cib>`,
  );
  assert.deepEqual(writer.committed(quorum), []);
});

test("a failed write is retried in order, and finally dropped with a message", () => {
  const writer = new StatusWriter("w", "test", CIB);
  writer.write([join("a")]);
  for (let attempt = 1; attempt <= MAX_WRITE_ATTEMPTS; attempt++) {
    const request = writer.flush(0, 0);
    assert(request !== undefined, `attempt ${attempt}`);
    assert.deepEqual(request.edits, [join("a")]);
    const warning = writer.onResponse(request.id, UNKNOWN);
    if (attempt < MAX_WRITE_ATTEMPTS) assert.equal(warning, undefined);
    else assert.match(warning ?? "", /the view has changed/);
  }
  assert.equal(valueIn(writer.working), undefined, "the dropped edit has left the working CIB");
  assert.equal(writer.flush(0, 0), undefined);
});

test("an edit that no longer applies does not take the rest of its batch with it", () => {
  const writer = new StatusWriter("w", "test", CIB);
  const receipts: string[] = [];
  const parent = [{ name: "status" }, { name: "node_state", id: "2" }];
  const gone: CibEdit = { edit: "put", parent, element: parseXml("<lrm/>") };
  const both = parseXml(
    `<cib num_updates="1"><configuration/><status><node_state id="1"/><node_state id="2"/></status></cib>`,
  );
  writer.committed(both);
  writer.write([join("a")], () => receipts.push("a"));
  writer.write([gone], () => receipts.push("gone"));
  writer.write([join("b")], () => receipts.push("b"));
  let tree = CIB;
  writer.committed(tree);
  const warnings: string[] = [];
  for (let rounds = 0; rounds < 2 * MAX_WRITE_ATTEMPTS && !writer.isSettled; rounds += 1) {
    const request = writer.flush(0, 0);
    assert(request !== undefined);
    const edited = applyEdits(tree, request.edits);
    if (edited.ok) tree = edited.cib;
    if (edited.ok) writer.committed(tree);
    const refused = { outcome: "refused", code: "bad-edit", reason: "node 2 has no state" } as const;
    const warning = writer.onResponse(request.id, edited.ok ? DONE : refused);
    if (warning !== undefined) warnings.push(warning);
  }
  assert(writer.isSettled);
  assert.deepEqual(receipts, ["a", "b"]);
  assert.equal(valueIn(tree), "b");
  assert.equal(warnings.length, 1);
});

test("at a view change, an uncommitted edit of writeForView is dropped, and one of write is sent again", () => {
  const writer = new StatusWriter("w", "test", CIB);
  const receipts: string[] = [];
  writer.writeForView([join("result of an earlier incarnation")], () => receipts.push("report"));
  const first = writer.flush(0, 0);
  writer.write([join("decided here")], () => receipts.push("write"));
  writer.viewChanged(CIB);
  assert.equal(valueIn(writer.working), "decided here");
  const second = writer.flush(0, 0);
  writer.onResponse(first?.id ?? "", UNKNOWN);
  assert.equal(writer.flush(0, 0), undefined, "the late response is not taken for that of the second batch");
  assert.deepEqual(second?.edits, [join("decided here")]);
  writer.onResponse(second?.id ?? "", DONE);
  assert.deepEqual(receipts, ["write"], "so the node reports its result again");
});

test("an edit that the configuration rejects is not retried until the configuration changes", () => {
  const writer = new StatusWriter("w", "test", CIB);
  const refused = { outcome: "refused", code: "invalid", reason: "the name is taken" } as const;
  const attempts = (): number => {
    writer.write([join("a")]);
    let count = 0;
    for (let request = writer.flush(0, 0); request !== undefined; request = writer.flush(0, 0), count += 1)
      writer.onResponse(request.id, refused);
    return count;
  };
  assert.equal(attempts(), MAX_WRITE_ATTEMPTS);
  assert.equal(attempts(), 0);
  assert.equal(valueIn(writer.working), undefined);
  writer.committed(parseXml(`<cib><configuration epoch="2"/><status><node_state id="1"/></status></cib>`));
  assert.equal(attempts(), MAX_WRITE_ATTEMPTS);
});
