// Tests a remote node whose move, stop or first connection coincides with something else.
//
// `RemoteCluster` (remote-cluster.ts) has the members n1 to n3, and the remote node r1, whose node id is 4. The owner
// of r1 is the member that holds its connection. The members in `cut` cannot reach r1. `doubles` lists each start of
// web while it ran on another node.

import assert from "node:assert/strict";
import { test } from "node:test";
import { element } from "../../../../runtime/kernel/cib/element.ts";
import type { CibEdit } from "../../../../runtime/kernel/messages.ts";
import { CONSTRAINTS, CRM_CONFIG } from "../../../../runtime/model/cib/sections.ts";
import { transientAttribute } from "../../../../runtime/services/attributes/edits.ts";
import { CONNECTION, configuration, DETECTION_MS, prefer, RemoteCluster, SETTLE_MS } from "./remote-cluster.ts";

/** The move of a connection takes less time than this. */
const MOVE_MS = 30;

/** `web` runs on r1, which n2 owns. n1 is the coordinator. */
function running(xml = configuration({ constraints: prefer("r1", "n2") })): RemoteCluster {
  const cluster = new RemoteCluster(xml).form();
  assert.deepEqual(cluster.where("web"), ["r1"]);
  return cluster;
}

function change(cluster: RemoteCluster, edit: CibEdit): void {
  cluster.input(1, { type: "change", request: { id: `at-${cluster.nowMs}`, who: "test", why: "test", edits: [edit] } });
}

function moveTo(cluster: RemoteCluster, node: string): void {
  change(cluster, {
    edit: "set",
    path: [...CONSTRAINTS, { name: "rsc_location", id: "prefer" }],
    attributes: { node },
  });
}

function lose(cluster: RemoteCluster, id: number): void {
  cluster.kill(id);
  cluster.view([1, 2, 3].filter((other) => other !== id));
}

function requestToLeave(cluster: RemoteCluster): string | undefined {
  return transientAttribute(cluster.node(1).machine.cib, "r1", "shutdown");
}

const INTERRUPTIONS: Readonly<Record<string, (cluster: RemoteCluster) => void>> = {
  "the loss of its target": (cluster) => lose(cluster, 3),
  "the loss of its source": (cluster) => lose(cluster, 2),
};

for (const [name, interrupt] of Object.entries(INTERRUPTIONS)) {
  test(`no service is disturbed at any step of a connection's move by ${name}`, () => {
    for (let afterMs = 6; afterMs <= MOVE_MS; afterMs += 6) {
      const cluster = running();
      moveTo(cluster, "n3");
      cluster.run(afterMs);
      interrupt(cluster);
      cluster.run(3 * DETECTION_MS);
      const disturbances =
        cluster.count({ action: "stop", resource: "web" }) + cluster.count({ action: "power-off", node: "r1" });
      assert.equal(disturbances, 0, `after ${afterMs} ms`);

      cluster.silence(4);
      cluster.run(DETECTION_MS + 1_000);
      assert.equal(cluster.count({ action: "power-off", node: "r1" }), 1, `after ${afterMs} ms, a loss is noticed`);
    }
  });
}

test("a node with a reconnect_interval is not fenced when the target of its connection's move is lost as it connects", () => {
  const parameters = `<instance_attributes id="p"><nvpair id="p1" name="reconnect_interval" value="10s"/></instance_attributes>`;
  const connection = CONNECTION.replace("<operations>", `${parameters}<operations>`);
  const cluster = running(configuration({ connection, constraints: prefer("r1", "n2") }));
  moveTo(cluster, "n3");
  cluster.run(MOVE_MS, () => cluster.ownership?.owner === "n3");
  lose(cluster, 3);
  cluster.run(SETTLE_MS);
  assert.notEqual(cluster.ownership?.owner, "n3");

  assert.equal(cluster.count({ action: "power-off", node: "r1" }), 0);
  assert.deepEqual([cluster.owner === undefined, cluster.count({ action: "stop", resource: "web" })], [false, 0]);
});

