// Why a loss is not survived: by design, because of planned work, or because of a defect, which alone is a fault.
//
// `settledCluster` (fixtures.ts) starts a simulated cluster, of three nodes by default. `observedSnapshot` is its state
// with successful device readings and preflight checks, unless a test gives other results.

import assert from "node:assert/strict";
import { test } from "node:test";
import { assess } from "../../../../runtime/advice/forecast/assess.ts";
import { predict, type Snapshot } from "../../../../runtime/advice/forecast/predict.ts";
import { runToCompletion } from "../../../../runtime/model/steps.ts";
import type { Cluster } from "../../services/cluster.ts";
import {
  clone,
  device,
  location,
  lose,
  observedSnapshot,
  pairs,
  type Setup,
  service,
  setAttribute,
  setPair,
  settledCluster,
} from "./fixtures.ts";

const OPTIONS = { timeout: 120_000 };
const WEB = { count: 2, resources: service("web"), constraints: location("web", "n1", 100) };
const DATABASE = { count: 2, resources: clone("db", { promotable: true }) };
const PROPERTIES = [{ name: "crm_config" }, { name: "cluster_property_set", id: "options" }];

const ban = (id: string, node = "n2"): string => location(id, node, "-INFINITY");
const rule = (attributes: string, ...expressions: readonly string[]): string =>
  `<rsc_location id="by-rule" rsc="web"><rule id="rule" boolean-op="or" ${attributes}>${expressions.map((text, at) => `<expression id="rule-${at}" ${text}/>`).join("")}</rule></rsc_location>`;
const NO_UPLINK = 'attribute="uplink" operation="not_defined"';
const NEEDS_UPLINK = rule('score="-INFINITY"', NO_UPLINK);
const nodeWith = (id: number, content: string): string => `<node id="${id}" uname="n${id}">${content}</node>`;
const cpu = (id: string, count: number): string => pairs("utilization", `${id}-use`, { cpu: count });
/** Returns a step of a setup that sets these transient attributes. */
const set =
  (...values: readonly (readonly [node: number, name: string, value: string])[]) =>
  (cluster: Cluster): void => {
    for (const value of values) setAttribute(cluster, ...value);
  };

function stop(cluster: Cluster, id: number): void {
  cluster.kill(id);
  cluster.view(
    cluster.nodes.filter(({ up }) => up).map((node) => node.id),
    "left",
  );
}

/**
 * Describes the loss of n1: its verdict and cause, the pinned services (which may run on no other node), and the
 * faults.
 */
function outcome(snapshot: Snapshot): string {
  const { losses, pinned = [] } = runToCompletion(predict(snapshot));
  const { verdict, cause, isSurvived } = losses[0] ?? assert.fail();
  assert.equal(isSurvived, verdict !== "fails");

  const faults = runToCompletion(assess(snapshot)).faults.filter(({ node }) => node === "n1");
  return [verdict, cause ?? [], pinned.map((id) => `pinned:${id}`), faults.map(({ code }) => code)].flat().join(" ");
}

const FAILED_START: Setup = {
  ...WEB,
  constraints: location("web", "n2", 100),
  before(cluster) {
    cluster.onAgentCall = (node, { verb, resource }) =>
      verb === "start" && resource.id === "web" && node === "n2"
        ? { outcome: "error", code: "generic", reason: "no disk" }
        : undefined;
  },
};

