// Compares each prediction with what a simulated cluster does when that node really loses power. A redacted CIB must
// give the same prediction.

import assert from "node:assert/strict";
import { test } from "node:test";
import { predict } from "../../../../runtime/advice/forecast/predict.ts";
import type { Effect, NodeLoss } from "../../../../runtime/advice/forecast/types.ts";
import { runToCompletion } from "../../../../runtime/model/steps.ts";
import type { Cluster } from "../../services/cluster.ts";
import {
  clone,
  device,
  location,
  lose,
  lossOf,
  pairs,
  placement,
  redacted,
  SETTLE_MS,
  type Setup,
  service,
  setAttribute,
  setPair,
  settledCluster,
  snapshotOf,
} from "./fixtures.ts";

const WEB = { resources: service("web"), constraints: location("web", "n1", 100) };
const SPREAD = {
  resources: service("a") + service("b") + service("c"),
  constraints: location("a", "n1", 100) + location("b", "n2", 100) + location("c", "n3", 100),
};
const order = (first: string, then: string, more = ""): string =>
  `<rsc_order id="${first}-${then}" first="${first}" then="${then}" ${more}/>`;
const needs = (id: string, cpu: number): string => pairs("utilization", `${id}-use`, { cpu });
const PROPERTIES = [{ name: "crm_config" }, { name: "cluster_property_set", id: "options" }];
const META_OF_WEB = [
  { name: "resources" },
  { name: "primitive", id: "web" },
  { name: "meta_attributes", id: "web-meta" },
];
const withoutN3 = (cluster: Cluster): void => lose(cluster, 3);

/** Its name looks like that of a secret, and so do the names of its promotion scores. */
const DATABASE = {
  resources: clone("keycloak", { promotable: true, notify: true }) + service("ip"),
  constraints: `<rsc_colocation id="ip-with" rsc="ip" with-rsc="keycloak-clone" with-rsc-role="Promoted" score="INFINITY"/>${order("keycloak-clone", "ip", 'first-action="promote" then-action="start"')}`,
};
const scores =
  (...values: readonly string[]) =>
  (cluster: Cluster): void => {
    for (const [at, value] of values.entries()) setAttribute(cluster, at + 1, "master-keycloak", value);
  };

/**
 * The expected results of each case. `n1`: the effects of the loss of n1, with the codes of their reasons. `fatal`: the
 * nodes whose loss is not survived.
 */
