// What a user's rules allow: views, edits made for a view, and the role of a tag.
//
// In `sampleCib` (sample.ts), the tag "shop" has the group site with ip and web. db and mail are outside it, and the
// password of db is "kiwi". `withTag` grants the user ann the role of that tag.

import assert from "node:assert/strict";
import { test } from "node:test";
import { formatXml, parseXml, parseXmlFragment } from "../../../../runtime/formats/xml.ts";
import { applyEdits } from "../../../../runtime/kernel/cib/edits.ts";
import { childNamed, type Element, element, sameElement } from "../../../../runtime/kernel/cib/element.ts";
import type { CibEdit, CibPath } from "../../../../runtime/kernel/messages.ts";
import { isPartialView } from "../../../../runtime/model/acl/partial.ts";
import { Privileges } from "../../../../runtime/model/acl/privileges.ts";
import { type AclUser, rulesOf } from "../../../../runtime/model/acl/rules.ts";
import { aclEntries, grantEdits, revokeEdits } from "../../../../runtime/model/acl/tag-role.ts";
import { validateChangedView } from "../../../../runtime/model/acl/validate.ts";
import { moveEdits } from "../../../../runtime/model/edits/move.ts";
import type { EditResult } from "../../../../runtime/model/edits/plan.ts";
import { restartEdits } from "../../../../runtime/model/edits/restart.ts";
import { createCibRedactor } from "../../../../runtime/model/secrets.ts";
import { cibForAnn, role, sampleCib } from "./sample.ts";

const ANN: AclUser = { name: "ann", groups: [] };
const privilegesIn = (cib: Element, user = ANN) => new Privileges(cib, rulesOf(cib, user));
const editsOf = (result: EditResult) => ("edits" in result ? result.edits : assert.fail(result.refused));
const configurationOf = (cib: Element) => childNamed(cib, "configuration") ?? assert.fail();
const withTag = (cib = sampleCib()) => edited(cib, editsOf(grantEdits(cib, "ann", "shop")));

/** Converts a text such as `resources/group=site` into a path below <configuration>. */
function pathOf(text: string): CibPath {
  const steps = text.split("/").map((step) => step.split("="));
  return [{ name: "configuration" }, ...steps.map(([name = "", id]) => (id === undefined ? { name } : { name, id }))];
}

const set = (path: string, attributes: Record<string, string>): CibEdit => ({
  edit: "set",
  path: pathOf(path),
  attributes,
});
const put = (path: string, xml: string): CibEdit => ({
  edit: "put",
  parent: pathOf(path),
  element: parseXmlFragment(xml),
});

function edited(cib: Element, edits: readonly CibEdit[]): Element {
  const result = applyEdits(cib, edits);
  return result.ok ? result.cib : assert.fail(result.reason);
}

/** As Pacemaker's commands do: edits the text of the view, and sends it whole. */
function replacement(view: Element, from: string, to: string): CibEdit[] {
  const text = formatXml(configurationOf(view));
  assert.ok(text.includes(from), from);
  return [{ edit: "replace-configuration", element: parseXmlFragment(text.replace(from, to)) }];
}

const WEB = "resources/group=site/primitive=web";

test("the role of a tag shows its resources and the nodes, and nothing else", () => {
  const ann = privilegesIn(withTag());
  const view = formatXml(ann.view());
  for (const part of ['"web-port"', '"site-n1"', "fail-count-web", '"web_last_0"', 'in_ccm="true"', '"standby"'])
    assert.ok(view.includes(part), part);
  assert.doesNotMatch(view, /\bdb|kiwi|mail|acl_/);

  assert.deepEqual(
    [ann.readsMembership, ann.readsAll, ann.readsSecrets, ann.writesStatus],
    [true, false, false, false],
  );
  assert.deepEqual(
    ["site", "web", "ip", "db"].map((id) => ann.operates(id)),
    [true, true, true, false],
  );
  assert.equal(ann.defines("web"), false);
  assert.equal(isPartialView(ann.markedView(ann.cib)), true);
});

