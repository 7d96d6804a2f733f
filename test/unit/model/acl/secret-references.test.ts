// Only a user who may write the whole CIB can make a secret reference, or a grant for an agent, reach a new place.

import assert from "node:assert/strict";
import { test } from "node:test";
import { editedValues } from "../../../../runtime/api/remote/edited-values.ts";
import { formatXml, parseXml } from "../../../../runtime/formats/xml.ts";
import { configurationOf } from "../../../../runtime/kernel/cib/rebase.ts";
import type { CibEdit } from "../../../../runtime/kernel/messages.ts";
import { Privileges } from "../../../../runtime/model/acl/privileges.ts";
import { rulesOf } from "../../../../runtime/model/acl/rules.ts";
import { createCibRedactor } from "../../../../runtime/model/secrets.ts";
import { role } from "./sample.ts";

const AGENT = 'class="ocf" provider="p" type="Any"';
const pair = (id: string, name: string, value: string) => `<nvpair id="${id}" name="${name}" value="${value}"/>`;
const set = (id: string, inner: string) => `<instance_attributes id="${id}">${inner}</instance_attributes>`;

const PASSWORD = pair("db-p", "password", "lrm://");
const COLOUR = pair("flag-c", "colour", "blue");
const OVERRIDE = pair("member-k", "login", "guest");
const DB = `<primitive id="db" class="ocf" provider="p" type="Db">${set("db-i", PASSWORD + pair("db-n", "port", "5432"))}
  <operations id="db-o"><op id="db-m" name="monitor" interval="10s">${set("op-i", pair("op-p", "login", "secret:env:M"))}</op></operations></primitive>`;

const SECTIONS = `<nodes><node id="r1" uname="r1" type="remote">${set("r1-i", pair("r1-s", "site", "east"))}</node></nodes>
<resources>${DB}
  <template id="base" class="ocf" provider="p" type="Base">${set("base-i", pair("base-p", "login", "secret:/base"))}</template>
  <primitive id="derived" template="base"/>
  <primitive id="flag" ${AGENT}>${set("flag-i", COLOUR + pair("flag-p", "password", "kiwi"))}<!--flag--></primitive>
  <group id="site">${set("site-i", pair("site-k", "login", "secret:cluster:site"))}
    <primitive id="member" ${AGENT}>${set("member-i", OVERRIDE)}</primitive></group>
  <primitive id="ruled" ${AGENT}>${set("ruled-i", `<rule id-ref="where"/>${pair("ruled-p", "login", "secret:env:R")}`)}</primitive>
  <bundle id="box"><podman image="shop"/></bundle>
</resources>
<constraints><rsc_location id="l" rsc="flag"><rule id="where" score="1"><expression id="e" attribute="#uname" operation="eq" value="n1"/></rule></rsc_location></constraints>
<op_defaults><meta_attributes id="d">${pair("d-t", "timeout", "20s")}</meta_attributes></op_defaults>
<alerts><alert id="chat" path="systole:webhook">${set("chat-i", pair("chat-t", "token", "secret:env:T"))}<recipient id="to" value="ours"/></alert></alerts>`;

/** A CIB in which ann may read everything, and write what the XPath `writable` selects. */
function cibWith(sections: string, writable: string) {
  const acls = `${role("r", ['read xpath="/cib"', `write xpath="${writable}"`])}<acl_target id="ann"><role id="r"/></acl_target>`;
  return parseXml(`<cib><configuration>${sections}<acls>${acls}</acls></configuration><status/></cib>`);
}

/** The text to find, and its replacement. */
type Change = readonly [string, string];

function editsFor([from, to]: Change, writable: string): CibEdit[] {
  assert.ok(SECTIONS.includes(from), from);
  return [{ edit: "replace-configuration", element: configurationOf(cibWith(SECTIONS.replace(from, to), writable)) }];
}

