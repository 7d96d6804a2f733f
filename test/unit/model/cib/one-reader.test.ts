// Tests that the scheduler, the quorum rules, the fencer and the status read a CIB alike, on valid documents that could
// be read in two ways.
//
// The controller of a running cluster is in test/unit/services/date-rules.test.ts.

import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { formatXml, parseXml } from "../../../../runtime/formats/xml.ts";
import { type Element, withAttributes, withChildren } from "../../../../runtime/kernel/cib/element.ts";
import { formatLastWritten } from "../../../../runtime/kernel/cib/version.ts";
import { configurationAt } from "../../../../runtime/model/cib/configuration.ts";
import { lastWritten } from "../../../../runtime/model/cib/moment.ts";
import { readPrimitive } from "../../../../runtime/model/cib/resources.ts";
import { maintenanceEdits, propertyEdits } from "../../../../runtime/model/edits/cluster.ts";
import type { EditResult } from "../../../../runtime/model/edits/plan.ts";
import { isUnmanaged, manageEdits } from "../../../../runtime/model/edits/resource.ts";
import { exclusiveStates, startMeta } from "../../../../runtime/model/records/preflight/targets.ts";
import { clusterStatus } from "../../../../runtime/model/status.ts";
import { INFINITY } from "../../../../runtime/model/values/score.ts";
import { md5Hex } from "../../../../runtime/os/md5.ts";
import { readDevices } from "../../../../runtime/services/fencer/devices.ts";
import { parametersOf } from "../../../../runtime/services/scheduler/define/parameters.ts";
import { readCluster } from "../../../../runtime/services/scheduler/read.ts";
import { quorumUnder } from "../../../../runtime/services/validation.ts";
import { callTool } from "../../pacemaker-tools/call-tool.ts";
import { after } from "../edits/applied.ts";

const VOTES = {
  nodes: [{ id: 1, name: "n1", votes: 1 }],
  mode: "majority" as const,
  acceptLoss: false,
};
const END_OF_2020 = Date.UTC(2021, 0, 1) / 1000;
const at = (nowEpochSeconds: number) => ({ nowEpochSeconds, zoneMinutes: 0 });

function cibOf(
  properties: string,
  resources = '<primitive id="power" class="stonith" type="systole:dummy"/>',
): Element {
  return parseXml(`<cib validate-with="pacemaker-3.9"><configuration><crm_config>${properties}</crm_config>
    <nodes><node id="1" uname="n1"/></nodes><resources>${resources}</resources><constraints/></configuration><status/></cib>`);
}

/** Whether fencing is enabled at that time, according to each reader. */
function fencingEnabled(cib: Element, nowEpochSeconds: number): Record<string, boolean> {
  return {
    scheduler: readCluster(cib, { nowEpochSeconds, md5Hex }).definitions.properties.fencingEnabled,
    quorum: quorumUnder(cib, VOTES, at(nowEpochSeconds)).fencing,
    status: clusterStatus(cib, undefined, { epochMs: nowEpochSeconds * 1000 }).fencing.enabled,
  };
}

const all = (value: boolean) => ({ scheduler: value, quorum: value, status: value });

test("stonith-enabled=false ends with its date rule, for the same document", () => {
  const cib = cibOf(`<cluster_property_set id="trial">
    <rule id="r" score="0"><date_expression id="d" operation="lt" end="2021-01-01T00:00:00Z"/></rule>
    <nvpair id="off" name="stonith-enabled" value="false"/></cluster_property_set>`);
  assert.deepEqual(fencingEnabled(cib, END_OF_2020), all(true));
  assert.deepEqual(fencingEnabled(cib, END_OF_2020 - 1), all(false));
  assert.deepEqual(fencingEnabled(cib, END_OF_2020 + 1), all(true));
});

