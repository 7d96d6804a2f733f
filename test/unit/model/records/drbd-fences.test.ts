// Tests that a file or an undo neither drops nor brings back a constraint of DRBD's fence-peer handler.

import assert from "node:assert/strict";
import { test } from "node:test";
import { parseXml } from "../../../../runtime/formats/xml.ts";
import { undoEdits } from "../../../../runtime/model/edits/undo.ts";
import { changesOnlyDrbdFences } from "../../../../runtime/model/records/drbd/fences.ts";
import { keepDrbdFences } from "../../../../runtime/model/records/drbd/kept-fences.ts";

const clone = (id = "mirror") => `<clone id="${id}"><primitive id="drbd"/></clone>`;
const fence = (node: string, rsc = "mirror") =>
  `<rsc_location id="drbd-fence-by-handler-r0-${rsc}" rsc="${rsc}"><rule id="rule" role="Master" score="-INFINITY"><expression id="e" attribute="#uname" operation="ne" value="${node}"/></rule></rsc_location>`;
const OTHER = '<rsc_location id="prefer" rsc="mirror" node="n1" score="1"/>';

const cib = (constraints: string, resources = clone()) =>
  parseXml(
    `<cib><configuration><resources>${resources}</resources><constraints>${constraints}</constraints></configuration></cib>`,
  );

test("the running constraint stays, in its place, whatever the file has", () => {
  const running = cib(fence("n1") + OTHER);
  for (const written of [OTHER, OTHER + fence("n2")])
    assert.deepEqual(keepDrbdFences(cib(written), running), {
      cib: running,
      kept: ["drbd-fence-by-handler-r0-mirror"],
    });
  assert.deepEqual(keepDrbdFences(running, running).kept, []);
});

test("a constraint that DRBD has lifted does not come back, but a new resource brings its own", () => {
  assert.deepEqual(keepDrbdFences(cib(fence("n1")), cib("")).cib, cib(""));
  assert.deepEqual(keepDrbdFences(cib(fence("n1")), cib("", "")).cib, cib(fence("n1")));
});

test("the constraint follows a renamed clone, and goes with a deleted one", () => {
  const running = cib(fence("n1"));
  assert.deepEqual(keepDrbdFences(cib("", clone("ms")), running).cib, cib(fence("n1", "ms"), clone("ms")));
  assert.deepEqual(keepDrbdFences(cib("", ""), running).cib, cib("", ""));
});

test("neither the handler's fence nor its unfence can be undone", () => {
  const [free, fenced] = [cib(""), cib(fence("n1"))];
  for (const trees of [
    { before: free, after: fenced, now: fenced },
    { before: fenced, after: free, now: free },
  ]) {
    const result = undoEdits(7, trees);
    assert.equal("refused" in result && result.code, "protected");
  }
});

test("a change is the handler's only if it touches nothing else", () => {
  assert.ok(changesOnlyDrbdFences(cib(OTHER), cib(OTHER + fence("n1"))));
  assert.ok(changesOnlyDrbdFences(cib(fence("n1")), cib("")));
  assert.ok(!changesOnlyDrbdFences(cib(""), cib(OTHER + fence("n1"))));
  assert.ok(!changesOnlyDrbdFences(cib(""), cib(fence("n1"), clone() + clone("more"))));
  assert.ok(!changesOnlyDrbdFences(cib(""), cib("")));
});
