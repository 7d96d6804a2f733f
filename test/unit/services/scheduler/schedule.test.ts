// Tests `schedule` as a whole: that it is a pure function, and what its result contains.
//
// Clusters are written in the notation of test/golden/scheduler/cib-text.ts: "ran web start n1 0" is a history entry
// with its exit code (7: not running).

import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { test } from "node:test";
import { parseXml } from "../../../../runtime/formats/xml.ts";
import { schedule } from "../../../../runtime/services/scheduler/schedule.ts";
import { cibFromLines } from "../../../golden/scheduler/cib-text.ts";

const md5Hex = (text: string): string => createHash("md5").update(text).digest("hex");
const options = { nowEpochSeconds: 2_000_000, md5Hex };

const WEB = '<primitive id="web" class="ocf" provider="pacemaker" type="Dummy"/>';
const BASIC = `nodes n1 n2\nproperty stonith-enabled=false\n${WEB}\nran web monitor n1 7\nran web monitor n2 7`;

test("a plan is a function of the document and the time", () => {
  const cib = cibFromLines(BASIC);
  assert.deepEqual(schedule(cib, options), schedule(cibFromLines(BASIC), options));
});

test("the graph has the start, and the placement agrees", () => {
  const plan = schedule(cibFromLines(BASIC), options);
  const [synapse] = plan.graph.synapses;
  assert.equal(plan.graph.synapses.length, 1);
  assert.equal(synapse?.action.operationKey, "web_start_0");
  assert.equal(synapse?.action.node, "n1");
  const place = plan.placements.find((placement) => placement.resource === "web");
  assert.equal(place?.node, "n1");
  assert.equal(place?.role, "Started");
});

test("a resource that already runs needs no action", () => {
  const plan = schedule(cibFromLines(`nodes n1\nproperty stonith-enabled=false\n${WEB}\nran web start n1 0`), options);
  assert.deepEqual(plan.graph.synapses, []);
  assert.deepEqual(plan.summary, []);
});

test("scores are included only on request", () => {
  assert.deepEqual(schedule(cibFromLines(BASIC), options).assignment, []);
  const { assignment } = schedule(cibFromLines(BASIC), { ...options, withScores: true });
  assert.deepEqual(assignment, [
    { step: "primitive", resource: "web", node: "n1", score: 0 },
    { step: "primitive", resource: "web", node: "n2", score: 0 },
  ]);
});

test("an empty CIB has an empty plan", () => {
  for (const text of ["<cib/>", "<cib><configuration/><status/></cib>"]) {
    assert.deepEqual(schedule(parseXml(text), options).graph.synapses, []);
  }
});

test("constraints and histories that name unknown resources or nodes add no action", () => {
  const lines = [
    '<rsc_colocation id="c" rsc="web" with-rsc="nothing" score="INFINITY"/>',
    '<rsc_order id="o" first="nothing" then="web"/>',
    '<rsc_location id="l" rsc="nothing" node="n1" score="5"/>',
    "ran web start nowhere 0",
  ];
  const plan = schedule(cibFromLines(`${BASIC}\n${lines.join("\n")}`), options);
  assert.equal(plan.graph.synapses.length, 1);
});

test("after a failed live migration, operations within the same second are ordered by their transition", () => {
  const machine = `<primitive id="vm" class="ocf" provider="own" type="machine"><meta_attributes id="m"><nvpair id="m1" name="allow-migrate" value="true"/></meta_attributes></primitive>`;
  const at = (node: string, transition: number) =>
    `on_node=${node} last-rc-change=1000 transition-key=1:${transition}:0:the-coordinator`;
  const plan = (later: number) =>
    schedule(
      cibFromLines(`nodes n1 n2\nproperty stonith-enabled=false\n${machine}
ran vm migrate_to n1 0 ${at("n1", 6)} call-id=11 migrate_source=n1 migrate_target=n2
ran vm stop n1 0 ${at("n1", later)} call-id=15
ran vm migrate_to n2 1 ${at("n2", 3)} call-id=5 migrate_source=n2 migrate_target=n1
ran vm migrate_from n2 1 ${at("n2", 6)} call-id=7 migrate_source=n1 migrate_target=n2
ran vm start n2 0 ${at("n2", later)} call-id=18`),
      options,
    ).graph.synapses.map(({ action }) => `${action.operationKey} ${action.node}`);
  assert.deepEqual(plan(7), []);
});

test("the summary marks an action that cannot run", () => {
  const blocked = (lines: string) => schedule(cibFromLines(lines), options).summary.map((action) => action.blocked);
  const after = `${WEB.replace("web", "db")}\nran db monitor n1 7\nran db monitor n2 7
<rsc_location id="nowhere" rsc="db" node="n1" score="-INFINITY"/>
<rsc_location id="nowhere-else" rsc="db" node="n2" score="-INFINITY"/>
<rsc_order id="db-first" first="db" then="web"/>`;

  assert.deepEqual(blocked(BASIC), [undefined]);
  assert.deepEqual(blocked(`${BASIC}\n${after}`), [true]);
});

test("a service that is active on a node before its first unfencing is reported", () => {
  const codes = (...more: string[]) => {
    const lines = ["nodes n1", "primitive disk stonith:fence_scsi provides=unfencing", "primitive web", ...more];
    return schedule(cibFromLines(lines.join("\n")), { nowEpochSeconds: 1000, md5Hex }).problems.map(({ code }) => code);
  };

  assert.deepEqual(codes(), []);
  assert.deepEqual(codes("ran web start n1 0"), ["stopped-until-unfenced"]);
});
