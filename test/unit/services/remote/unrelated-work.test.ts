// Tests that a service on the members does not wait for a remote node that does not answer.
//
// `RemoteCluster` (remote-cluster.ts) has the members n1 to n3, and the remote node r1, whose node id is 4. The owner
// of r1 is the member that holds its connection. `doubles` lists each start of web while it ran on another node.

import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { pairs } from "../../model/status/remote-cibs.ts";
import { CONNECTION, configuration, DETECTION_MS, RemoteCluster } from "./remote-cluster.ts";

const MEMBERS = [1, 2, 3];
/** Long enough for a monitor's interval, and for a node to count as unresponsive. */
const PROMPT_MS = 3_000;

const dummy = (id: string, content = "") =>
  `<primitive id="${id}" class="ocf" provider="systole" type="dummy">${content}</primitive>`;
const property = (name: string, value: string) => `<nvpair id="${name}" name="${name}" value="${value}"/>`;
const location = (id: string, node: string, score: string, discovery = "always") =>
  `<rsc_location id="${id}-${node}" rsc="${id}" node="${node}" score="${score}" resource-discovery="${discovery}"/>`;

const REMOTE = CONNECTION.replace(`${DETECTION_MS}ms`, "50s");
const GUEST = dummy("vm", pairs("meta_attributes", "m", { "remote-node": "r1" }));
const DB = dummy("db", '<operations><op id="db-monitor" name="monitor" interval="1s"/></operations>');

/** `db` prefers n2, and is banned from r1. The connection or the machine of r1 prefers n1. */
function create({ node = REMOTE, properties = "", discovery = "always" }): RemoteCluster {
  const owner = location(node === REMOTE ? "r1" : "vm", "n1", "100");
  const constraints = owner + location("db", "n2", "100") + location("db", "r1", "-INFINITY", discovery);
  return new RemoteCluster(configuration({ connection: node + DB, constraints, properties }));
}

/** Forms the cluster while the daemon of r1 does not answer. */
function withoutDaemon(cluster: RemoteCluster): RemoteCluster {
  cluster.silence(4);
  cluster.view(MEMBERS);
  cluster.run(PROMPT_MS);
  return cluster;
}

/** Asserts that db promptly recovers from a crash on n2, and moves away when n2 is put in standby. */
function assertRecovers(cluster: RemoteCluster): void {
  cluster.run(PROMPT_MS);
  assert.equal(cluster.node(2).services.delete("db"), true);
  cluster.run(PROMPT_MS);
  assert.deepEqual(cluster.where("db"), ["n2"]);

  cluster.input(2, { type: "attribute", name: "standby", value: "true" });
  cluster.run(PROMPT_MS);
  assert.match(cluster.where("db").join(), /^n[13]$/);
  assert.deepEqual([cluster.count({ action: "power-off", node: "r1" }), cluster.doubles], [0, []]);
}

function probeWeb(cluster: RemoteCluster): void {
  cluster.input(1, { type: "request", request: { id: "c", request: "cleanup", resource: "web", who: "test" } });
}

const SETTINGS = {
  "the defaults": {},
  "a batch-limit": { properties: property("batch-limit", "1") },
  "placement by utilization": { properties: property("placement-strategy", "balanced") },
  "no probes": { properties: property("enable-startup-probes", "false") },
};

for (const [name, settings] of Object.entries(SETTINGS)) {
  describe(`with ${name}, a service on the members recovers and moves`, () => {
    test("while an operation is pending on a silent node", () => {
      const cluster = create(settings).form();
      cluster.silence(4);
      probeWeb(cluster);
      assertRecovers(cluster);
    });

    test("while a daemon restarts", () => {
      const cluster = create(settings).form();
      cluster.tellDaemon({ type: "shutdown", keepsServices: true });
      cluster.run(100);
      probeWeb(cluster);
      assertRecovers(cluster);
    });

    test("after a node has died with its owner", () => {
      const cluster = create(settings).form();
      cluster.silence(4);
      cluster.kill(1);
      cluster.view([2, 3]);
      assertRecovers(cluster);
    });

    test("while a guest boots", () => {
      assertRecovers(withoutDaemon(create({ ...settings, node: GUEST })));
    });

    test("while a node that cannot run it is missing after a restart of all members", () => {
      const cluster = withoutDaemon(create({ ...settings, discovery: "never" }));
      assertRecovers(cluster);
      assert.deepEqual(cluster.where("web"), []);
    });
  });
}

test("a service fails over from a lost member while a guest's machine starts", () => {
  const cluster = create({ node: GUEST });
  cluster.agentMs.set("start vm", 15_000);
  withoutDaemon(cluster).kill(2);
  cluster.view([1, 3]);
  cluster.run(PROMPT_MS);
  assert.equal(cluster.where("db").length, 1);
});

test("a guest that has booted is still probed", () => {
  const cluster = create({ node: GUEST });
  assertRecovers(withoutDaemon(cluster));

  const calls: string[] = [];
  cluster.onAgentCall = (node, { verb, resource }) => void calls.push(`${verb} ${resource.id} ${node}`);
  cluster.startDaemon({ boots: true });
  cluster.run(15_000);
  assert.deepEqual([cluster.where("web"), calls.includes("monitor db r1")], [["r1"], true]);
});

test("services wait for a silent guest whose machine was found running", () => {
  const cluster = create({ node: GUEST });
  cluster.node(1).services.set("vm", "running");
  withoutDaemon(cluster).run(PROMPT_MS);
  assert.deepEqual([cluster.where("db"), cluster.where("web")], [[], []]);
});

test("the plan after a transition does not wait for a dial", () => {
  const cluster = withoutDaemon(create({ discovery: "never" }));
  cluster.agentMs.set("start db", 2 * PROMPT_MS);
  cluster.node(2).services.delete("db");
  cluster.run(PROMPT_MS);

  const before = cluster.synchronousPlans;
  cluster.run(3 * PROMPT_MS);
  assert.equal(cluster.synchronousPlans, before + 1);
});