function privilegesFor(writable: string): Privileges {
  const cib = cibWith(SECTIONS, writable);
  return new Privileges(cib, rulesOf(cib, { name: "ann", groups: [] }));
}

const isAllowed = (change: Change, writable: string) =>
  "edits" in privilegesFor(writable).judge(editsFor(change, writable));

/** Changes by which a secret would reach a new place. */
const SPREADING: Record<string, Change> = {
  "a secret of the cluster": ["blue", "secret:cluster:site"],
  "a file": ["blue", "secret:file:/etc/shadow"],
  "a file in the short form": ["blue", "secret:/etc/shadow"],
  "a variable": ["blue", "secret:env:T"],
  "Pacemaker's file": ["blue", "lrm://"],
  "another target": ["secret:env:M", "secret:env:T"],
  "a renamed parameter": [PASSWORD, pair("db-p", "colour", "lrm://")],
  "a renamed resource": ['id="db"', 'id="other"'],
  "another agent": ['type="Db"', 'type="attribute"'],
  "another agent of a template": ['type="Base"', 'type="attribute"'],
  "an id-ref to a pair": [COLOUR, '<nvpair id-ref="db-p" name="colour"/>'],
  "an id-ref to a set": ["<!--flag-->", '<instance_attributes id-ref="db-i"/>'],
  "an id-ref to operations": ["<!--flag-->", '<operations id-ref="db-o"/>'],
  "a new user of a template": [`id="flag" ${AGENT}`, 'id="flag" template="base"'],
  "a new member of a group": ["</group>", `<primitive id="new" ${AGENT}/></group>`],
  "the removal of an override": [OVERRIDE, ""],
  "the reset of an override": [OVERRIDE, OVERRIDE + pair("reset", "login", "#default")],
  "another operation": ['name="monitor"', 'name="start"'],
  "a change of a shared rule": ['value="n1"', 'value="r1"'],
  "a cycle of rules": ["</rule>", '<rule id-ref="where"/></rule>'],
  "a default": ["20s", "secret:env:T"],
  "an attribute of a bundle": ['image="shop"', 'image="secret:env:T"'],
  "another alert agent": ["systole:webhook", "/bin/echo"],
  "another address of an alert": ["ours", "theirs"],
  "a new recipient": ["</alert>", '<recipient id="too" value="theirs"/></alert>'],
};

const HARMLESS: Record<string, Change> = {
  "a parameter beside a reference": ["5432", "5433"],
  "the removal of a reference": [PASSWORD, ""],
  "a plain value in place of a reference": ["lrm://", "plum"],
  "the deletion of the resource": [DB, ""],
  "a clone around the resource": [DB, `<clone id="dbs">${DB}</clone>`],
  "a new id of the pair": ['id="db-p"', 'id="db-password"'],
  "another interval": ["10s", "15s"],
  "another value of an override": ["guest", "visitor"],
  "a stop": ["</group>", `<meta_attributes id="m">${pair("m-r", "target-role", "Stopped")}</meta_attributes></group>`],
};

for (const [title, change] of Object.entries(SPREADING))
  test(`${title} needs write access to the whole CIB`, () =>
    assert.deepEqual([isAllowed(change, "/cib/configuration"), isAllowed(change, "/cib")], [false, true]));

for (const [title, change] of Object.entries(HARMLESS))
  test(`${title} needs only access to what it changes`, () => assert.ok(isAllowed(change, "//resources")));

test("a change of a redacted view is judged with its placeholders restored", () => {
  const privileges = privilegesFor("//nvpair[@id='flag-c']");
  const shown = createCibRedactor(configurationOf(privileges.cib), new Set()).shown(privileges.cib);
  const accepts = (value: string) => {
    const element = configurationOf(parseXml(formatXml(shown).replace("blue", value)));
    return "edits" in privileges.judge([{ edit: "replace-configuration", element }], configurationOf(shown));
  };
  assert.deepEqual(["red", "secret:env:T"].map(accepts), [true, false]);
});

