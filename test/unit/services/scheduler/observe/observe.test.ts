// Tests how histories become facts: their order, failures, clone rows and interrupted migrations.
//
// Clusters are written in the notation of test/golden/scheduler/cib-text.ts: "ran web start n1 0" is a history entry
// with its exit code (7: not running). A further number is the interval of a recurring operation, in seconds.

import assert from "node:assert/strict";
import { test } from "node:test";
import { parseXml } from "../../../../../runtime/formats/xml.ts";
import { md5Hex } from "../../../../../runtime/os/md5.ts";
import { define } from "../../../../../runtime/services/scheduler/define/define.ts";
import { failCountsOn } from "../../../../../runtime/services/scheduler/observe/fail-counts.ts";
import { observe } from "../../../../../runtime/services/scheduler/observe/observe.ts";
import { cibFromLines } from "../../../../golden/scheduler/cib-text.ts";

/** The time of every entry that names none. */
const THEN = 1_000_000;
const MOVE = "migrate_source=n1 migrate_target=n2";

function observed(...lines: string[]) {
  return observe(define(cibFromLines(lines.join("\n")), { nowEpochSeconds: THEN + 30, md5Hex }));
}

/** The state of the resource "web" on two nodes without fencing. */
function web(definition: string, ...lines: string[]) {
  const { instances } = observed(
    "nodes n1 n2",
    "property stonith-enabled=false",
    `primitive web ${definition}`,
    ...lines,
  );
  const [instance] = instances;
  assert.ok(instance);
  return { ...instance, nodes: instance.active.map(({ node }) => node.name) };
}

/** The attribute that puts an entry into this transition, with the exit code that was expected. */
function inTransition(number: number, expected = 0): string {
  return `transition-key=1:${number}:${expected}:00000000-0000-0000-0000-000000000000`;
}

test("entries count in the order of their calls, not of the document", () => {
  assert.deepEqual(web("", "ran web start n1 0 call-id=5", "ran web stop n1 0 call-id=4").nodes, ["n1"]);
});

test("a stop that reports 'not running' has failed", () => {
  assert.equal(web("", "ran web start n1 0", "ran web stop n1 7").frozen, "failed");
});

test("on-fail=stop outlasts the stop that it calls for", () => {
  const history = ["ran web start n1 0", "ran web monitor n1 1 10", "ran web stop n1 0"];
  const { nodes, facts } = web("op monitor interval=10s on-fail=stop", ...history);
  assert.deepEqual(nodes, []);
  assert.equal(facts[0]?.excludes?.scope, "cluster");
});

test("a failure that has yet to expire sets the time of the next plan", () => {
  const { recheckAtEpochSeconds } = observed(
    "nodes n1",
    "primitive web failure-timeout=60s",
    "ran web start n1 1",
    "score fail-count-web#start_0 n1 1",
    `score last-failure-web#start_0 n1 ${THEN}`,
  );
  assert.equal(recheckAtEpochSeconds, THEN + 61);
});

test("on-fail=block does not hold back the recovery from a lost node", () => {
  const { instances } = observed(
    "nodes n2",
    "node n1 unclean",
    "primitive web op monitor interval=10s on-fail=block",
    "ran web start n1 0",
    "ran web monitor n1 1 10",
  );
  assert.equal(instances[0]?.active.length, 1);
  assert.equal(instances[0]?.frozen, undefined);
});

test("a node that has left cleanly is distrusted if a resource is still active there", () => {
  const { distrusted } = observed("nodes n2", "node n1 offline", "primitive web", "ran web start n1 0");
  assert.deepEqual(
    [...distrusted].map(([{ name }, { kind }]) => [name, kind]),
    [["n1", "still-active"]],
  );
});

test("a failed migration leaves the resource on both nodes, until the target is stopped", () => {
  const failed = ["ran web start n1 0", `ran web migrate_to n1 1 ${MOVE} ${inTransition(2)}`, "ran web monitor n2 7"];
  assert.deepEqual(web("", ...failed).nodes, ["n2", "n1"]);

  const byLateClock = `ran web stop n2 0 ${inTransition(3)} last-rc-change=${THEN - 60}`;
  assert.deepEqual(web("", ...failed, byLateClock).nodes, ["n1"]);
});

test("a migration whose source is not stopped yet is active on the target only", () => {
  const { nodes, migrations } = web("", `ran web migrate_to n1 0 ${MOVE}`, `ran web migrate_from n2 0 ${MOVE}`);
  assert.deepEqual(nodes, ["n2"]);
  assert.equal(migrations[0]?.kind, "source-not-stopped");
});