test("a daemon that asks to leave as it is attached exits, even if its request is recorded before the attach", () => {
  const cluster = running();
  const sinceMs = cluster.nowMs;
  for (const member of [1, 2, 3]) cluster.silence(member);
  cluster.breakLinks();
  cluster.tellDaemon({ type: "shutdown", keepsServices: false });
  cluster.start(1, 2, 3);
  cluster.view([1, 2, 3]);
  cluster.run(SETTLE_MS, () => cluster.whenEvent({ code: "start", resource: "r1" }, sinceMs) !== undefined);

  // A plan in the background holds the report of the attach back, but not the request.
  cluster.planMs = 100;
  cluster.input(3, { type: "attribute", name: "standby", value: "true", dampeningMs: 0 });
  cluster.run(50);
  assert.ok(requestToLeave(cluster) !== undefined && cluster.owner === undefined, "the request is first");

  cluster.run(SETTLE_MS);
  assert.equal(cluster.node(4).exit?.code, 0);
  assert.match(cluster.where("web").join(), /^n\d$/);
});

test("a daemon's repeated request to leave is written only once", () => {
  const cluster = running();
  cluster.agentMs.set("stop web", 2 * SETTLE_MS);
  cluster.tellDaemon({ type: "shutdown", keepsServices: false });
  cluster.run(100);
  const first = requestToLeave(cluster) ?? assert.fail("the request is not recorded");

  cluster.run(SETTLE_MS);
  assert.equal(requestToLeave(cluster), first);
});

test("with probes disabled, nothing starts before a node without a status has reported its start records", () => {
  const properties = `<nvpair id="o2" name="enable-startup-probes" value="false"/>`;
  const constraints = `<rsc_location id="web-n3" rsc="web" node="n3" score="1000"/>`;
  const cluster = new RemoteCluster(configuration({ properties, constraints }));
  cluster.node(4).services.set("web", "running");
  cluster.form();

  assert.deepEqual([cluster.doubles, cluster.where("web")], [[], ["n3"]]);
});

test("a node that loses its owner after its services have left, and before it is disconnected, returns", () => {
  const cluster = running();
  cluster.tellDaemon({ type: "shutdown", keepsServices: false });
  cluster.run(SETTLE_MS, () => cluster.whenEvent({ code: "stop-done", resource: "web" }) !== undefined);
  lose(cluster, 2);
  cluster.run(2 * SETTLE_MS);
  assert.equal(cluster.node(4).exit?.code, 0);

  cluster.startDaemon();
  cluster.run(SETTLE_MS);
  assert.deepEqual(cluster.where("web"), ["r1"]);
});

test("nothing is promoted before a node that is being connected has been probed", () => {
  const clone = `<clone id="dbs"><meta_attributes id="m"><nvpair id="m1" name="promotable" value="true"/><nvpair id="m2" name="clone-max" value="1"/></meta_attributes>
<primitive id="db" class="ocf" provider="systole" type="stateful"/></clone></resources>`;
  const constraints = `<rsc_location id="primary" rsc="dbs" role="Promoted" node="n1" score="100"/>${prefer("dbs", "n1")}`;
  const cluster = new RemoteCluster(configuration({ constraints }).replace("</resources>", clone));
  cluster.node(1).services.set("db", "running");
  cluster.node(4).services.set("db", "promoted");
  cluster.cut.add(1).add(2).add(3);
  cluster.view([1, 2, 3]);
  cluster.run(1_000);
  assert.equal(cluster.count({ action: "promote" }), 0);

  cluster.cut.clear();
  cluster.run(4 * SETTLE_MS);
  const demotedMs = cluster.whenDone({ action: "demote", node: "r1" }) ?? assert.fail("r1 is not demoted");
  assert.ok((cluster.whenDone({ action: "promote", node: "n1" }) ?? 0) > demotedMs);
});