const CASES: Readonly<Record<string, Setup & { readonly n1: readonly string[]; readonly fatal: string }>> = {
  "a group moves, and what is ordered after it restarts": {
    resources: `<group id="shop">${service("disk")}${service("web")}</group>${service("cache")}${clone("ping")}`,
    constraints: location("shop", "n1", 100) + location("cache", "n2", 100) + order("shop", "cache"),
    n1: ["disk moved", "web moved", "cache restarted", "ping reduced"],
    fatal: "",
  },
  "a replica is promoted, and the address follows": {
    ...DATABASE,
    after: scores("10", "5", "7"),
    n1: ["keycloak promoted", "ip moved"],
    fatal: "",
  },
  "no replica may be promoted": {
    ...DATABASE,
    after: scores("10", "-INFINITY", "-INFINITY"),
    n1: ["ip down colocation", "keycloak unpromoted promotion-forbidden"],
    fatal: "n1",
  },
  "a ban keeps a service down, and stops what depends on it": {
    resources: service("disk") + service("web"),
    constraints:
      location("disk", "n2", "-INFINITY") +
      location("disk", "n3", "-INFINITY") +
      location("web", "n2", 100) +
      order("disk", "web"),
    n1: ["disk down location-ban", "web down dependency-blocked"],
    fatal: "",
  },
  "failed starts have banned the other nodes": {
    resources: service("keyserver"),
    constraints: location("keyserver", "n2", 100) + location("keyserver", "n3", 50),
    properties: { "start-failure-is-fatal": true },
    before(cluster) {
      cluster.onAgentCall = (node, { verb, resource }) =>
        verb === "start" && resource.id === "keyserver" && node !== "n1"
          ? { outcome: "error", code: "generic", reason: "no disk" }
          : undefined;
    },
    n1: ["keyserver down failures"],
    fatal: "n1",
  },
  "capacity is lacking, and a service of higher priority displaces another": {
    resources:
      service("a", { priority: 10 }, needs("a", 3)) +
      service("b", { priority: 5 }, needs("b", 3)) +
      service("c", {}, needs("c", 3)),
    constraints: SPREAD.constraints,
    nodes: [1, 2, 3].map((id) => `<node id="${id}" uname="n${id}">${needs(`n${id}`, 4)}</node>`).join(""),
    properties: { "placement-strategy": "utilization" },
    n1: ["c down utilization", "a moved", "b moved"],
    fatal: "n1 n2 n3",
  },
  "the other nodes are in standby": {
    ...WEB,
    after: (cluster) => [2, 3].map((id) => setAttribute(cluster, id, "standby", "true")),
    n1: ["web down node-standby"],
    fatal: "n1",
  },
  "a service that is stopped or banned everywhere is not blamed on the loss": {
    resources: service("off", { "target-role": "Stopped" }) + service("lost"),
    constraints: ["n1", "n2", "n3"].map((node) => location("lost", node, "-INFINITY")).join(""),
    n1: [],
    fatal: "",
  },
  "the cluster is in maintenance": {
    ...WEB,
    after: (cluster) => setPair(cluster, PROPERTIES, "maintenance-mode", "true"),
    n1: ["web down unmanaged"],
    fatal: "n1",
  },
  "the node is in maintenance": {
    ...SPREAD,
    after: (cluster) => setAttribute(cluster, 1, "maintenance", "true"),
    n1: ["a moved"],
    fatal: "",
  },
  "fencing is disabled": {
    ...WEB,
    devices: "",
    properties: { "stonith-enabled": false },
    n1: ["web moved"],
    fatal: "",
  },
  "no device lists the node": {
    ...SPREAD,
    devices: device("power", { pcmk_host_list: "n2 n3" }),
    n1: ["a down not-fenced"],
    fatal: "n1",
  },
  "only the lost node may use the device": {
    ...SPREAD,
    constraints: SPREAD.constraints + location("power", "n2", "-INFINITY") + location("power", "n3", "-INFINITY"),
    n1: ["a down not-fenced"],
    fatal: "n1",
  },
  "one of two nodes goes on": { ...WEB, count: 2, n1: ["web moved"], fatal: "" },
  "one of two nodes cannot fence the other": {
    ...WEB,
    count: 2,
    devices: device("power", { pcmk_host_list: "n2" }),
    n1: ["web down not-fenced"],
    fatal: "n1",
  },
  "a second loss costs the quorum": {
    resources: service("a") + service("b"),
    constraints: location("a", "n1", 100) + location("b", "n2", 100),
    after: withoutN3,
    n1: ["a down no-quorum", "b down no-quorum"],
    fatal: "n1 n2",
  },
  "without quorum, demote leaves the database running": {
    ...DATABASE,
    properties: { "no-quorum-policy": "demote" },
    after(cluster) {
      scores("5", "10", "1")(cluster);
      withoutN3(cluster);
    },
    n1: ["ip down no-quorum", "keycloak unpromoted no-quorum"],
    fatal: "n1 n2",
  },
  "without quorum, fence takes the last node down": {
    ...SPREAD,
    properties: { "no-quorum-policy": "fence" },
    after: withoutN3,
    n1: ["a down no-quorum", "b down no-quorum", "c down no-quorum"],
    fatal: "n1 n2",
  },
  "the service is unmanaged": {
    resources: service("web", { "is-managed": true }),
    constraints: WEB.constraints,
    after: (cluster) => setPair(cluster, META_OF_WEB, "is-managed", "false"),
    n1: ["web down unmanaged"],
    fatal: "n1",
  },
  "each instance of a unique clone counts": {
    resources: clone("worker", { "globally-unique": true, "clone-max": 3, "clone-node-max": 1 }),
    n1: ["worker:2 down clone-node-max"],
    fatal: "",
  },
  ...Object.fromEntries(
    ["freeze", "ignore"].map((policy) => [
      `without quorum, ${policy} keeps the other services`,
      {
        resources: service("a") + service("b"),
        constraints: location("a", "n1", 100) + location("b", "n2", 100),
        properties: { "no-quorum-policy": policy },
        after: withoutN3,
        n1: ["a down no-quorum"],
        fatal: "n1 n2",
      },
    ]),
  ),
};

/**
 * Applies the predicted effects of a loss to a placement: the nodes of each service, with a star for the promoted role.
 */
function predictedPlacement(
  before: ReadonlyMap<string, Set<string>>,
  { node, effects }: NodeLoss,
): Map<string, Set<string>> {
  const places = new Map([...before].map(([id, nodes]) => [id, new Set(nodes)]));
  for (const { resource, kind, from, to } of effects.filter((effect) => effect.kind !== "restarted")) {
    const nodes = places.get(resource) ?? assert.fail(resource);
    const mark = kind === "promoted" || kind === "unpromoted" ? "*" : "";
    for (const name of from) for (const gone of [`${name}*`, `${name}${mark}`]) nodes.delete(gone);
    for (const name of to) nodes.add(`${name}${mark}`);
    nodes.delete(node);
    if (nodes.size === 0) places.delete(resource);
  }
  return places;
}