test("cib-bootstrap-options wins over a set that precedes it", () => {
  const cib = cibOf(`
    <cluster_property_set id="first"><nvpair id="off" name="stonith-enabled" value="false"/></cluster_property_set>
    <cluster_property_set id="cib-bootstrap-options"><nvpair id="on" name="stonith-enabled" value="true"/></cluster_property_set>`);
  assert.deepEqual(fencingEnabled(cib, END_OF_2020), all(true));
});

test("the fencer uses the address that is monitored: that of the set with the highest score", () => {
  const cib = cibOf(
    "",
    `<primitive id="bmc" class="stonith" type="fence_ipmilan">
      <instance_attributes id="weak" score="1"><nvpair id="old" name="ip" value="192.0.2.1"/></instance_attributes>
      <instance_attributes id="strong" score="10"><nvpair id="new" name="ip" value="192.0.2.10"/></instance_attributes>
    </primitive>`,
  );
  const { definitions, instances, nodes } = readCluster(cib, { nowEpochSeconds: END_OF_2020, md5Hex });
  const monitored = instances.map(({ primitive }) => parametersOf(definitions, primitive, nodes[0]).get("ip"));
  const used = readDevices(cib, at(END_OF_2020)).map(({ parameters }) => parameters["ip"]);
  assert.deepEqual({ monitored, used }, { monitored: ["192.0.2.10"], used: ["192.0.2.10"] });
});

test("a rule that refers to itself does not hold", () => {
  const cib = cibOf(`<cluster_property_set id="loop"><rule id="r"><rule id-ref="r"/></rule>
    <nvpair id="off" name="stonith-enabled" value="false"/></cluster_property_set>`);
  assert.deepEqual(fencingEnabled(cib, END_OF_2020), all(true));
});

test("the status names as left behind only the maintenance that is in effect", () => {
  const cib = cibOf(`<cluster_property_set id="window">
    <rule id="r" score="0"><date_expression id="d" operation="lt" end="2021-01-01T00:00:00Z"/></rule>
    <nvpair id="m" name="maintenance-mode" value="true"/></cluster_property_set>`);
  const left = (seconds: number) =>
    clusterStatus(cib, undefined, { epochMs: seconds * 1000 }).leftBehind.map(({ element }) => element);
  assert.deepEqual([left(END_OF_2020 - 1), left(END_OF_2020)], [["m"], []]);
});

test("without a clock, rules are evaluated at the time of the last change", () => {
  const written = withAttributes(cibOf(""), { "cib-last-written": formatLastWritten(END_OF_2020 * 1000 + 3_723_000) });
  assert.equal(lastWritten(written).nowEpochSeconds, END_OF_2020 + 3_723);
});

test("setting or deleting a property also affects its alias", () => {
  const cib = cibOf(
    '<cluster_property_set id="o"><nvpair id="off" name="fencing-enabled" value="false"/></cluster_property_set>',
  );
  for (const value of ["true", undefined]) {
    assert.deepEqual(fencingEnabled(after(cib, propertyEdits(cib, "stonith-enabled", value)), END_OF_2020), all(true));
  }
});

test("a command names the set with a rule that may override what it sets", () => {
  const cib = cibOf(`<cluster_property_set id="window" score="10"><rule id="r"/>
    <nvpair id="m" name="maintenance-mode" value="true"/></cluster_property_set>`);
  const notesOf = (result: EditResult) => ("refused" in result ? [] : result.notes);
  assert.match(notesOf(maintenanceEdits(cib, false)).join(), /"window"/);
  assert.deepEqual(notesOf(propertyEdits(cib, "batch-limit", "3")), []);
});

const DUMMY = 'class="ocf" provider="systole" type="dummy"';

/** A set of meta attributes from "name=value" pairs. */
function metaOf(id: string, ...pairs: readonly string[]): string {
  const nvpairs = pairs
    .map((pair) => pair.split("="))
    .map(([name, value]) => `<nvpair id="${id}-${name}" name="${name}" value="${value}"/>`);
  return `<meta_attributes id="${id}-meta">${nvpairs.join("")}</meta_attributes>`;
}

