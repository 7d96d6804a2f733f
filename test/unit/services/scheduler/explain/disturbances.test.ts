// Tests the one-sentence summaries of how a plan disturbs running resources.
//
// Each cluster has the nodes n1 and n2, a fence device and, by default, the resource web. `state` writes the status of
// one node, and `ran` one entry of its history.

import assert from "node:assert/strict";
import { test } from "node:test";
import { planChange } from "../../../../../runtime/client/change/plan.ts";
import { parseXml } from "../../../../../runtime/formats/xml.ts";
import type { Element } from "../../../../../runtime/kernel/cib/element.ts";
import { md5Hex } from "../../../../../runtime/os/md5.ts";
import { disturbances } from "../../../../../runtime/services/scheduler/explain/disturbances.ts";
import { schedule } from "../../../../../runtime/services/scheduler/schedule.ts";

const HERE = 'in_ccm="true" crmd="online" join="member" expected="member"';
const LOST = 'in_ccm="false" crmd="offline" join="member" expected="member"';

const STICKY =
  '<rsc_defaults><meta_attributes id="d"><nvpair id="d-s" name="resource-stickiness" value="1"/></meta_attributes></rsc_defaults>';

function state(id: number, how: string, ...operations: readonly string[]): string {
  const history = `<lrm id="${id}"><lrm_resources>${operations.join("")}</lrm_resources></lrm>`;
  return `<node_state id="${id}" uname="n${id}" ${how}>${history}</node_state>`;
}

function ran(resource: string, operation: string, rc: number, more = ""): string {
  const about = `operation_key="${resource}_${operation}_0" operation="${operation}" interval="0" call-id="5" rc-code="${rc}" op-status="0" transition-key="1:1:0:x" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" ${more}`;
  return `<lrm_resource id="${resource}" class="ocf" provider="systole" type="dummy"><lrm_rsc_op id="${resource}_last_0" ${about}/></lrm_resource>`;
}

const WEB = '<primitive id="web" class="ocf" provider="systole" type="dummy"/>';

function clusterOf(status: string, constraints = "", resources = WEB): Element {
  const power = '<primitive id="power" class="stonith" type="systole:dummy"/>';
  const nodes = '<node id="1" uname="n1"/><node id="2" uname="n2"/>';
  const configuration = `<crm_config/><nodes>${nodes}</nodes><resources>${power}${resources}</resources><constraints>${constraints}</constraints>${STICKY}`;
  return parseXml(
    `<cib validate-with="pacemaker-3.9" have-quorum="1"><configuration>${configuration}</configuration><status>${status}</status></cib>`,
  );
}

function summaries(...parts: Parameters<typeof clusterOf>): string[] {
  return summariesOf(clusterOf(...parts));
}

function summariesOf(cib: Element): string[] {
  const plan = schedule(cib, { nowEpochSeconds: 1_000_000, md5Hex, explain: true });
  return disturbances(plan).map(({ text }) => text);
}

test("a failure, a constraint and a lost node are each named as the cause", () => {
  const failed = ran("web", "monitor", 1, 'exit-reason="process 7 has gone."');
  assert.deepEqual(summaries(state(1, HERE, failed) + state(2, HERE)), [
    "web is restarted on n1, because its probe failed on n1: process 7 has gone (error)",
  ]);
  const there = '<rsc_location id="l" rsc="web" node="n2" score="INFINITY"/>';
  assert.deepEqual(summaries(state(1, HERE, ran("web", "start", 0)) + state(2, HERE), there), [
    "web is moved from n1 to n2, because location l prefers n2 (INFINITY)",
  ]);
  assert.deepEqual(summaries(state(1, LOST, ran("web", "start", 0)) + state(2, HERE)), [
    "web fails over from n1 to n2: n1 stopped responding",
  ]);
  const clone = '<clone id="all"><primitive id="cache" class="ocf" provider="systole" type="dummy"/></clone>';
  assert.deepEqual(
    summaries(state(1, LOST, ran("cache", "start", 0)) + state(2, HERE, ran("cache", "start", 0)), "", clone),
    ["cache:0 will be down once n1 is fenced"],
  );
});

test("a resource stopped for lack of quorum is not reported as restarting", () => {
  const cib = clusterOf(state(1, HERE, ran("web", "start", 0)) + state(2, HERE));
  assert.deepEqual(
    summariesOf({ ...cib, attributes: { ...cib.attributes, "have-quorum": "0" } }).map((text) => text.split(",")[0]),
    ["web is stopped on n1"],
  );
});

test("a resource that cannot start on its new node is reported as stopped, not as moved", () => {
  const disabled =
    '<meta_attributes id="m"><nvpair id="m-r" name="target-role" value="Stopped"/></meta_attributes></primitive>';
  const resources = WEB + WEB.replace("web", "disk").replace("/>", `>${disabled}`);
  const constraints =
    '<rsc_location id="l" rsc="web" node="n2" score="INFINITY"/><rsc_order id="o" first="disk" then="web"/>';
  for (const [how, expected] of [
    [HERE, "web is stopped on n1"],
    [LOST, "web will be down once n1 is fenced"],
  ] as const) {
    const texts = summaries(state(1, how, ran("web", "start", 0)) + state(2, HERE), constraints, resources);
    assert.deepEqual(
      texts.map((text) => text.split(",")[0]),
      [expected],
    );
  }
});

test("a resource that starts for the first time, or keeps running, is not reported", () => {
  assert.deepEqual(summaries(state(1, HERE) + state(2, HERE)), []);
  assert.deepEqual(summaries(state(1, HERE, ran("web", "start", 0)) + state(2, HERE)), []);
});

test("a clone that was deleted is stopped, and its instances are no resource that runs twice", () => {
  const instance = ran("cache", "start", 0);
  const cib = clusterOf(state(1, HERE, instance) + state(2, HERE, instance));
  const plan = schedule(cib, { nowEpochSeconds: 1_000_000, md5Hex });
  assert.deepEqual(
    plan.problems.filter(({ code }) => code === "multiply-active"),
    [],
  );
});

test("the stop on the source of a completed migration disturbs nothing", () => {
  const move = 'migrate_source="n1" migrate_target="n2"';
  const [left, arrived] = [ran("web", "migrate_to", 0, move), ran("web", "migrate_from", 0, move)];
  assert.deepEqual(summaries(state(1, HERE, left) + state(2, HERE, arrived)), []);
});

for (const [kept, surplus] of [
  ["n1", "n2"],
  ["n2", "n1"],
]) {
  test(`the copy on ${kept} that stop_unexpected keeps is neither restarted nor moved`, () => {
    const meta = '<nvpair id="m-a" name="multiple-active" value="stop_unexpected"/>';
    const web = WEB.replace("/>", `><meta_attributes id="m">${meta}</meta_attributes></primitive>`);
    const there = `<rsc_location id="l" rsc="web" node="${kept}" score="100"/>`;
    const twice = clusterOf(
      state(1, HERE, ran("web", "start", 0)) + state(2, HERE, ran("web", "start", 0)),
      there,
      web,
    );

    assert.deepEqual(summariesOf(twice), [
      `web stays on ${kept} and is stopped on ${surplus}, because it is active on several nodes at once (n1, n2)`,
    ]);
    const actions = planChange(clusterOf("", "", ""), twice).actions.filter(({ subject }) => subject === "web");
    assert.deepEqual(
      actions.map(({ verb, detail }) => [verb, detail]),
      [["Stop", surplus]],
    );
  });
}