function brief({ resource, kind, reasons }: Effect): string {
  return [resource, kind, ...new Set(reasons.map(({ code }) => code))].join(" ");
}

for (const [title, setup] of Object.entries(CASES)) {
  test(title, { timeout: 120_000 }, () => {
    const snapshot = snapshotOf(settledCluster(setup));
    const report = runToCompletion(predict(snapshot));
    const forReaders = { ...snapshot, report: { ...snapshot.report, cib: redacted(snapshot.report.cib) } };
    assert.deepEqual(runToCompletion(predict(forReaders)), report);
    for (const loss of report.losses) {
      const cluster = settledCluster(setup);
      const [before, sinceMs] = [placement(cluster), cluster.nowMs];
      lose(cluster, Number(loss.node.slice(1)));
      assert.deepEqual(predictedPlacement(before, loss), placement(cluster), `the loss of ${loss.node}`);
      const restarts = cluster.actions.filter(
        ({ atMs, action, resource = "", node }) =>
          atMs >= sinceMs && action === "start" && before.get(resource)?.has(node),
      );
      assert.deepEqual(
        loss.effects.filter(({ kind }) => kind === "restarted").map(({ resource }) => resource),
        restarts.map(({ resource }) => resource),
      );
    }
    assert.deepEqual(report.losses[0]?.effects.map(brief), setup.n1);
    assert.equal(report.losses.flatMap(({ node, isSurvived }) => (isSurvived ? [] : node)).join(" "), setup.fatal);
    assert.equal(report.isSurvived, setup.fatal === "");
  });
}

const SLOW: Setup = {
  resources: `<group id="shop">${service("disk")}${service("web")}</group>${service("mail")}${service("cache")}`,
  constraints:
    location("shop", "n1", 100) + location("mail", "n1", 100) + location("cache", "n2", 100) + order("shop", "cache"),
  before(cluster) {
    for (const [call, ms] of Object.entries({
      "start disk": 2_000,
      "start web": 3_000,
      "start mail": 4_000,
      "start cache": 500,
    }))
      cluster.agentMs.set(call, ms);
  },
};

test("the downtime is that of the longest chain, and close to the real one", { timeout: 120_000 }, () => {
  const cluster = settledCluster({
    ...SLOW,
    constraints: location("shop", "n1", 100) + location("mail", "n1", 100) + location("cache", "n2", 100),
  });
  // Have a node fenced once, so that the duration of a fence is on record.
  lose(cluster, 3);
  cluster.boot(3);
  cluster.view([1, 2, 3]);
  cluster.run(SETTLE_MS);
  // The views of this cluster come without delay.
  const { downtime, effects } = lossOf(snapshotOf(cluster, { detectionTimeoutMs: 0 }), "n1");
  assert.deepEqual(
    downtime?.steps.map(({ action, resource }) => resource ?? action),
    ["detect", "fence", "disk", "web"],
  );
  assert.equal(downtime.isLowerBound, false);
  const sinceMs = cluster.nowMs;
  lose(cluster, 1);
  assert.equal(effects.length, 3);
  for (const { resource, downtime: predicted } of effects) {
    const realMs = (cluster.whenEvent({ code: "start-done", resource }, sinceMs) ?? assert.fail(resource)) - sinceMs;
    assert.ok(
      Math.abs(realMs - (predicted?.durationMs ?? 0)) < 200,
      `${resource}: ${realMs}, not ${predicted?.durationMs}`,
    );
  }
});

test("without a recorded fence the downtime is a lower bound; starts are known from the CIB alone", {
  timeout: 120_000,
}, () => {
  const { downtime } = lossOf({ ...snapshotOf(settledCluster(SLOW)), events: [] }, "n1");
  assert.equal(downtime?.isLowerBound, true);
  assert.deepEqual(
    downtime.steps.slice(0, 2).map(({ source }) => source),
    ["configured", "none"],
  );
  // 6 s: the detection timeout of 1 s, and the starts of disk and web.
  assert.equal(Math.round(downtime.durationMs / 100), 60);
});

test("batch-limit makes starts wait for each other", { timeout: 120_000 }, () => {
  const { downtime } = lossOf(snapshotOf(settledCluster({ ...SLOW, properties: { "batch-limit": 1 } })), "n1");
  // 10 s: the detection timeout of 1 s, and the starts of disk, web and mail one after the other.
  assert.equal(Math.round((downtime?.durationMs ?? 0) / 100), 100);
});
