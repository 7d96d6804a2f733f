// Tests what a replacement with an older copy of the status does to tickets.

import assert from "node:assert/strict";
import { test } from "node:test";
import { applyEdits } from "../../../../runtime/kernel/cib/edits.ts";
import { element } from "../../../../runtime/kernel/cib/element.ts";
import { ticketPath } from "../../../../runtime/model/edits/ticket.ts";
import { changedRecord, withTickets } from "../../../../runtime/model/records/ticket-record.ts";
import { statusChanges } from "../../../../runtime/pacemaker-tools/cib/status-changes.ts";

function cibWith(tickets: Readonly<Record<string, string>>) {
  const records = Object.entries(tickets).map(([id, granted]) =>
    changedRecord(id, undefined, { id, granted }, undefined),
  );
  return element("cib", {}, [element("configuration"), withTickets(element("status"), records)]);
}

test("an older copy changes only the tickets that were edited in it", () => {
  const [copy, live] = [cibWith({ paris: "true" }), cibWith({ paris: "false", rome: "true" })];
  assert.deepEqual(statusChanges(live, copy).edits, []);

  const edited = applyEdits(copy, [{ edit: "set", path: ticketPath("paris"), attributes: { standby: "true" } }]);
  assert.ok(edited.ok);
  assert.equal(statusChanges(live, edited.cib).edits.length, 1);
});