const CASES: Readonly<Record<string, readonly [Setup, string]>> = {
  "a ban pins a service, and what depends on it": [
    {
      count: 2,
      resources: service("disk") + service("web") + service("mail"),
      constraints: `${ban("disk")}${location("web", "n2", 100)}<rsc_order id="order" first="disk" then="web"/>`,
    },
    "survives pinned:disk pinned:web",
  ],
  "a permanent attribute pins a service": [
    { ...WEB, constraints: NEEDS_UPLINK, nodes: nodeWith(1, pairs("instance_attributes", "n1-is", { uplink: 1 })) },
    "survives pinned:web",
  ],
  "a rule pins a service whatever an agent measures": [
    {
      ...WEB,
      constraints: rule('score="-INFINITY"', NO_UPLINK, 'attribute="#uname" operation="ne" value="n1"'),
      after: set([1, "uplink", "1"]),
    },
    "survives pinned:web",
  ],
  "a pinned service stays so while the other node is in standby": [
    { ...WEB, constraints: ban("web"), after: set([2, "standby", "true"]) },
    "survives pinned:web",
  ],
  "a pinned service does not hide the defect of another": [
    {
      ...WEB,
      resources: service("disk") + service("web"),
      constraints: ban("disk") + NEEDS_UPLINK,
      after: set([1, "uplink", "1"]),
    },
    "fails defect pinned:disk failover-fails",
  ],
  "a clone of one instance moves": [
    { count: 2, resources: clone("web", { "clone-max": 1 }), constraints: location("web-clone", "n1", 100) },
    "survives",
  ],
  "a primary has no replica by design": [
    {
      count: 2,
      resources: clone("db", { promotable: true }),
      constraints: ban("db-clone"),
      after: set([1, "master-db", "9"]),
    },
    "survives pinned:db",
  ],
  "a cluster has one node": [{ ...WEB, count: 1 }, "fails configuration"],
  "no device lists the node": [{ ...WEB, devices: device("power", { pcmk_host_list: "n2" }) }, "fails configuration"],

  "an agent's attribute bans the other node": [
    { ...WEB, constraints: NEEDS_UPLINK, after: set([1, "uplink", "1"]) },
    "fails defect failover-fails",
  ],
  "an agent's attribute is the score": [
    {
      ...WEB,
      constraints: WEB.constraints + rule('score-attribute="uplink"', 'attribute="uplink" operation="defined"'),
      after: set([2, "uplink", "-INFINITY"]),
    },
    "fails defect failover-fails",
  ],
  "an agent's attribute admits only this node": [
    {
      ...WEB,
      properties: { "symmetric-cluster": false },
      constraints:
        rule('score="1"', 'attribute="uplink" operation="defined"') +
        location("power", "n1", 0) +
        location("power", "n2", 0),
      after: set([1, "uplink", "1"]),
    },
    "fails defect failover-fails",
  ],
  "the other node is unhealthy": [
    { ...WEB, properties: { "node-health-strategy": "migrate-on-red" }, after: set([2, "#health-disk", "red"]) },
    "fails defect failover-fails",
  ],
  "a failed start bans the other node": [
    { ...FAILED_START, properties: { "start-failure-is-fatal": true } },
    "fails defect failover-fails",
  ],
  "a start has just failed on the other node, and a failover would try it again": [FAILED_START, "unknown"],
  "the replica has no promotion score": [
    { ...DATABASE, after: set([1, "master-db", "9"]) },
    "fails defect failover-fails",
  ],
  "a standby does not excuse the defect of a third node": [
    { ...WEB, count: 3, constraints: NEEDS_UPLINK, after: set([1, "uplink", "1"], [3, "standby", "true"]) },
    "fails defect failover-fails",
  ],
  "a node was stopped, and quorum would be lost": [
    { ...WEB, count: 3, after: (cluster) => stop(cluster, 3) },
    "fails defect failover-fails",
  ],
  "the only other node of a service was lost": [
    {
      ...WEB,
      count: 5,
      constraints: WEB.constraints + ["n3", "n4", "n5"].map((node) => ban("web", node)).join(""),
      after: (cluster) => lose(cluster, 2),
    },
    "fails defect failover-fails",
  ],

  "a move has left a ban": [
    { ...WEB, constraints: '<rsc_location id="cli-ban-web-on-n2" rsc="web" node="n2" score="-INFINITY"/>' },
    "fails planned",
  ],
  "a node was stopped in standby, and quorum would be lost": [
    {
      ...WEB,
      count: 3,
      nodes: nodeWith(3, pairs("instance_attributes", "n3-is", { standby: "on" })),
      after: (cluster) => stop(cluster, 3),
    },
    "fails planned",
  ],
  "a node was stopped in standby": [
    {
      ...WEB,
      nodes: nodeWith(2, pairs("instance_attributes", "n2-is", { standby: "on" })),
      after: (cluster) => stop(cluster, 2),
    },
    "fails planned",
  ],
  "the other node is in standby, where no agent measures": [
    { ...WEB, constraints: NEEDS_UPLINK, after: set([1, "uplink", "1"], [2, "standby", "true"]) },
    "fails planned",
  ],
  "the node of the replica is in standby": [
    { ...DATABASE, after: set([1, "master-db", "9"], [2, "standby", "true"]) },
    "fails planned",
  ],
  "the spare capacity is in standby": [
    {
      resources: service("web", {}, cpu("web", 3)),
      constraints: WEB.constraints,
      nodes: [4, 2, 4].map((count, at) => nodeWith(at + 1, cpu(`n${at + 1}`, count))).join(""),
      properties: { "placement-strategy": "utilization" },
      after: set([3, "standby", "true"]),
    },
    "fails planned",
  ],
  "the other node is in maintenance": [{ ...WEB, after: set([2, "maintenance", "true"]) }, "fails planned"],
  "the cluster is in maintenance": [
    { ...WEB, after: (cluster) => setPair(cluster, PROPERTIES, "maintenance-mode", "true") },
    "fails planned",
  ],

  "a database has no primary": [DATABASE, "fails outage"],
  "a database has no primary, as its target-role says": [
    { count: 2, resources: clone("db", { promotable: true, "target-role": "Unpromoted" }) },
    "survives",
  ],
  "a database has no primary, because another site has the ticket": [
    { ...DATABASE, constraints: '<rsc_ticket id="site" rsc="db-clone" rsc-role="Promoted" ticket="site"/>' },
    "survives",
  ],
};

for (const [title, [setup, expected]] of Object.entries(CASES))
  test(title, OPTIONS, () => assert.equal(outcome(observedSnapshot(settledCluster(setup))), expected));

test("two nodes without a quorum rule fail by their configuration", OPTIONS, () => {
  const quorum = { neededVotes: 2, twoNode: false, waitForAll: false, autoTieBreaker: false };
  assert.equal(outcome(observedSnapshot(settledCluster(WEB), {}, { quorum })), "fails configuration");
});

test("without a primary, the assessment that all views show has no loss that is survived", OPTIONS, () => {
  const { verdict, losses } = runToCompletion(assess(observedSnapshot(settledCluster({ ...DATABASE, count: 3 }))));
  assert.deepEqual([verdict, ...losses.map((loss) => loss.verdict)], ["fails", "fails", "fails", "fails"]);
});

test("a pinned service is named once, and its effect stays an outage", OPTIONS, () => {
  const snapshot = observedSnapshot(settledCluster({ ...WEB, constraints: ban("web") }));
  const { text, losses } = runToCompletion(assess(snapshot));
  assert.equal([text, ...losses.map((loss) => loss.text)].join(" ").match(/\bweb\b/g)?.length, 1);

  const [effect] = runToCompletion(predict(snapshot)).losses[0]?.effects ?? [];
  assert.deepEqual([effect?.kind, effect?.isByDesign], ["down", true]);
});