test("a node in maintenance is not fenced when all other resources stop, and its connection with them", () => {
  const node = `<nodes><node id="r1" uname="r1" type="remote"/></nodes>`;
  const cluster = running(configuration().replace("<nodes/>", node));
  const set = { name: "instance_attributes", id: "a" };
  const path = [
    { name: "configuration" },
    { name: "nodes" },
    { name: "node", id: "r1" },
    set,
    { name: "nvpair", id: "a1" },
  ];
  change(cluster, { edit: "set", path, attributes: { name: "maintenance", value: "true" } });
  cluster.run(SETTLE_MS);

  const pair = element("nvpair", { id: "stop", name: "stop-all-resources", value: "true" });
  change(cluster, { edit: "put", parent: [...CRM_CONFIG, { name: "cluster_property_set", id: "o" }], element: pair });
  cluster.run(SETTLE_MS);
  assert.equal(cluster.owner, undefined);
  assert.deepEqual(cluster.where("web"), ["r1"]);
  assert.equal(cluster.count({ action: "power-off" }), 0);
});

test("a node is not connected again while it is being fenced", () => {
  const cluster = running();
  cluster.devices.set("power", "hangs");
  cluster.input(3, { type: "request", request: { id: "f", who: "test", request: "fence", node: "r1", action: "off" } });
  cluster.run(100);
  lose(cluster, 2);
  cluster.run(SETTLE_MS);
  assert.equal(cluster.ownership?.owner, "n2");
});

test("an owner without quorum does not repeat a start over a new link", () => {
  const properties = `<nvpair id="o2" name="no-quorum-policy" value="freeze"/>`;
  const cluster = running(configuration({ constraints: prefer("r1", "n2"), properties }));
  const sinceMs = cluster.nowMs;
  cluster.node(4).services.delete("web");
  cluster.run(SETTLE_MS, () => cluster.whenEvent({ code: "start", resource: "web" }, sinceMs) !== undefined);
  cluster.breakLinks();
  cluster.run(100);
  cluster.view([2]);
  cluster.run(SETTLE_MS);
  assert.deepEqual(cluster.where("web"), []);
});

test("a node gets its lease again when the coordinator that was fencing it is gone", () => {
  const hosts = (id: string, type: string, list: string) =>
    `<primitive id="${id}" class="stonith" type="${type}"><instance_attributes id="${id}-a"><nvpair id="${id}-h" name="pcmk_host_list" value="${list}"/></instance_attributes></primitive>`;
  const devices = hosts("power", "systole:dummy", "n1 n2 n3") + hosts("dog", "systole:watchdog", "r1");
  const cluster = running(
    configuration({ devices, constraints: prefer("r1", "n1") + prefer("dog", "n1").replace("prefer", "d") }),
  );
  cluster.input(3, { type: "request", request: { id: "f", who: "test", request: "fence", node: "r1", action: "off" } });
  cluster.run(1_000);
  cluster.cut.add(2).add(3);
  lose(cluster, 1);
  cluster.run(10_000, () => cluster.resetsMs.length > 0);
  cluster.startDaemon({ boots: true });
  cluster.cut.clear();
  cluster.run(3 * SETTLE_MS);
  assert.deepEqual(cluster.where("web"), ["r1"]);
});

test("a stop outlasts a break that is longer than its timeout and cluster-delay", () => {
  const connection = CONNECTION.replace(`${DETECTION_MS}ms`, "120s");
  const cluster = running(configuration({ connection, constraints: prefer("r1", "n2") }));
  cluster.cut.add(1).add(2).add(3);
  const path = [...CONSTRAINTS, { name: "rsc_location", id: "web-r1" }];
  change(cluster, { edit: "set", path, attributes: { score: "-INFINITY" } });
  cluster.run(100_000);
  cluster.cut.clear();
  cluster.run(20_000);

  assert.deepEqual([cluster.count({ action: "power-off" }), cluster.count({ action: "stop", node: "r1" })], [0, 1]);
  assert.match(cluster.where("web").join(), /^n\d$/);
});
