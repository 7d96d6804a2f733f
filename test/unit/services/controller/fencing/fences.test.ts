// Tests how the controller handles lost nodes: node states, fences, fence failures, and manual confirmation. The plans
// and the outcomes of fences are scripted (../harness.ts).

import assert from "node:assert/strict";
import { test } from "node:test";
import { parseXml } from "../../../../../runtime/formats/xml.ts";
import { applyEdits } from "../../../../../runtime/kernel/cib/edits.ts";
import { fence, resource, started } from "../harness.ts";

test("node states follow the view: online, unclean with a fence, then down", () => {
  const harness = started();
  assert.match(harness.xml, /id="2"[^>]*uname="n2"[^>]*in_ccm="true"|uname="n2"/);
  harness.plans.push([fence(1, 2), resource(2, "start", "a", 3, { after: [1] })]);
  harness.view([1, 3], { departures: [{ id: 2, incarnation: 1, cause: "silent" }] });
  assert.match(harness.xml, /<node_state id="2"[^>]*in_ccm="false"[^>]*/);
  assert.match(harness.xml, /<node_state id="2"[^>]*expected="member"/);
  assert.deepEqual(harness.fences, ["n2"]);
  assert.deepEqual(harness.operations, []);
  harness.fenced("n2");
  assert.deepEqual(harness.operations, ["n3 start a"], "the start follows the fence in the same step");
  assert.match(harness.xml, /<node_state id="2"[^>]*expected="down"/);
  assert(harness.effects.some((effect) => effect.type === "fenced" && effect.node === 2 && effect.incarnation === 1));
});

test("a node whose name the CIB takes for another node's is not fenced on request", () => {
  const harness = started();
  harness.holdCommits = true;
  harness.nodes.push({ id: 4, name: "N2" });
  harness.give({ type: "tick" });
  for (const node of ["N2", "n2"])
    harness.give({ type: "request", from: 1, request: { id: node, request: "fence", node, action: "off", who: "op" } });
  assert.deepEqual(harness.fences, ["n2"]);
});

test("a node that left cleanly is down without a fence", () => {
  const harness = started();
  harness.view([1, 3], { departures: [{ id: 2, incarnation: 1, cause: "left" }] });
  assert.match(harness.xml, /<node_state id="2"[^>]*expected="down"/);
});

test("a failed fence is retried after a backoff, and dependent actions wait", () => {
  const harness = started();
  const plan = [fence(1, 2), resource(2, "start", "a", 3, { after: [1] })];
  harness.plans.push(plan, plan, plan);
  harness.view([1, 3], { departures: [{ id: 2, incarnation: 1, cause: "silent" }] });
  harness.fenced("n2", false);
  assert.equal(harness.fences.length, 1);
  const deadlineMs = harness.controller.deadlineMs();
  assert.equal(deadlineMs, harness.nowMs + 1000);
  harness.nowMs += 1000;
  harness.give({ type: "tick" });
  assert.equal(harness.fences.length, 2);
  assert.deepEqual(harness.operations, []);
  harness.fenced("n2");
  assert.deepEqual(harness.operations, ["n3 start a"]);
});

test("results that arrive together request one fence, and its failure causes only the first backoff", () => {
  const harness = started([resource(1, "stop", "a", 2), resource(2, "stop", "c", 2)]);
  const plan = [fence(1, 2)];
  harness.plans.push(plan, plan, plan, plan, plan);
  harness.result(0, 1);
  harness.result(1, 1);
  harness.configurationChanges();
  assert.deepEqual(harness.fences, ["n2"]);
  harness.fenced("n2", false);
  harness.fenced("n2", false);
  assert.equal(harness.fences.length, 1);
  assert.equal(
    harness.controller.deadlineMs(),
    harness.nowMs + 1000,
    "a failure during the pause does not lengthen it",
  );
});

test("other fence devices or another view end the backoff after a failed fence; other changes do not", () => {
  const harness = started();
  const plan = [fence(1, 2)];
  harness.plans.push(plan, plan, plan, plan, plan, plan);
  harness.view([1, 3], { departures: [{ id: 2, incarnation: 1, cause: "silent" }] });
  harness.fenced("n2", false);
  harness.configurationChanges();
  assert.equal(harness.fences.length, 1);
  const device = parseXml('<primitive id="power" class="stonith" type="systole:dummy"/>');
  const parent = [{ name: "configuration" }, { name: "resources" }];
  const edited = applyEdits(harness.cib, [{ edit: "put", parent, element: device }]);
  assert(edited.ok);
  harness.cib = edited.cib;
  harness.give({ type: "cib", cib: harness.cib });
  harness.give({ type: "tick" });
  assert.equal(harness.fences.length, 2);
  harness.fenced("n2", false);
  harness.view([1], { departures: [{ id: 2, incarnation: 1, cause: "silent" }] });
  assert.equal(harness.fences.length, 3);
});

test("an operator's confirmation counts as a fence, but not for a member", () => {
  const harness = started();
  harness.give({ type: "request", from: 1, request: { id: "r1", request: "fence-confirm", node: "n2", who: "op" } });
  harness.view([1, 3], { departures: [{ id: 2, incarnation: 1, cause: "silent" }] });
  harness.give({ type: "request", from: 1, request: { id: "r2", request: "fence-confirm", node: "n2", who: "op" } });
  const answers = harness.effects.flatMap((effect) =>
    effect.type === "request-answer" ? [effect.outcome.outcome] : [],
  );
  assert.deepEqual(answers, ["refused", "done"]);
  assert.match(harness.xml, /<node_state id="2"[^>]*expected="down"/);
});

test("an operator's confirmation preempts the retry of a failed fence", () => {
  const harness = started();
  const plan = [fence(1, 2), resource(2, "start", "a", 3, { after: [1] })];
  harness.plans.push(plan, plan, [resource(1, "start", "a", 3)]);
  harness.view([1, 3], { departures: [{ id: 2, incarnation: 1, cause: "silent" }] });
  harness.fenced("n2", false);
  harness.give({ type: "request", from: 1, request: { id: "r", request: "fence-confirm", node: "n2", who: "op" } });
  assert.equal(harness.fences.length, 1);
  assert.deepEqual(harness.operations, ["n3 start a"]);
});

test("a node that only the CIB lists is fenced once", () => {
  const harness = started();
  const put = { name: "node", attributes: { id: "7", uname: "n7" }, children: [] };
  const edited = applyEdits(harness.cib, [
    { edit: "put", parent: [{ name: "configuration" }, { name: "nodes" }], element: put },
  ]);
  assert(edited.ok);
  harness.cib = edited.cib;
  harness.give({ type: "cib", cib: harness.cib });
  harness.plans.push([fence(1, 7)]);
  harness.view([1, 2, 3]);
  assert.deepEqual(harness.fences, ["n7"]);
  harness.fenced("n7");
  assert.match(harness.xml, /<node_state id="7"[^>]*expected="down"/);
});

test("a CIB with a different id for a node adopts the id of the configuration file, and keeps the node's data", () => {
  const harness = started();
  const xml = `<cib><configuration><crm_config/><nodes><node id="1" uname="n1"/><node id="2" uname="n2"/><node id="9" uname="n3"><instance_attributes id="i"/></node></nodes><resources/><constraints/></configuration><status/></cib>`;
  harness.cib = parseXml(xml);
  harness.give({ type: "cib", cib: harness.cib });
  assert.match(harness.xml, /<node id="3" uname="n3"><instance_attributes id="i"\/><\/node><\/nodes>/);
  assert.doesNotMatch(harness.xml, /<node id="9"/);
});
