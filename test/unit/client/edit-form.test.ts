// What the resource forms offer, and their notes on attribute sets that they do not edit.

import assert from "node:assert/strict";
import { test } from "node:test";
import { createForm, editForm, settingNotes } from "../../../runtime/client/forms/resource.ts";
import { parseXml } from "../../../runtime/formats/xml.ts";
import { metaTarget } from "../../../runtime/model/edits/meta.ts";
import { findResource } from "../../../runtime/model/edits/plan.ts";
import { orThrow } from "../../../runtime/os/errors.ts";

const set = (id: string) =>
  `<instance_attributes id="${id}"><nvpair id="${id}-program" name="program" value="/bin/true"/></instance_attributes>`;
const AGENT = 'class="ocf" provider="systole" type="process"';
const CIB = parseXml(`<cib><configuration><resources>
<template id="base" ${AGENT}>${set("of-template")}</template>
<primitive id="other" ${AGENT}>${set("of-other")}</primitive>
<primitive id="borrower" ${AGENT}><instance_attributes id-ref="of-other"/></primitive>
<primitive id="heir" template="base"><instance_attributes id-ref="of-template"/></primitive>
</resources></configuration></cib>`);

function notesOf(id: string): string {
  const place = orThrow(findResource(CIB, id));
  return settingNotes(CIB, place, { ...metaTarget(place), set: "instance_attributes" }, ["program"]).join("\n");
}

test("a set of another resource is reported as ignored, and one of the template as competing", () => {
  assert.match(notesOf("borrower"), /^The cluster ignores the set "of-other"[^\n]*$/);
  assert.match(notesOf("heir"), /^The set "of-template" also sets program[^\n]*$/);
  assert.equal(notesOf("other"), "");
});

test("the form for a new resource offers promotion only if the agent can promote", async () => {
  const formFor = (verbs) => {
    const connection = { call: async () => ({ plugins: [{ verbs, parameters: [], timeouts: {} }] }) };
    return createForm(connection, "resource-agent", "database");
  };

  assert.equal((await formFor(["start", "stop", "monitor", "promote", "demote"])).isPromotable, true);
  assert.equal((await formFor(["start", "stop", "monitor"])).isPromotable, false);
});

test("the form of a template's user hides its secrets, and does not require what it inherits", async () => {
  const pair = (name) =>
    `<instance_attributes id="${name}s"><nvpair id="${name}" name="${name}" value="x"/></instance_attributes>`;
  const element = parseXml(`<cib><configuration><resources>
<template id="plugs" class="stonith" type="systole:plug">${pair("url")}</template>
<group id="rack">${pair("user")}<primitive id="plug" template="plugs">${pair("pin")}</primitive></group>
</resources></configuration></cib>`);
  const parameters = Object.entries({ url: "string", user: "string", pin: "secret", outlet: "string" }).map(
    ([name, type]) => ({ name, type, description: "", required: true }),
  );
  const plugins = [{ kind: "fence-device", name: "plug", verbs: [], parameters, timeouts: {} }];
  const connection = { call: async () => ({ element, version: { adminEpoch: 0, epoch: 1 }, plugins }) };

  const form = await editForm(connection, "plug");
  const names = (wanted) => form.parameters.filter(wanted).map(({ name }) => name);

  assert.deepEqual(
    names(({ isHidden, value }) => isHidden && value === undefined),
    ["pin"],
  );
  assert.deepEqual(
    names(({ required }) => required),
    ["pin", "outlet"],
  );
  assert.ok(form.hosts.length > 0);
});
