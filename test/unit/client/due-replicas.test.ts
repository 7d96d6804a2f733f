// Tests that `status --check` warns while a replica is on its way back: from its node's return to its first report.
import assert from "node:assert/strict";
import { test } from "node:test";
import { dueReplicas } from "../../../runtime/advice/checks/due-replicas.ts";
import { checkOf } from "../../../runtime/client/diagnostics/check.ts";
import { parseXml } from "../../../runtime/formats/xml.ts";
import { digestText } from "../../../runtime/model/history/digest-text.ts";
import { reportAttribute, reportText } from "../../../runtime/model/records/resource-report.ts";
import { md5Hex } from "../../../runtime/os/md5.ts";
import { statusWithProblems } from "../advice/examined.ts";

const AGENT = 'class="ocf" provider="systole" type="stateful"';
const digest = (intervalMs: number): string =>
  md5Hex(digestText(new Map(intervalMs === 0 ? [] : [["CRM_meta_timeout", "20000"]])));
/** An entry of the history. A negative `call` means that the operation is pending. The code 7 is "not running". */
const operation = (name: string, call: number, rc: number, intervalMs = 0): string =>
  `<lrm_rsc_op id="db_${name}_${intervalMs}" operation="${name}" interval="${intervalMs}" transition-key="1:1:${rc === 7 ? 7 : 0}:00000000-0000-0000-0000-000000000000" op-digest="${digest(intervalMs)}" call-id="${call}" rc-code="${rc}" op-status="${call < 0 ? -1 : 0}"/>`;
const STARTED = operation("start", 2, 0);
const MONITORED = STARTED + operation("monitor", 3, 0, 10_000);

function nodeState(id: number, history: string, detail?: string): string {
  const value = reportText({ detail: detail ?? "" })?.replaceAll('"', "&quot;");
  const report = detail === undefined ? "" : `<nvpair id="r${id}" name="${reportAttribute("db")}" value="${value}"/>`;
  return `<node_state id="${id}" uname="n${id}" in_ccm="true" crmd="online" join="member" expected="member">
    <transient_attributes id="${id}"><instance_attributes id="a${id}">${report}</instance_attributes></transient_attributes>
    <lrm id="${id}"><lrm_resources>${history && `<lrm_resource id="db" ${AGENT}>${history}</lrm_resource>`}</lrm_resources></lrm></node_state>`;
}

/** The levels of the check's problems about db (1 is a warning). db streams on n1, and `second` is the state of n2. */
function levels(second: string, constraints = ""): number[] {
  const cib = parseXml(`<cib epoch="3" num_updates="0" admin_epoch="0" have-quorum="1" dc-uuid="1"><configuration>
    <crm_config><cluster_property_set id="p"><nvpair id="f" name="stonith-enabled" value="false"/></cluster_property_set></crm_config>
    <nodes><node id="1" uname="n1"/><node id="2" uname="n2"/></nodes>
    <resources><clone id="db-clone"><meta_attributes id="m"><nvpair id="m-p" name="promotable" value="true"/></meta_attributes>
    <primitive id="db" ${AGENT}><operations><op id="o" name="monitor" interval="10s"/></operations></primitive></clone></resources>
    <constraints>${constraints}</constraints></configuration><status>${nodeState(1, MONITORED, "streaming")}${second}</status></cib>`);
  const status = statusWithProblems(cib, undefined, { epochMs: 1_700_000_000_000 });
  const findings = [...checkOf(status).findings, ...checkOf(status, dueReplicas(cib, status)).findings];
  return [...new Set(findings.filter(({ text }) => text.startsWith("db ")).map(({ level }) => level))];
}

test("the check warns at each step of a replica's return, until its first report", () => {
  assert.deepEqual(levels(nodeState(2, "")), [1], "before the probe");
  assert.deepEqual(levels(nodeState(2, operation("monitor", 1, 7))), [1], "before the start");
  assert.deepEqual(levels(nodeState(2, operation("start", -1, 193))), [1], "during the start");
  assert.deepEqual(levels(nodeState(2, STARTED)), [1], "before the first monitor");
  assert.deepEqual(levels(nodeState(2, MONITORED, "streaming")), []);
});

test("a banned node, or one whose agent sends no reports, causes no warning", () => {
  const ban = '<rsc_location id="ban" rsc="db-clone" node="n2" score="-INFINITY"/>';
  assert.deepEqual(levels(nodeState(2, operation("monitor", 1, 7)), ban), []);
  assert.deepEqual(levels(nodeState(2, MONITORED)), []);
});
