// While the files are edited one after the other, the coordinator's may have a node that is not in the roster yet.
// Nothing is done about that node.

import assert from "node:assert/strict";
import { test } from "node:test";
import { applyEdits } from "../../../../runtime/kernel/cib/edits.ts";
import { childNamed } from "../../../../runtime/kernel/cib/element.ts";
import { emptyCib } from "../../../../runtime/kernel/cib/version.ts";
import { rosterEdit } from "../../../../runtime/model/records/roster.ts";
import { missingNodes } from "../../../../runtime/services/controller/status/node-states.ts";
import { guardChange } from "../../../../runtime/services/guard.ts";

const list = (...ids: number[]) =>
  ids.map((id) => ({ id, name: `n${id}`, links: [{ address: `192.0.2.${id}`, port: 7405 }] }));
const ROSTER = { version: 1, lastId: 2, nodes: list(1, 2), removed: [], unstarted: [], outdated: [] };

test("a client's change does not list it, which would have it fenced as unseen", () => {
  const before = applyEdits(emptyCib(), [rosterEdit(ROSTER), ...missingNodes(emptyCib(), ROSTER.nodes)]);
  assert.ok(before.ok);
  const path = [{ name: "configuration" }, { name: "rsc_defaults" }, { name: "meta_attributes", id: "m" }];
  const edits = [{ edit: "set", path, attributes: {} }] as const;
  const after = applyEdits(before.cib, edits);
  assert.ok(after.ok);
  const request = { id: "c", edits, who: "test", why: "" };
  const guarded = guardChange(
    { nodes: list(1, 2, 3) },
    { request, from: 1, previous: before.cib, next: after.cib, epochMs: 1 },
  );
  assert.ok("children" in guarded);
  const listed = childNamed(childNamed(guarded, "configuration"), "nodes")?.children ?? [];
  assert.deepEqual(
    listed.map(({ attributes }) => attributes["uname"]),
    ["n1", "n2"],
  );
});