test("the role of a tag stops, moves and restarts, and cannot make the cluster run anything else", () => {
  const ann = privilegesIn(withTag());
  const isAllowed = (edits: readonly CibEdit[]) => "edits" in ann.judge(edits);
  assert.ok(isAllowed([set(`${WEB}/meta_attributes=web-m/nvpair=web-role`, { value: "Stopped" })]));
  assert.ok(isAllowed(editsOf(moveEdits(ann.view(), "site", { to: "n1" }))));
  assert.ok(isAllowed(editsOf(restartEdits(ann.view(), "web", "now"))));
  assert.ok(!isAllowed(editsOf(restartEdits(ann.cib, "db", "now"))));

  const denied = [
    set(WEB, { type: "Other" }),
    set(`${WEB}/instance_attributes=web-i/nvpair=web-port`, { value: "81" }),
    set(`${WEB}/meta_attributes=web-m/nvpair=web-role`, { name: "remote-node" }),
    set(`${WEB}/meta_attributes=web-m/nvpair=web-role`, { "id-ref": "db-password" }),
    put(`${WEB}/instance_attributes=web-i`, '<nvpair id="x" name="target-role" value="1"/>'),
    put(WEB, '<meta_attributes id="x" id-ref="db-m"/>'),
    put(WEB, '<operations><op id="x" name="monitor" interval="1"/></operations>'),
    put("resources/group=site", '<primitive id="x" class="ocf" provider="p" type="Shell"/>'),
    put("constraints", '<rsc_location id="cli-ban-db" rsc="db" node="n1" score="-INFINITY"/>'),
    put("constraints", '<rsc_location id="cli-ban-x" rsc="web" node="n1" score="0" resource-discovery="never"/>'),
    put("tags/tag=shop", '<obj_ref id="db"/>'),
    put("acls", '<acl_target id="eve"><role id="systole-operate-shop"/></acl_target>'),
    set("crm_config/cluster_property_set=options/nvpair=on", { value: "false" }),
  ];
  for (const edit of denied) assert.ok(!isAllowed([edit]), JSON.stringify(edit));
});

test("the role of a tag neither narrows another role, nor lifts its denials", () => {
  assert.equal(privilegesIn(withTag(cibForAnn('write xpath="/cib"'))).writesAll, true);

  const reader = privilegesIn(withTag(cibForAnn('read xpath="/cib"')));
  assert.deepEqual([reader.readsAll, reader.operates("web"), reader.operates("db")], [true, true, false]);
  assert.equal(isPartialView(reader.markedView(reader.cib)), false);

  assert.equal(privilegesIn(withTag(cibForAnn('write reference="db"'))).defines("db"), true);
  assert.doesNotMatch(formatXml(privilegesIn(withTag(cibForAnn('deny reference="web-i"'))).view()), /web-port/);
});

test("a revocation undoes a grant", () => {
  const granted = withTag();
  assert.deepEqual(aclEntries(granted), [{ kind: "user", name: "ann", tags: ["shop"], roles: [] }]);
  assert.ok(sameElement(edited(granted, editsOf(revokeEdits(granted, "ann", "shop"))), sampleCib()));
  assert.ok("refused" in grantEdits(granted, "root", "shop") && "refused" in grantEdits(granted, "ann", "absent"));
});

test("a replacement keeps what is hidden or redacted", () => {
  for (const other of ['read reference="1"', 'read xpath="/cib"']) {
    const ann = privilegesIn(withTag(cibForAnn(other)));
    const { shown } = createCibRedactor(configurationOf(ann.cib), new Set(["port"]));
    const redacted = shown(ann.cib);
    const judge = (from: string, to: string) =>
      ann.judge(replacement(ann.view(redacted), from, to), configurationOf(redacted));

    const pair = '"web-role" name="target-role" value=';
    const stop = judge(`${pair}"Started"`, `${pair}"Stopped"`);
    const expected = edited(ann.cib, [set(`${WEB}/meta_attributes=web-m/nvpair=web-role`, { value: "Stopped" })]);
    assert.ok("edits" in stop && sameElement(edited(ann.cib, stop.edits), expected));
    assert.deepEqual(
      judge('"port" value="******"', '"port" value="80"'),
      judge('"port" value="******"', '"port" value="81"'),
    );
  }
});

