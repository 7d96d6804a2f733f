// A handover in either direction needs every remote and guest node to be down, and to stay so.

import assert from "node:assert/strict";
import { test } from "node:test";
import { parseXml } from "../../../../runtime/formats/xml.ts";
import { applyEdits } from "../../../../runtime/kernel/cib/edits.ts";
import { remoteNodeBackFindings } from "../../../../runtime/migration/pacemaker/convert/remote-nodes.ts";
import { remoteKeyName, secretRecordEdit } from "../../../../runtime/model/records/cluster-secrets.ts";
import { blockers, convert, differences, pairs, primitive, SWITCH, surveyOf } from "./surveys.ts";

const STOPPED = { "target-role": "Stopped" };
const meta = (values: Readonly<Record<string, string>>) =>
  `<meta_attributes id="m">${pairs("m", values)}</meta_attributes>`;
const remote = (values = {}) => primitive("far", "ocf:pacemaker:remote", {}, meta(values));
const guest = (values = {}) =>
  primitive("vm", "ocf:heartbeat:VirtualDomain", {}, meta({ "remote-node": "far", ...values }));
const bundle = (values = {}, inside = primitive("web", "ocf:heartbeat:apache")) =>
  `<bundle id="box">${meta(values)}<podman image="app"/><network control-port="3121"/>${inside}</bundle>`;

const STARTED = `<lrm id="far"><lrm_resources><lrm_resource id="web" class="ocf" provider="heartbeat" type="apache">
  <lrm_rsc_op id="web_last_0" operation="start" call-id="3" rc-code="0" op-status="0" interval="0"/></lrm_resource></lrm_resources></lrm>`;

function surveyWith(resource: string, isConnected = false, history = "") {
  const survey = surveyOf({ resources: SWITCH + resource });
  const state = `<node_state id="far" uname="far" remote_node="true" in_ccm="${isConnected}">${history}</node_state>`;
  return { ...survey, cibXml: survey.cibXml.replace("<status>", `<status>${state}`) };
}

const BLOCKED = {
  "an enabled remote node": surveyWith(remote()),
  "a guest whose machine is enabled": surveyWith(guest()),
  "an enabled bundle with a resource inside": surveyWith(bundle()),
  "a disabled remote node that is still connected": surveyWith(remote(STOPPED), true),
  "a lost remote node with a service": surveyWith(remote(STOPPED), false, STARTED),
};

for (const [title, survey] of Object.entries(BLOCKED)) {
  test(`${title} blocks the handover`, async () => {
    assert.deepEqual(blockers(await convert(survey)), ["remote-node-active"]);
    assert.deepEqual(blockers({ findings: remoteNodeBackFindings(parseXml(survey.cibXml)) }), ["remote-node-active"]);
  });
}

test("a node that is disabled and down is migrated, with the steps that remain", async () => {
  for (const resource of [remote(STOPPED), guest(STOPPED)]) {
    const conversion = await convert(surveyWith(resource));
    assert.deepEqual(blockers(conversion), []);
    assert.ok(differences(conversion).includes("remote-node"));
  }
});

test("a bundle is migrated if it is disabled, or has no resource inside", async () => {
  for (const resource of [bundle(STOPPED), bundle({}, "")])
    assert.deepEqual(blockers(await convert(surveyWith(resource))), []);
});

test("the way back needs the key to be revoked", () => {
  const cib = parseXml(surveyWith(remote(STOPPED)).cibXml);
  const keyed = applyEdits(cib, [
    secretRecordEdit(cib, remoteKeyName("far"), { revision: "0".repeat(32), changedEpochMs: 0 }),
  ]);
  assert.ok(keyed.ok);

  assert.deepEqual(blockers({ findings: remoteNodeBackFindings(cib) }), []);
  assert.deepEqual(blockers({ findings: remoteNodeBackFindings(keyed.cib) }), ["remote-node-active"]);
});
