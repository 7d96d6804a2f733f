// Tests remote and guest nodes whose key the members lack.
//
// `RemoteCluster` (remote-cluster.ts) has the members n1 to n3, and the remote node r1, whose node id is 4. The owner
// of r1 is the member that holds its connection.

import assert from "node:assert/strict";
import { test } from "node:test";
import { nodeProblems } from "../../../../runtime/advice/checks/nodes.ts";
import { parseXml } from "../../../../runtime/formats/xml.ts";
import type { CibEdit } from "../../../../runtime/kernel/messages.ts";
import { CONSTRAINTS, RESOURCES } from "../../../../runtime/model/cib/sections.ts";
import { stopEdits } from "../../../../runtime/model/edits/resource.ts";
import { remoteKeyName, SECRET_REQUEST, secretRecordEdit } from "../../../../runtime/model/records/cluster-secrets.ts";
import { orThrow } from "../../../../runtime/os/errors.ts";
import { statusWithProblems } from "../../advice/examined.ts";
import { pairs } from "../../model/status/remote-cibs.ts";
import { CONNECTION, configuration, prefer, RemoteCluster, SETTLE_MS } from "./remote-cluster.ts";

const LONG_MS = 70_000;
const MEMBERS = [1, 2, 3];

const dummy = (id: string, inner = "") =>
  `<primitive id="${id}" class="ocf" provider="systole" type="dummy">${inner}</primitive>`;
const GUEST = { connection: dummy("vm", pairs("meta_attributes", "vm-m", { "remote-node": "r1" })) };
const RECONNECT = pairs("instance_attributes", "r1-p", { reconnect_interval: "20s" });

const cibOf = (cluster: RemoteCluster) => cluster.node(3).machine.cib;
const stateOf = (cluster: RemoteCluster) =>
  statusWithProblems(cibOf(cluster)).nodes.find(({ name }) => name === "r1")?.state;
const fences = (cluster: RemoteCluster) => cluster.count({ action: "power-off", node: "r1" });

function change(cluster: RemoteCluster, edits: readonly CibEdit[], id = "change"): void {
  cluster.input(3, { type: "change", request: { id, who: "test", why: "test", edits } });
  cluster.run(SETTLE_MS);
}

function running(parts: Parameters<typeof configuration>[0]): RemoteCluster {
  const cluster = new RemoteCluster(configuration(parts)).form();
  const key = secretRecordEdit(cibOf(cluster), remoteKeyName("r1"), { revision: "0".repeat(32), changedEpochMs: 0 });
  change(cluster, [key], `${SECRET_REQUEST}1`);
  assert.deepEqual(cluster.where("web"), ["r1"]);
  return cluster;
}

function restartWithoutKey(cluster: RemoteCluster): RemoteCluster {
  cluster.lacksKey = true;
  for (const member of MEMBERS) cluster.silence(member);
  cluster.breakLinks();
  cluster.start(...MEMBERS);
  cluster.form().run(LONG_MS);
  return cluster;
}

/** Asserts that r1 is unclean but not fenced, brings the key back, and asserts that r1 recovers undisturbed. */
function assertWaitsForKey(cluster: RemoteCluster, sinceMs: number): void {
  const problems = nodeProblems(statusWithProblems(cibOf(cluster))).filter(({ node }) => node === "r1");
  assert.deepEqual([stateOf(cluster), fences(cluster), cluster.where("web")], ["unclean", 0, ["r1"]]);
  assert.deepEqual(
    problems.map(({ code, command }) => [code, command]),
    [["remote-key-missing", "systole remote invite r1"]],
  );

  cluster.lacksKey = false;
  cluster.run(3 * SETTLE_MS);
  assert.deepEqual([stateOf(cluster), fences(cluster), cluster.where("web")], ["online", 0, ["r1"]]);
  assert.deepEqual(statusWithProblems(cibOf(cluster)).failedOperations, []);
  for (const resource of ["web", "vm"]) assert.equal(cluster.count({ action: "stop", resource }, sinceMs), 0, resource);
}

for (const [name, parts] of Object.entries({
  "a remote node": {},
  "a guest": GUEST,
  "a node with reconnect_interval": { connection: CONNECTION.replace("<operations>", `${RECONNECT}<operations>`) },
  "a node without startup fencing": { properties: '<nvpair id="o2" name="startup-fencing" value="false"/>' },
  "a node that is not probed": {
    constraints: '<rsc_location id="l" rsc="web" node="r1" score="1" resource-discovery="never"/>',
  },
})) {
  test(`${name} stays unclean and undisturbed until the key is back`, () => {
    const cluster = running(parts);
    const sinceMs = cluster.nowMs;
    assertWaitsForKey(restartWithoutKey(cluster), sinceMs);
  });
}

test("so does a node whose owner is lost with the only copy of the key", () => {
  const cluster = running({ constraints: prefer("r1", "n2") });
  const sinceMs = cluster.nowMs;
  cluster.lacksKey = true;
  cluster.kill(2);
  cluster.view([1, 3]);
  cluster.run(LONG_MS);
  assertWaitsForKey(cluster, sinceMs);
});

test("a service that is not probed there waits even if it prefers a member", () => {
  const cluster = running({
    constraints: '<rsc_location id="l" rsc="web" node="r1" score="1" resource-discovery="never"/>',
  });
  const meta = parseXml(pairs("meta_attributes", "m", { "resource-stickiness": "1000" }));
  change(cluster, [
    { edit: "put", parent: [...RESOURCES, { name: "primitive", id: "web" }], element: meta },
    { edit: "set", path: [...CONSTRAINTS, { name: "rsc_location", id: "web-r1" }], attributes: { node: "n1" } },
  ]);
  assert.deepEqual(restartWithoutKey(cluster).where("web"), ["r1"]);
});

test("a service that cannot run there starts meanwhile", () => {
  const constraints = '<rsc_location id="l" rsc="db" node="r1" score="-INFINITY" resource-discovery="never"/>';
  const cluster = running({ connection: CONNECTION + dummy("db"), constraints: constraints + prefer("db", "n2") });
  restartWithoutKey(cluster).kill(2);
  cluster.view([1, 3]);
  cluster.run(2 * SETTLE_MS);
  assert.match(cluster.where("db").join(), /^n[13]$/);
});

test("the operator's fence ends the wait", () => {
  const cluster = restartWithoutKey(running({}));
  cluster.input(3, { type: "request", request: { id: "1", request: "fence", node: "r1", action: "off", who: "test" } });
  cluster.run(2 * SETTLE_MS);
  assert.match(cluster.where("web").join(), /^n\d$/);
});

test("so does the stop of a guest's machine", () => {
  const cluster = restartWithoutKey(running(GUEST));
  cluster.kill(4);
  change(cluster, orThrow(stopEdits(cibOf(cluster), "vm")).edits);
  assert.deepEqual(cluster.where("vm"), []);
  assert.match(cluster.where("web").join(), /^n\d$/);
});