test("a placeholder is never stored", () => {
  const ann = privilegesIn(cibForAnn('read xpath="/cib"', 'write reference="db-password"'));
  const redacted = createCibRedactor(configurationOf(ann.cib), new Set()).shown(configurationOf(ann.cib));
  const judge = (attributes: Record<string, string>) =>
    ann.judge([set("resources/primitive=db/instance_attributes=db-i/nvpair=db-password", attributes)], redacted);
  assert.ok("edits" in judge({ value: "new" }));
  assert.ok("denied" in judge({ value: "******1" }));
  assert.ok("denied" in judge({ name: "visible" }));
});

test("what cannot be evaluated fails closed", () => {
  assert.equal(privilegesIn(cibForAnn('write xpath="/cib"', 'deny xpath="//primitive[1]"')).readsSomething, false);

  const roles = role("all", ['write xpath="/cib"']) + role("no-db", ['deny reference="db"']);
  const cib = sampleCib(
    `${roles}<acl_target id="ann"><role id="all"/></acl_target><acl_group id="new"><role id="no-db"/></acl_group>`,
  );
  assert.equal(privilegesIn(cib).sees("db"), true);
  assert.equal(privilegesIn(cib, { ...ANN, hasUnknownGroups: true }).sees("db"), false);
  assert.deepEqual(privilegesIn(cib, { name: "eve", groups: [] }).view(), element("cib"));
});

test("the role of a tag shows the state of a fence device, but neither its parameters nor its events", () => {
  const device = `<primitive id="plug" class="stonith" type="fence_plug">
    <instance_attributes id="plug-i"><nvpair id="plug-ip" name="ip" value="10.9.8.7"/></instance_attributes>
    <meta_attributes id="plug-m"><nvpair id="plug-role" name="target-role" value="Stopped"/></meta_attributes></primitive>`;
  const history = '<lrm_resource id="plug"><lrm_rsc_op id="plug_last_0" operation="stop"/></lrm_resource>';
  const text = formatXml(sampleCib())
    .replace("</resources>", `${device}$&`)
    .replace("</lrm_resources>", `${history}$&`);
  const ann = privilegesIn(withTag(parseXml(text)));

  assert.match(formatXml(ann.view()), /plug-role.*plug_last_0/s);
  assert.doesNotMatch(formatXml(ann.view()), /plug-ip/);
  assert.deepEqual([ann.sees("plug"), ann.operates("plug")], [false, false]);
});

test("an option whose value is hidden cannot be set a second time", () => {
  const pair = (name: string) => `<nvpair id="new" name="${name}" value="81"/>`;
  for (const hidden of ["web-port", "web-i"]) {
    const ann = privilegesIn(cibForAnn('write xpath="/cib"', `deny reference="${hidden}"`));
    const inNewSet = (name: string) => put(WEB, `<instance_attributes id="set">${pair(name)}</instance_attributes>`);
    assert.ok("denied" in ann.judge([inNewSet("port")]));
    assert.ok("edits" in ann.judge([inNewSet("root")]));
    assert.ok("denied" in ann.judge([put(`${WEB}/instance_attributes=web-i`, pair("port"))]));
  }
});

test("a reference to a hidden resource is no error of a changed view, but a new one to nothing is", () => {
  const ann = privilegesIn(cibForAnn('write xpath="/cib"', 'deny reference="db"'));
  const view = ann.markedView(ann.cib);
  const errors = (changed: Element, running: Element) =>
    validateChangedView(changed, running).flatMap(({ severity, id }) => (severity === "error" ? [id] : []));

  assert.deepEqual(errors(view, view), []);
  assert.deepEqual(errors(edited(view, [set("constraints/rsc_location=site-n1", { rsc: "x" })]), view), ["site-n1"]);
  assert.ok(errors(view, ann.cib).includes("db-n1"));
});
