// An agent's view of the cluster, read from a CIB.

import assert from "node:assert/strict";
import { test } from "node:test";
import { parseXml } from "../../../../runtime/formats/xml.ts";
import { clusterNodes, nodeAttribute, runningInstances } from "../../../../runtime/model/status/instances.ts";

/** An entry of a history, with its call id and exit code. A status of -1 means pending. */
const op = (id: string, operation: string, call: number, rc: number, status = 0): string =>
  `<lrm_rsc_op id="${id}_${operation}" operation="${operation}" call-id="${call}" rc-code="${rc}" op-status="${status}" interval="0"/>`;

const node = (id: number, resources: string, attributes = "", { crmd = "online", join = "member" } = {}): string => `
  <node_state id="${id}" uname="n${id}" in_ccm="true" crmd="${crmd}" join="${join}" expected="${join}">
    <transient_attributes id="${id}"><instance_attributes id="s-${id}">${attributes}</instance_attributes></transient_attributes>
    <lrm id="${id}"><lrm_resources>${resources}</lrm_resources></lrm>
  </node_state>`;

const resource = (id: string, ...operations: string[]): string =>
  `<lrm_resource id="${id}" class="ocf" provider="systole" type="db">${operations.join("")}</lrm_resource>`;

const cib = parseXml(`<cib><configuration><crm_config/><nodes>
  <node id="2" uname="n2"/><node id="1" uname="n1"><instance_attributes id="p"><nvpair id="p1" name="site" value="north"/><nvpair id="p2" name="lag" value="9"/></instance_attributes></node>
  <node id="3" uname="n3"/><node id="4" uname="n4"/><node id="5" uname="far" type="remote"/></nodes><resources/><constraints/></configuration>
  <status>
  ${node(1, resource("db", op("db", "start", 1, 0), op("db", "promote", 2, 0)) + resource("dba", op("dba", "start", 3, 0)), '<nvpair id="l" name="lag" value="0"/>')}
  ${node(2, resource("db", op("db", "start", 1, 0)))}
  ${node(3, resource("db", op("db", "start", -1, 193, -1)) + resource("web:1", op("web", "start", 2, 0)))}
  ${node(4, resource("db", op("db", "start", 1, 0), op("db", "stop", 2, 0)), "", { crmd: "offline", join: "down" })}
  </status></cib>`);

test("nodes, sorted by name, with whether they participate", () => {
  assert.deepEqual(
    clusterNodes(cib).map(({ name, online }) => `${name} ${online}`),
    ["far false", "n1 true", "n2 true", "n3 true", "n4 false"],
  );
});

test("a node that has stopped with --keep-services is in maintenance", () => {
  const kept = node(1, "", '<nvpair id="m" name="maintenance" value="true"/>', { crmd: "offline", join: "down" });
  const nodes = clusterNodes(parseXml(`<cib><configuration/><status>${kept}${node(2, "")}</status></cib>`));
  assert.deepEqual(
    nodes.map(({ maintenance }) => maintenance),
    [true, undefined],
  );
});

test("a transient attribute overrides the permanent one", () => {
  assert.equal(nodeAttribute(cib, "n1", "lag"), "0");
  assert.equal(nodeAttribute(cib, "n1", "site"), "north");
  assert.equal(nodeAttribute(cib, "n2", "site"), undefined);
  assert.equal(nodeAttribute(cib, "nobody", "site"), undefined);
});

test("running instances of the same resource, with their role, but not one that is starting", () => {
  const found = [
    { instance: "db", node: "n1", role: "promoted" },
    { instance: "db", node: "n2", role: "running" },
  ];
  assert.deepEqual(runningInstances(cib, "db"), found);
  assert.deepEqual(runningInstances(cib, "db:7"), found);
  assert.deepEqual(runningInstances(cib, "web:0"), [{ instance: "web:1", node: "n3", role: "running" }]);
  assert.deepEqual(runningInstances(cib, "other"), []);
});
