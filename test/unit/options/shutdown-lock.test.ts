// Tests shutdown-lock and shutdown-lock-limit on a running cluster.

import assert from "node:assert/strict";
import { test } from "node:test";
import { withoutIdleHistory } from "../../../runtime/advice/forecast/lean-cib.ts";
import { parseXml } from "../../../runtime/formats/xml.ts";
import { CONSTRAINTS } from "../../../runtime/model/cib/sections.ts";
import { UNFENCED } from "../../../runtime/model/cib/unfenced-mode.ts";
import { plan } from "../../../runtime/model/edits/plan.ts";
import { readCluster } from "../../../runtime/services/scheduler/read.ts";
import { md5Hex } from "../../../runtime/sim/hashes.ts";
import { statusWithProblems } from "../advice/examined.ts";
import { EPOCH_MS } from "../services/cluster.ts";
import { clone, prefers, service, type Values } from "./configuration.ts";
import { FORMED } from "./machines.ts";
import { Running } from "./running.ts";

const RELEASE = "systole resource cleanup --node";

/**
 * A cluster in which web ran on the node `host`, which has since shut down. db runs on n3, and n1 was the coordinator.
 */
function stopped(host: number, properties: Values = {}): Running {
  const cluster = Running.settled({
    properties: { "shutdown-lock": "true", ...properties },
    resources: service("web") + service("db"),
    constraints: prefers("web", `n${host}`) + prefers("web", "n2", "50") + prefers("db", "n3"),
  });
  assert.deepEqual(cluster.where("web"), [`n${host}`]);
  return cluster.stop(host);
}

const constraint = (xml: string) => plan([{ edit: "put", parent: CONSTRAINTS, element: parseXml(xml) }], "");

const isReported = ({ cib }: Running) => statusWithProblems(cib).problems.some((text) => text.includes(RELEASE));

for (const host of [1, 2]) {
  test(`The service of n${host} waits for it, and starts there on its return`, () => {
    const cluster = stopped(host).pass(60_000);
    assert.deepEqual([cluster.where("web"), cluster.where("db"), isReported(cluster)], [[], ["n3"], true]);

    cluster.form([host]);
    assert.deepEqual([cluster.nodesOf("start", "web"), isReported(cluster)], [[`n${host}`, `n${host}`], false]);

    cluster.lose(host).pass(10_000);
    assert.equal(cluster.where("web").length, 1, "the lock has ended");
  });
}

test("The lock outlasts a later coordinator, and decides over a preference when the node returns", () => {
  const cluster = Running.settled({ properties: { "shutdown-lock": "true" }, constraints: prefers("web", "n2") }, 5);
  cluster.stop(2).lose(1).pass(10_000);
  assert.deepEqual(cluster.where("web"), []);

  cluster.change(() => constraint(prefers("web", "n4", "200"))).form([2]);
  assert.deepEqual(cluster.nodesOf("start", "web").slice(0, 2), ["n2", "n2"]);
});

test("The limit releases it", () => {
  const cluster = stopped(1, { "shutdown-lock-limit": "60s" }).pass(50_000);
  assert.deepEqual(cluster.where("web"), []);
  assert.deepEqual([cluster.pass(10_000).where("web"), isReported(cluster)], [["n2"], false]);
});

test("Only a cleanup that names the node releases it", () => {
  const cluster = stopped(1).cleanUp({}).cleanUp({ resource: "web" }).cleanUp({ resource: "db", node: "n1" });
  assert.deepEqual(cluster.where("web"), []);
  assert.deepEqual(cluster.cleanUp({ resource: "web", node: "n1" }).where("web"), ["n2"]);
});

test("Switching the property off releases it for good", () => {
  const cluster = stopped(1).set("stop-all-resources", "true").set("shutdown-lock", "false");
  cluster.set("shutdown-lock", "true").set("stop-all-resources", "false");
  assert.equal(cluster.where("web").length, 1);
});

test("A service that fails to start on its node again is recovered elsewhere", () => {
  assert.deepEqual(stopped(1).fail("start").form([1]).pass().where("web"), ["n2"]);
});

test("A node that is fenced during its shutdown holds nothing", () => {
  const group = `<group id="both">${service("db")}${service("web")}</group>`;
  const properties = { "shutdown-lock": "true" };
  const cluster = Running.settled({ properties, resources: group, constraints: prefers("both", "n2") });
  cluster.agentMs.set("stop db", 15_000);
  cluster.input(2, { type: "shutdown" });
  cluster.pass().lose(2).pass(10_000);
  assert.deepEqual([cluster.nodesOf("stop", "web"), cluster.where("web").length], [["n2"], 1]);
});

test("The instance of a clone moves", () => {
  const resources = clone("web", { "clone-max": "1" });
  const cluster = Running.settled({
    properties: { "shutdown-lock": "true" },
    resources,
    constraints: prefers("web-clone", "n1"),
  });
  assert.deepEqual([cluster.where("web"), cluster.stop(1).where("web").length], [["n1"], 1]);
});

test("A lock that an earlier release has stored holds nothing", () => {
  assert.deepEqual(stopped(1, FORMED).where("web"), ["n2"]);
});

test("The shortened CIB of what-if keeps the lock", () => {
  const { cib } = stopped(1);
  const lean = withoutIdleHistory(cib, readCluster(cib, { nowEpochSeconds: EPOCH_MS / 1000, md5Hex }));
  assert.ok(statusWithProblems(lean).problems.some((text) => text.includes(RELEASE)));
});

for (const [name, mode] of Object.entries({ "Without fencing": {}, "In the unfenced mode": { [UNFENCED]: "force" } })) {
  const properties = { "shutdown-lock": "true", "stonith-enabled": "false", ...mode };

  test(`${name}, a crashed node holds nothing, and a stopped one keeps its lock`, () => {
    const crashed = Running.settled({ properties, constraints: prefers("web", "n2") });
    crashed.node(2).services.clear();
    assert.equal(crashed.lose(2).pass(10_000).where("web").length, 1);

    const cluster = stopped(1, properties).pass(60_000);
    assert.deepEqual([cluster.where("web"), isReported(cluster)], [[], true]);
  });

  test(`${name}, a node that crashes during its shutdown holds nothing`, () => {
    const resources = `<group id="both">${service("db")}${service("web")}</group>`;
    const cluster = Running.settled({ properties, resources, constraints: prefers("both", "n2") });
    cluster.agentMs.set("stop db", 15_000);
    cluster.input(2, { type: "shutdown" });
    cluster.pass().lose(2).pass(10_000);
    assert.deepEqual([cluster.nodesOf("stop", "web"), cluster.where("web").length], [["n2"], 1]);
    assert.equal(isReported(cluster), false);
  });
}