const web = (...pairs: readonly string[]) => `<primitive id="web" ${DUMMY}>${metaOf("web", ...pairs)}</primitive>`;
const scheduled = (cib: Element) => readCluster(cib, { nowEpochSeconds: END_OF_2020, md5Hex });
const settingsOfWeb = (cib: Element) => scheduled(cib).instances[0]?.primitive.settings ?? assert.fail("no instance");

for (const [value, isManaged] of [
  ["true", true],
  ["No", false],
  ["maybe", true],
  ["default", true],
] as const) {
  test(`with is-managed=${value}, a resource is ${isManaged ? "managed" : "unmanaged"} for all`, async (t) => {
    const cib = cibOf("", web(`is-managed=${value}`));
    const directory = mkdtempSync(join(tmpdir(), "systole-settings-"));
    t.after(() => rmSync(directory, { recursive: true }));
    const env = { CIB_file: join(directory, "cib.xml") };
    writeFileSync(env.CIB_file, formatXml(cib));
    const mon = await callTool("crm_mon", ["--output-as=xml", "--inactive"], { env });
    const why = await callTool("crm_resource", ["--why", "--resource", "web"], { env });
    assert.deepEqual([mon.code, why.code], [0, 0], mon.err + why.err);

    const found = {
      scheduler: settingsOfWeb(cib).managed,
      status: clusterStatus(cib, undefined).resources[0]?.managed,
      crm_mon: /<resource id="web"[^>]* managed="true"/.test(mon.out),
      crm_resource: !why.out.includes("unmanaged"),
      edits: !isUnmanaged(parseXml(web(`is-managed=${value}`))),
    };
    assert.deepEqual(found, Object.fromEntries(Object.keys(found).map((reader) => [reader, isManaged])));
  });
}

test("a member's invalid value does not exempt it when its group is unmanaged", () => {
  const cib = cibOf("", `<group id="shop">${web("is-managed=maybe")}</group>`);
  assert.equal(settingsOfWeb(after(cib, manageEdits(cib, "shop", false))).managed, false);
});

test("a migration-threshold of 0 or less is none, also in the status", () => {
  const failed = parseXml(`<status><node_state id="1" uname="n1" in_ccm="true" crmd="online" join="member">
    <transient_attributes id="1"><instance_attributes id="t"><nvpair id="f" name="fail-count-web#monitor_10000" value="1"/>
    </instance_attributes></transient_attributes></node_state></status>`);
  const thresholds = ["3", "0", "-1"].map((value) => {
    const cib = cibOf("", web(`migration-threshold=${value}`));
    const status = clusterStatus(withChildren(cib, [...cib.children.slice(0, 1), failed]), undefined);
    return [settingsOfWeb(cib).migrationThreshold, ...status.failures.map(({ threshold }) => threshold)];
  });
  assert.deepEqual(thresholds, [
    [3, 3],
    [INFINITY, undefined],
    [INFINITY, undefined],
  ]);
});

test("clone-node-max above 1 makes a clone unique, also for a preflight", () => {
  const cib = cibOf("", `<clone id="all">${metaOf("all", "clone-node-max=2")}${web()}</clone>`);
  const primitive = readPrimitive(configurationAt(cib, at(END_OF_2020)), "web") ?? assert.fail();
  assert.equal(scheduled(cib).instances[0]?.service.pool?.unique, true);
  assert.equal(startMeta(cib, primitive, "n1")["globally_unique"], "true");
  assert.deepEqual(exclusiveStates(primitive), ["running", "promoted"]);
});

test("a negative promoted-max keeps all instances unpromoted, also in the status", () => {
  const cib = cibOf("", `<clone id="all">${metaOf("all", "promotable=true", "promoted-max=-1")}${web()}</clone>`);
  assert.equal(scheduled(cib).instances[0]?.service.pool?.promotedMax, 0);
  assert.equal(clusterStatus(cib, undefined).resources[0]?.members[0]?.keptUnpromoted, true);
});
