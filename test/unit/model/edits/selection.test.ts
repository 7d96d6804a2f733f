// Tests commands on several resources, which are selected by --all, a tag or a pattern.
//
// `after` (applied.ts) applies the edits that a command plans, and fails if they are refused or the result is invalid.

import assert from "node:assert/strict";
import { test } from "node:test";
import { parseXml } from "../../../../runtime/formats/xml.ts";
import { metaEdits } from "../../../../runtime/model/edits/meta.ts";
import {
  isStopped,
  isUnmanaged,
  manageEdits,
  startEdits,
  stopEdits,
} from "../../../../runtime/model/edits/resource.ts";
import { editEach, selectResources } from "../../../../runtime/model/edits/selection.ts";
import { clusterStatus } from "../../../../runtime/model/status.ts";
import { readDevices } from "../../../../runtime/services/fencer/devices.ts";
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
  const result = editEach(stopped, { ids: [], all: true, undoes: isStopped }, startEdits);

  assert.doesNotMatch(JSON.stringify(after(stopped, result)), /Stopped/);
  assert.deepEqual(result.notes, []);
});

test("--all starts and manages the members that a pattern has stopped or unmanaged", () => {
  const unmanage = (cib, id) => manageEdits(cib, id, false);
  const manage = (cib, id, selected) => manageEdits(cib, id, true, selected);

  for (const [disable, enable, undoes] of [
    [stopEdits, startEdits, isStopped],
    [unmanage, manage, isUnmanaged],
  ]) {
    const disabled = after(CIB, editEach(CIB, { ids: ["*"] }, disable));
    const enabled = after(disabled, editEach(disabled, { ids: [], all: true, undoes }, enable));
    assert.doesNotMatch(JSON.stringify(enabled), /target-role|is-managed/);
  }
});

test("a member that is kept unpromoted stays so through a stop of its parent and a start of everything", () => {
  const held = after(CIB, metaEdits(CIB, "smtp", [["target-role", "Unpromoted"]]));
  const stop = stopEdits(held, "mail");
  assert.match(stop.notes.join(), /resource stop smtp/);
  assert.match(stopEdits(held, "smtp").notes.join(), /--meta target-role=Unpromoted/);

  const stopped = after(held, stop);
  const started = after(stopped, editEach(stopped, { ids: [], all: true, undoes: isStopped }, startEdits));
  assert.match(JSON.stringify(started), /Unpromoted/);
});

test("unmanaging a group also unmanages a member that has is-managed=true itself", () => {
  const managed = after(CIB, metaEdits(CIB, "smtp", [["is-managed", "true"]]));
  const [mail] = clusterStatus(after(managed, manageEdits(managed, "mail", false))).resources;
  assert.equal(mail.members[0].managed, false);
});

test("stopping everything leaves a fence device in a group usable", () => {
  const result = editEach(CIB, { ids: [], all: true }, stopEdits);
  assert.match(result.notes.join(), /"bmc"/);

  const stopped = after(CIB, result);
  assert.deepEqual(
    readDevices(stopped).map(({ id }) => id),
    ["bmc"],
  );
});

test("stopping a group also stops the services that have target-role=Started themselves", () => {
  const started = ["db", "bmc"].reduce((cib, id) => after(cib, metaEdits(cib, id, [["target-role", "Started"]])), CIB);
  const [, shop] = clusterStatus(after(started, stopEdits(started, "shop"))).resources;

  assert.deepEqual(Object.fromEntries(shop.members.map(({ id, disabled }) => [id, disabled])), {
    db: true,
    bmc: false,
    web: true,
  });
});
