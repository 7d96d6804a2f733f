// The notes of an edit that warn are marked, so that a preview can show them alone.

import assert from "node:assert/strict";
import { test } from "node:test";
import { parseXml } from "../../../../runtime/formats/xml.ts";
import { updateEdits } from "../../../../runtime/model/edits/update.ts";

const OPERATIONS = '<op id="m" name="monitor" interval="10s"/><op id="s" name="stop" interval="0s" timeout="60s"/>';
const CIB = parseXml(
  `<cib><configuration><resources><primitive id="web" class="ocf" provider="systole" type="dummy"><operations>${OPERATIONS}</operations></primitive></resources></configuration></cib>`,
);

test("the cautions of a step remain in the plan of an update, and among its notes", () => {
  const remove = ["monitor", "stop"].map((name) => ({ name, options: {} }));
  const planned = updateEdits(CIB, "web", { operations: { remove } });

  assert.ok("edits" in planned);
  assert.equal(planned.notes.length, 2);
  assert.deepEqual(planned.cautions, planned.notes.slice(1));
});
