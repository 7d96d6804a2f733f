// The redacted CIB for read-only users has no secrets, and all that a plan needs.
//
// Every secret here contains "kiwi". The agent declares its parameter `pin` as a secret.

import assert from "node:assert/strict";
import { test } from "node:test";
import { formatXml, parseXml } from "../../../runtime/formats/xml.ts";
import { applyEdits } from "../../../runtime/kernel/cib/edits.ts";
import { childNamed, type Element } from "../../../runtime/kernel/cib/element.ts";
import { keptStateOf } from "../../../runtime/model/records/kept-state.ts";
import { KEPT_STATE, nodeRecordEdits } from "../../../runtime/model/records/node-records.ts";
import { createCibRedactor, withoutMarked } from "../../../runtime/model/secrets.ts";

const cib = parseXml(`<cib><configuration><crm_config><cluster_property_set id="p">
  <nvpair id="p-1" name="token-timeout" value="5s"/></cluster_property_set></crm_config><resources>
  <primitive id="db" class="ocf" provider="acme" type="db"><instance_attributes id="db-i">
    <nvpair id="db-pin" name="pin" value="kiwi-1"/><nvpair id="db-port" name="port" value="5432"/>
    <nvpair id="db-file" name="password" value="secret:file:/etc/systole/db"/>
    <nvpair id="db-args" name="arguments" value="--password kiwi-2 --url http://me:kiwi-3@192.0.2.1/"/>
  </instance_attributes></primitive>
  <primitive id="web" class="ocf" provider="acme" type="web"/></resources>
  <alerts><alert id="a" path="systole:webhook"><recipient id="a-1" value="https://hooks.example.net/T1/kiwi-4"/></alert></alerts>
  </configuration><status><node_state id="1"><lrm id="1"><lrm_resources>
  <lrm_resource id="db:0"><lrm_rsc_op id="db_start_0" op-digest="d1" op-restart-digest="d2" op-secure-digest="d3"/></lrm_resource>
  <lrm_resource id="web"><lrm_rsc_op id="web_start_0" op-digest="d4"/></lrm_resource>
  </lrm_resources></lrm></node_state></status></cib>`);

const redactorOf = (whole: Element) => createCibRedactor(childNamed(whole, "configuration") ?? whole, new Set(["pin"]));

test("secrets are removed, with all data from which they could be guessed", () => {
  const { shown, secrets } = redactorOf(cib);
  const left = shown(cib);
  const text = formatXml(left);
  assert.doesNotMatch(text, /kiwi/);
  assert.doesNotMatch(text, /"d[123]"/, "digests of what has secrets");
  for (const kept of ['"5s"', '"5432"', "secret:file:/etc/systole/db", "https://hooks.example.net/", '"d4"'])
    assert.ok(text.includes(kept), `${kept} is no secret`);
  assert.deepEqual(secrets, ["kiwi-1", "T1/kiwi-4"]);
  assert.deepEqual(redactorOf(left).shown(left), left, "nothing more goes the second time");
});

test("later status entries are redacted too, and the configuration is not redacted again", () => {
  const { shown } = redactorOf(cib);
  const first = shown(cib);
  const node = [{ name: "status" }, { name: "node_state", id: "1" }];
  const history = [...node, { name: "lrm", id: "1" }, { name: "lrm_resources" }, { name: "lrm_resource", id: "db:0" }];
  const set = [...node, { name: "transient_attributes", id: "1" }, { name: "instance_attributes", id: "s" }];
  const later = applyEdits(cib, [
    {
      edit: "set",
      path: [...history, { name: "lrm_rsc_op", id: "late" }],
      attributes: { "op-digest": "kiwi", "exit-reason": "token=kiwi" },
    },
    { edit: "set", path: [...set, { name: "nvpair", id: "s-pin" }], attributes: { name: "pin", value: "kiwi" } },
  ]);
  assert.ok(later.ok);
  const second = shown(later.cib);
  assert.match(formatXml(second), /"late".*"s-pin"/s);
  assert.doesNotMatch(formatXml(second), /kiwi/);
  assert.equal(childNamed(second, "configuration"), childNamed(first, "configuration"));
});

test("marked passwords are removed from texts, and other words are not", () => {
  assert.equal(withoutMarked("DB_PASSWORD=kiwi PORT=1"), "DB_PASSWORD=****** PORT=1");
  assert.equal(withoutMarked("GET /x?access_token=kiwi&y=1"), "GET /x?access_token=******&y=1");
  assert.equal(withoutMarked("--api-key kiwi API_KEY=kiwi"), "--api-key ****** API_KEY=******");
  for (const text of ["The password of db is wrong.", "secret:file:/etc/key", "http://192.0.2.1/a@b"])
    assert.equal(withoutMarked(text), text);
});

test("the kept state of a node shows its services, and the value of no attribute", () => {
  const withRecord = (value: string): Element => {
    const nodes = parseXml(`<cib><configuration><nodes><node id="3" uname="n3"/></nodes></configuration></cib>`);
    const edited = applyEdits(nodes, nodeRecordEdits(nodes, "3", KEPT_STATE, value));
    assert.ok(edited.ok);
    return edited.cib;
  };
  const attributes = Object.entries({
    repl_password: "kiwi-1",
    pin: "kiwi-2",
    options: '--token "kiwi-3"',
    "of-a-deleted-agent": "kiwi-4",
    "master-keycloak": "1000",
  });
  const text = JSON.stringify({ incarnation: 1, boot: "", services: ["db"], attributes, later: "kiwi-5" });

  const whole = withRecord(text);
  const { shown, secrets } = redactorOf(whole);
  assert.doesNotMatch(formatXml(shown(whole)), /kiwi/);
  assert.deepEqual(keptStateOf(shown(whole), "3")?.services, ["db"]);
  assert.deepEqual(secrets, ["kiwi-1", "kiwi-2", "kiwi-3"], "these are redacted from texts, too");

  const damaged = withRecord(text.slice(1));
  assert.doesNotMatch(formatXml(redactorOf(damaged).shown(damaged)), /kiwi/);

  const inParts = withRecord(text.replace("kiwi-4", "kiwi".repeat(100_000)));
  assert.ok(!formatXml(redactorOf(inParts).shown(inParts)).includes("kiwi"));
});

test("passwords on the command line of a bundle are removed, with the digests of its containers", () => {
  const whole = parseXml(`<cib><configuration><resources><bundle id="box">
    <podman image="app" options="-e DB_PASSWORD=kiwi-1" run-command="/app --token kiwi-2"/></bundle></resources></configuration>
    <status><node_state id="1"><lrm id="1"><lrm_resources><lrm_resource id="box-podman-0"><lrm_rsc_op id="s" op-digest="kiwi-3"/>
    </lrm_resource></lrm_resources></lrm></node_state></status></cib>`);

  const shown = formatXml(redactorOf(whole).shown(whole));
  assert.doesNotMatch(shown, /kiwi/);
  assert.match(shown, /image="app" options="-e DB_PASSWORD=/);
});
