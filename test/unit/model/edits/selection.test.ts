import assert from "node:assert/strict";
import { test } from "node:test";
import { parseXml } from "../../../../runtime/formats/xml.ts";
import { startEdits, stopEdits } from "../../../../runtime/model/edits/resource.ts";
import { editEach, selectResources } from "../../../../runtime/model/edits/selection.ts";
import { after } from "./applied.ts";

const service = (id) => `<primitive id="${id}" class="ocf" provider="systole" type="dummy"/>`;
const CIB = parseXml(`<cib><configuration><resources><group id="mail">${service("smtp")}</group>
<group id="shop">${service("db")}<primitive id="bmc" class="stonith" type="systole:dummy"/>${service("web")}</group>
</resources><tags><tag id="sales"><obj_ref id="shop"/></tag></tags></configuration><status/></cib>`);

test("a group with a fence device is selected as its services", () => {
  assert.deepEqual(selectResources(CIB, { ids: [], all: true }), ["mail", "db", "web"]);
  assert.deepEqual(selectResources(CIB, { ids: [], tag: "sales" }), ["db", "web"]);
  assert.deepEqual(selectResources(CIB, { ids: ["sh*", "m*"] }), ["mail", "db", "web"]);
});

test("starting everything enables such a group and its services, and says of none that it stays stopped", () => {
  const stopped = after(CIB, editEach(CIB, { ids: ["shop", "db", "web"] }, stopEdits));
  const result = editEach(stopped, { ids: [], all: true, isEnabling: true }, startEdits);

  assert.doesNotMatch(JSON.stringify(after(stopped, result)), /Stopped/);
  assert.deepEqual(result.notes, []);
});