test("a remote node cannot put a reference into its permanent attributes", () => {
  const writesOf = (value: string) => editedValues(cibWith(SECTIONS, "/cib"), editsFor(["east", value], "/cib"), "r1");

  assert.notEqual(writesOf("west"), undefined);
  assert.equal(writesOf("secret:env:T"), undefined);
});

const meta = (id: string, inner: string) => `<meta_attributes id="${id}">${inner}</meta_attributes>`;
const grant = (id: string, value: string) => meta(id, pair(`${id}-g`, "remote-grants", value));

const GRANTED = `<resources>
  <template id="base" ${AGENT}>${grant("base-m", "property:base")}</template>
  <primitive id="kv" class="ocf" provider="p" type="Kv">${grant("kv-m", "property:kv")}<!--kv--></primitive>
  <primitive id="flag" ${AGENT}>${meta("flag-m", COLOUR)}<!--flag--></primitive>
  <group id="site">${grant("site-m", "property:wide")}<primitive id="member" ${AGENT}>${grant("member-m", "")}</primitive></group>
</resources>`;
const DEFAULT_GRANT = `<rsc_defaults>${grant("defaults", "property:all")}</rsc_defaults>`;
const NEW_RESOURCE: Change = ["</resources>", `<primitive id="new" ${AGENT}/></resources>`];
const REVOCATION: Change = [grant("kv-m", "property:kv"), ""];
const STOP: Change = ["<!--kv-->", meta("stop", pair("stop-r", "target-role", "Stopped"))];

function mayChange(sections: string, [from, to]: Change, writable = "/cib/configuration"): boolean {
  assert.ok(sections.includes(from), from);
  const cib = cibWith(sections, writable);
  const element = configurationOf(cibWith(sections.replace(from, to), writable));
  const privileges = new Privileges(cib, rulesOf(cib, { name: "ann", groups: [] }));
  return "edits" in privileges.judge([{ edit: "replace-configuration", element }]);
}

/** Changes by which a grant would reach a new place. */
const GRANTING: Record<string, Change> = {
  "a new pair": ["<!--flag-->", grant("new", "property:x")],
  "a renamed pair": ['name="colour"', 'name="remote-grants"'],
  "an XML attribute": ['id="flag"', 'id="flag" remote-grants="property:x"'],
  "another value": ["property:kv", "property:x"],
  "another agent": ['type="Kv"', 'type="Other"'],
  "an id-ref to a pair": [COLOUR, '<nvpair id-ref="kv-m-g"/>'],
  "an id-ref to a set": ["<!--flag-->", '<meta_attributes id-ref="kv-m"/>'],
  "a template": [`id="flag" ${AGENT}`, 'id="flag" template="base"'],
  "a group": ["</group>", `<primitive id="new" ${AGENT}/></group>`],
  "the removal of a narrower one": [grant("member-m", ""), ""],
  "the defaults": ["</resources>", `</resources>${DEFAULT_GRANT}`],
};

test("compare-paths needs write access to the whole CIB", () => {
  const change: Change = ["<!--flag-->", meta("new", pair("new-p", "compare-paths", "/root"))];
  assert.deepEqual([mayChange(GRANTED, change), mayChange(GRANTED, change, "/cib")], [false, true]);
});

for (const [title, change] of Object.entries(GRANTING))
  test(`a grant by ${title} needs write access to the whole CIB`, () =>
    assert.deepEqual([mayChange(GRANTED, change), mayChange(GRANTED, change, "/cib")], [false, true]));

test("a limited user can work beside grants, but cannot inherit one from the defaults", () => {
  const outcomes = (sections: string) => [STOP, NEW_RESOURCE, REVOCATION].map((change) => mayChange(sections, change));
  assert.deepEqual(outcomes(GRANTED), [true, true, true]);
  assert.deepEqual(outcomes(GRANTED + DEFAULT_GRANT), [true, false, false]);
});
