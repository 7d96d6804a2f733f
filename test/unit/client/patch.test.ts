// During a patch, each node in turn is drained and rebooted. Tests what the scheduler stops if a service is then found
// on the drained node (n1), beside its working copy on n3.

import assert from "node:assert/strict";
import { test } from "node:test";
import { scheduleNow } from "../../../runtime/client/change/plan.ts";
import { parseXml } from "../../../runtime/formats/xml.ts";
import { applyEdits } from "../../../runtime/kernel/cib/edits.ts";
import { PATCH_PROPERTY } from "../../../runtime/model/records/patch-turn.ts";
import { clusterRecordEdit } from "../../../runtime/model/records/safety-state.ts";

const TURN = { id: "1", node: "n1", phase: "returning", dueEpochMs: 0, bootId: "", wasStandby: false, promotable: [] };

const probed = (id: number, rc: number) =>
  `<node_state id="${id}" uname="n${id}" in_ccm="true" crmd="online" join="member" expected="member"><lrm id="${id}"><lrm_resources>
  <lrm_resource id="app" class="systemd" type="app"><lrm_rsc_op id="app_last_0" operation="monitor" interval="0" call-id="1" rc-code="${rc}" op-status="0" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" transition-key="1:1:7:x"/></lrm_resource>
  </lrm_resources></lrm></node_state>`;

const CIB = parseXml(`<cib have-quorum="1" dc-uuid="2" admin_epoch="0" epoch="1" num_updates="0"><configuration>
  <crm_config><cluster_property_set id="options"><nvpair id="fencing" name="stonith-enabled" value="false"/></cluster_property_set></crm_config>
  <nodes><node id="1" uname="n1"><instance_attributes id="n1"><nvpair id="standby" name="standby" value="on"/></instance_attributes></node><node id="2" uname="n2"/><node id="3" uname="n3"/></nodes>
  <resources><primitive id="app" class="systemd" type="app"/></resources><constraints/>
  </configuration><status>${probed(1, 0)}${probed(2, 7)}${probed(3, 0)}</status></cib>`);

function stoppedOn(turn: object | undefined): string[] {
  const edited = applyEdits(CIB, [clusterRecordEdit(CIB, PATCH_PROPERTY, JSON.stringify({ turn, waiting: [] }))]);
  assert.ok(edited.ok);

  const actions = scheduleNow(edited.cib).graph.synapses.map(({ action }) => action);
  return actions
    .flatMap(({ kind, operation, node = "" }) => (kind !== "pseudo" && operation === "stop" ? node : []))
    .sort();
}

test("only during a turn, the working copy keeps running", () => {
  assert.deepEqual(stoppedOn(TURN), ["n1"]);
  assert.deepEqual(stoppedOn({ ...TURN, halt: "It has failed." }), ["n1", "n3"]);
  assert.deepEqual(stoppedOn(undefined), ["n1", "n3"]);
});
