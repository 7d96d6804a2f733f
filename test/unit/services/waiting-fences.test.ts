// Tests that the fences for failed stops go one at a time, and never cost the quorum.
//
// `settledCluster` (../advice/forecast/fixtures.ts) starts a simulated cluster, of three nodes by default. `doubles`
// lists each start of web while it ran on another node.

import assert from "node:assert/strict";
import { test } from "node:test";
import { problemsOf } from "../../../runtime/advice/checks/status.ts";
import { statusOfReport } from "../../../runtime/advice/status/status-of-report.ts";
import { releasedFenceDangers } from "../../../runtime/client/nodes/restarted.ts";
import {
  clone,
  location,
  type Setup,
  service,
  setPair,
  settledCluster,
  snapshotOf,
} from "../advice/forecast/fixtures.ts";
import type { Cluster } from "./cluster.ts";
import { ALL, deletion, StorageCluster } from "./storage-cluster.ts";

const SETTLE_MS = 60_000;
const RESOURCES = [{ name: "resources" }];

const fenced = ({ actions }: Cluster) => actions.filter(({ action }) => action === "power-off").map(({ node }) => node);
const metaOf = (kind: string, id: string) => [
  ...RESOURCES,
  { name: kind, id },
  { name: "meta_attributes", id: `${id}-meta` },
];

/** Lets time pass, and forms a new view whenever a node has been fenced. */
function settle(cluster: Cluster): void {
  for (let round = 0; round < 4; round += 1) {
    cluster.run(SETTLE_MS);
    const members = cluster.nodes.filter(({ up }) => up).map(({ id }) => id);
    if (members.length !== cluster.node(members[0] ?? 1).view?.members.length) cluster.view(members);
  }
}

function failStops(cluster: Cluster, resource: string): void {
  cluster.onAgentCall = (_, call) =>
    call.verb === "stop" && call.resource.id === resource
      ? { outcome: "error", code: "generic", reason: "stuck" }
      : undefined;
}

/** Two of three nodes run, and the stop of web has failed on n2. A fence of n2 would cost the quorum. */
function depleted(operations = "", setup: Partial<Setup> = {}): Cluster {
  const resources = service("web", { priority: "0" }, operations) + service("other");
  const constraints = location("web", "n2", 100) + location("other", "n2", 100);
  const cluster = settledCluster({ resources, constraints, ...setup });
  cluster.input(3, { type: "shutdown" });
  cluster.run(SETTLE_MS, () => !cluster.node(3).up);
  cluster.view([1, 2], "left");
  cluster.run(SETTLE_MS);

  failStops(cluster, "web");
  setPair(cluster, metaOf("primitive", "web"), "target-role", "Stopped");
  settle(cluster);
  return cluster;
}

for (const [count, victims] of [
  [2, 1],
  [3, 1],
  [5, 2],
] as const) {
  test(`a stop that fails on all of ${count} nodes gets ${victims} fenced, one at a time`, () => {
    const cluster = settledCluster({ count, resources: clone("cache", { priority: "0" }) + service("web") });
    // Planning is slow, so that one plan sees all failures.
    cluster.planMs = 50;
    failStops(cluster, "cache");
    setPair(cluster, metaOf("clone", "cache-clone"), "target-role", "Stopped");
    settle(cluster);

    const [first = "", second, ...others] = new Set(fenced(cluster));
    const offMs = cluster.whenDone({ action: "power-off", node: first }) ?? assert.fail("nobody was fenced");
    assert.deepEqual([second === undefined ? 1 : 2, others], [victims, []]);
    if (second !== undefined) assert.ok((cluster.whenEvent({ code: "fence-begins", node: second }) ?? 0) > offMs);
    assert.deepEqual([cluster.where("web").length, cluster.doubles], [1, []]);
  });
}

test("while the fence waits, only that resource is blocked, and the status says why", () => {
  const cluster = depleted();
  const status = statusOfReport(snapshotOf(cluster).report);
  assert.deepEqual([fenced(cluster), cluster.where("other")], [[], ["n2"]]);
  assert.equal(status.nodes.find(({ name }) => name === "n2")?.state, "online");
  assert.deepEqual(
    problemsOf(status)
      .filter(({ code }) => code === "fence-waits")
      .map(({ node, level }) => [node, level]),
    [["n2", 2]],
  );

  assert.deepEqual(
    ["n1", "n2"].map((node) => releasedFenceDangers(status, node).length),
    [0, 1],
  );

  cluster.start(3);
  cluster.view([1, 2, 3]);
  settle(cluster);
  assert.deepEqual([fenced(cluster), cluster.where("other").length], [["n2"], 1]);
});

test("a node that returns without a reboot after storage fencing does not end the wait", () => {
  const cluster = new StorageCluster();
  cluster.cutOff();
  cluster.node(2).services.clear();
  const [holder = ""] = cluster.where("web");
  failStops(cluster, "web");
  cluster.change(deletion("constraints", "rsc_location", "l"), deletion("resources", "group", "stack"));
  assert.match(cluster.xml(1), /systole-fence-waits="quorum"/);

  cluster.start(2);
  cluster.settle(ALL);
  cluster.settle([1, 3]);
  assert.ok(cluster.letIn.has(holder));

  cluster.boot(2);
  cluster.settle(ALL);
  assert.ok(!cluster.letIn.has(holder));
});

test("an explicit on-fail=fence does not wait", () => {
  const operations = '<operations><op id="web-stop" name="stop" interval="0" on-fail="fence"/></operations>';
  assert.deepEqual(fenced(depleted(operations)), ["n2"]);
});

test("a lost quorum ends the wait", () => {
  const cluster = depleted();
  const sinceMs = cluster.nowMs;
  cluster.kill(1);
  cluster.view([2]);
  cluster.run(SETTLE_MS);
  assert.ok(cluster.whenEvent({ code: "fence-begins", node: "n2" }, sinceMs));
});

test("a lost ticket ends the wait", () => {
  const ticket = '<rsc_ticket id="needs" rsc="web" ticket="site" loss-policy="stop"/>';
  const grant = (cluster: Cluster, granted: string) => {
    const path = [{ name: "status" }, { name: "tickets" }, { name: "ticket_state", id: "site" }];
    const edits = [{ edit: "set" as const, path, attributes: { granted } }];
    cluster.input(1, { type: "change", request: { id: `grant-${granted}`, who: "test", why: "", edits } });
  };
  const cluster = depleted("", { constraints: ticket + location("web", "n2", 100), after: (it) => grant(it, "true") });
  assert.deepEqual([fenced(cluster), cluster.where("web")], [[], ["n2"]]);

  grant(cluster, "false");
  settle(cluster);
  assert.deepEqual(fenced(cluster), ["n2"]);
});
