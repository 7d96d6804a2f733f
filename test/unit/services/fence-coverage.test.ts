// Tests the detection of nodes that no device can fence.

import assert from "node:assert/strict";
import { test } from "node:test";
import { parseXml } from "../../../runtime/formats/xml.ts";
import { momentAt } from "../../../runtime/model/cib/moment.ts";
import { runToCompletion } from "../../../runtime/model/steps.ts";
import { unfenceableNodes } from "../../../runtime/services/fence-coverage.ts";

const NAMES = ["n1", "n2", "n3"];

function set(kind: string, id: string, values: Readonly<Record<string, string>>): string {
  const pairs = Object.entries(values).map(
    ([name, value]) => `<nvpair id="${id}-${name}" name="${name}" value="${value}"/>`,
  );
  return `<${kind} id="${id}-${kind}">${pairs.join("")}</${kind}>`;
}

function device(id: string, hosts: string, { type = "systole:dummy", meta = {} } = {}): string {
  const sets = set("instance_attributes", id, { pcmk_host_list: hosts }) + set("meta_attributes", id, meta);
  return `<primitive id="${id}" class="stonith" type="${type}">${sets}</primitive>`;
}

/** The nodes that cannot be fenced in this configuration. `armed` names the nodes that have armed a watchdog. */
function uncovered(
  resources: string,
  { properties = {}, constraints = "", levels = "", armed = "", names = NAMES } = {},
): string[] {
  const promise = (name: string) =>
    armed.includes(name) ? set("instance_attributes", name, { "systole-watchdog": "15000" }) : "";
  const nodes = names.map((name, at) => `<node id="${at + 1}" uname="${name}">${promise(name)}</node>`);
  const cib = parseXml(`<cib validate-with="pacemaker-3.9"><configuration>
    <crm_config>${set("cluster_property_set", "o", properties)}</crm_config><nodes>${nodes.join("")}</nodes><resources>${resources}</resources>
    <constraints>${constraints}</constraints><fencing-topology>${levels}</fencing-topology></configuration></cib>`);
  return [...runToCompletion(unfenceableNodes(cib, momentAt(0), names)).keys()];
}

test("a node that no running device lists cannot be fenced", () => {
  assert.deepEqual(uncovered(device("a", "n1 n2")), ["n3"]);
  assert.deepEqual(uncovered(device("a", "n1 n2") + device("b", "n3")), []);
  assert.deepEqual(uncovered(device("a", "n1 n2") + device("b", "n3", { meta: { "target-role": "Stopped" } })), ["n3"]);
  assert.deepEqual(uncovered(""), NAMES);
});

test("a device that only its target may use, or that cannot prove a fence, does not count", () => {
  const constraints = ["n1", "n2"]
    .map((node) => `<rsc_location id="${node}" rsc="a" node="${node}" score="-INFINITY"/>`)
    .join("");
  assert.deepEqual(uncovered(device("a", "n1 n2 n3"), { constraints }), ["n3"]);
  assert.deepEqual(uncovered(device("a", "n1 n2") + device("b", "n3", { type: "fence_sbd" })), ["n3"]);
});

test("where a node has fencing levels, one of them must be complete", () => {
  const resources = device("a", "n1 n2 n3") + device("b", "n3", { meta: { "target-role": "Stopped" } });
  const first = '<fencing-level id="l1" target="n3" index="1" devices="a,b"/>';
  assert.deepEqual(uncovered(resources, { levels: first }), ["n3"]);
  assert.deepEqual(
    uncovered(resources, { levels: `${first}<fencing-level id="l2" target="n3" index="2" devices="a"/>` }),
    [],
  );
});

test("watchdogs cover the nodes that have armed one, and only with a policy that stops services", () => {
  const properties = { "stonith-watchdog-timeout": "15s" };
  assert.deepEqual(uncovered("", { properties, armed: "n1 n3" }), ["n2"]);
  assert.deepEqual(
    uncovered("", { properties: { ...properties, "no-quorum-policy": "ignore" }, armed: "n1 n2 n3" }),
    NAMES,
  );
});

test("without fencing, and in a cluster of one node, there is nothing to report", () => {
  assert.deepEqual(uncovered("", { properties: { "stonith-enabled": "false" } }), []);
  assert.deepEqual(uncovered("", { names: ["n1"] }), []);
});