test("a migration has arrived if a later probe finds the resource on the target", () => {
  const left = `ran web migrate_to n1 0 ${MOVE} ${inTransition(2)}`;
  const { nodes, migrations } = web("", left, `ran web monitor n2 0 ${inTransition(5, 7)} last-rc-change=${THEN + 10}`);
  assert.deepEqual([nodes, migrations[0]?.kind], [["n2"], "source-not-stopped"]);
});

test("the members of a cloned group share a row on each node, and copies beyond clone-max are surplus", () => {
  const primitive = (id: string) => `<primitive id="${id}" class="ocf" provider="pacemaker" type="Dummy"/>`;
  const limit = '<meta_attributes id="m"><nvpair id="max" name="clone-max" value="1"/></meta_attributes>';
  const { services } = observed(
    "nodes n1 n2",
    `<clone id="c">${limit}<group id="g">${primitive("a")}${primitive("b")}</group></clone>`,
    "ran a start n1 0",
    "ran b start n2 0",
  );
  const rows = services[0]?.rows.map(({ surplus, instances }) => [
    surplus,
    ...instances.map(({ active }) => active[0]?.node.name),
  ]);
  assert.deepEqual(rows, [
    [false, "n1", undefined],
    [true, undefined, "n2"],
  ]);
});

test("a migration that fails to arrive is active on both nodes, and is recovered on its source", () => {
  const lines = ["ran web start n1 0", `ran web migrate_to n1 0 ${MOVE}`, `ran web migrate_from n2 1 ${MOVE}`];
  assert.deepEqual(web("", ...lines).nodes, ["n1", "n2"]);
});

test("a monitor that finds a copy promoted counts even if its failure is ignored", () => {
  const monitor = '<operations><op id="o" name="monitor" interval="10s" on-fail="ignore"/></operations>';
  const promotable = '<meta_attributes id="m"><nvpair id="p" name="promotable" value="true"/></meta_attributes>';
  const { instances } = observed(
    "nodes n1",
    `<clone id="c">${promotable}<primitive id="db" class="ocf" provider="a" type="b">${monitor}</primitive></clone>`,
    "ran db start n1 0",
    `ran db monitor n1 8 10 ${inTransition(2)}`,
  );
  assert.equal(instances[0]?.active[0]?.role, "Promoted");
});

test("standby has no effect on the node of a bundle, and is reported", () => {
  const standby = '<instance_attributes id="i"><nvpair id="s" name="standby" value="on"/></instance_attributes>';
  const content = '<primitive id="db" class="ocf" provider="a" type="b"/>';
  const cib = parseXml(`<cib><configuration><resources>
    <bundle id="b"><podman image="i"/><network control-port="3121"/>${content}</bundle>
    </resources></configuration><status>
    <node_state id="b-0" uname="b-0"><transient_attributes id="t">${standby}</transient_attributes></node_state>
    </status></cib>`);
  const { nodes, problems } = observe(define(cib, { nowEpochSeconds: THEN, md5Hex }));
  assert.equal(nodes[0]?.standby, undefined);
  assert.equal(problems.find(({ code }) => code === "standby-ignored")?.element, "b-0");
});

test("a fail count that names no operation is of an obsolete format, and does not count", () => {
  const counts = ["fail-count-web", "fail-count-web#start_0"].map(
    (name) => `<nvpair id="${name}" name="${name}" value="1"/>`,
  );
  const cib = parseXml(`<cib><configuration><nodes><node id="1" uname="n1"/></nodes></configuration><status>
    <node_state id="1"><transient_attributes id="t"><instance_attributes id="i">${counts.join("")}
    </instance_attributes></transient_attributes></node_state></status></cib>`);
  const [node] = observe(define(cib, { nowEpochSeconds: THEN, md5Hex })).nodes;
  assert.equal(node && failCountsOn(node).get("web")?.count, 1);
});

test("a node that has left is not distrusted for a resource that is also active on a node in maintenance", () => {
  const distrusted = (first: string, second: string) =>
    observed(
      "nodes n3",
      `node n1 ${first}`,
      `node n2 ${second}`,
      "primitive web",
      "ran web start n1 0",
      "ran web start n2 0",
    ).distrusted.size;

  assert.equal(distrusted("maintenance", "offline"), 0);
  assert.equal(distrusted("offline", "maintenance"), 0);
  assert.equal(distrusted("online", "offline"), 1);
});
