// Tests a remote node whose owner or coordinator is cut off, restarts or is replaced.
//
// `RemoteCluster` (remote-cluster.ts) has the members n1 to n3, and the remote node r1, whose node id is 4. The owner
// of r1 is the member that holds its connection. The members in `cut` cannot reach r1. `doubles` lists each start of
// web while it ran on another node.

import assert from "node:assert/strict";
import { test } from "node:test";
import { parseXml } from "../../../../runtime/formats/xml.ts";
import type { NodeId } from "../../../../runtime/kernel/membership/view.ts";
import type { CibEdit } from "../../../../runtime/kernel/messages.ts";
import { CONSTRAINTS, CRM_CONFIG, RESOURCES } from "../../../../runtime/model/cib/sections.ts";
import { md5Hex } from "../../../../runtime/os/md5.ts";
import { schedule } from "../../../../runtime/services/scheduler/schedule.ts";
import { type LeaseSend, RemoteWaits } from "../../../../runtime/services/watchdog/remote/waits.ts";
import { ATTACHED, member, power, R1, remote, remoteCib } from "../../model/status/remote-cibs.ts";
import { AGENT_MS } from "../cluster.ts";
import { configuration, DETECTION_MS, ownedOnlyBy, prefer, RemoteCluster, SETTLE_MS } from "./remote-cluster.ts";

const device = (id: string, type: string, hosts: string): string =>
  `<primitive id="${id}" class="stonith" type="${type}"><instance_attributes id="${id}-a"><nvpair id="${id}-h" name="pcmk_host_list" value="${hosts}"/></instance_attributes></primitive>`;

/** Devices with which a watchdog fences r1, and nothing fences n1. */
const WATCHDOG = device("power", "systole:dummy", "n2 n3") + device("dog", "systole:watchdog", "r1");

/** The default timeout of an operation. */
const START_TIMEOUT_MS = 20_000;

const NODES = `<nodes>${[1, 2, 3].map((id) => `<node id="${id}" uname="n${id}"/>`).join("")}</nodes>`;

const PREFERENCE = [...CONSTRAINTS, { name: "rsc_location", id: "prefer" }];

const DISABLE_CONNECTION: CibEdit = {
  edit: "set",
  path: [
    ...RESOURCES,
    { name: "primitive", id: "r1" },
    { name: "meta_attributes", id: "m" },
    { name: "nvpair", id: "role" },
  ],
  attributes: { name: "target-role", value: "Stopped" },
};

function change(cluster: RemoteCluster, ...edits: readonly CibEdit[]): void {
  cluster.input(1, { type: "change", request: { id: `at-${cluster.nowMs}`, who: "test", why: "test", edits } });
}

function setMaintenance(cluster: RemoteCluster, id: NodeId, value: string): void {
  cluster.input(id, { type: "attribute", name: "maintenance", value });
  cluster.run(SETTLE_MS);
}

/** `web` runs on r1, which n1 owns. n1 is also the coordinator. */
function running(devices?: string): RemoteCluster {
  const cluster = new RemoteCluster(configuration({ constraints: prefer("r1", "n1"), ...(devices && { devices }) }));
  assert.deepEqual([cluster.form().where("web"), cluster.owner], [["r1"], 1]);
  return cluster;
}

test("an owner that is cut off from the other members leaves the services to the majority", () => {
  const cluster = running();
  cluster.view([1]);
  cluster.run(3_000);
  cluster.view([2, 3]);
  cluster.run(4 * SETTLE_MS);

  assert.notEqual(cluster.ownership?.owner, "n1");
  assert.equal(cluster.count({ action: "stop", resource: "web" }), 0);
});

test("an owner without quorum stops the services if no majority takes over", () => {
  const cluster = running();
  cluster.kill(2);
  cluster.kill(3);
  cluster.view([1]);
  cluster.run(3 * SETTLE_MS);

  assert.deepEqual(cluster.where("web"), []);
});

test("a coordinator that steps down cancels its fence of a remote node", () => {
  const cluster = running(WATCHDOG);
  cluster.input(1, { type: "request", request: { id: "f", who: "test", request: "fence", node: "r1", action: "off" } });
  cluster.run(1_000);
  cluster.view([1]);
  cluster.view([2, 3]);
  cluster.run(100);

  cluster.view([1, 2, 3]);
  cluster.run(100);
  assert.notEqual(cluster.whenEvent({ code: "fence-note", node: "r1" }), undefined);
  assert.equal(cluster.whenEvent({ code: "multiply-active" }), undefined);
});

test("the members may grant leases again when a wait for a watchdog is aborted", () => {
  const { cib, standing } = running(WATCHDOG).node(1).machine;
  const waits = new RemoteWaits({ nodes: [] });
  // For how long each of the three members is told to grant no lease.
  const timesOf = (sends: readonly LeaseSend[]) => sends.map(({ message }) => "forMs" in message && message.forMs);

  waits.begin({ callId: 1, node: "r1", endMs: 60_000 }, cib);
  assert.deepEqual(timesOf(waits.reconcile(cib, standing, 0).sends), [60_000, 60_000, 60_000]);
  assert.deepEqual(timesOf(waits.abort(1, standing)), [0, 0, 0]);
});

test("a connection that was moving to a member which has restarted since is started again", () => {
  const migration = 'operation_key="r1_migrate_to_0" operation="migrate_to" migrate_source="n1" migrate_target="n3"';
  const cib = remoteCib({
    resources: [power("n1 n2 n3 r1"), R1],
    constraints: "",
    states: [
      member(1, ["r1"]).replace('operation_key="r1_start_0" operation="start"', migration),
      member(2),
      member(3).replace('systole-incarnation="1"', 'systole-incarnation="2"'),
      remote("r1", [], `${ATTACHED.replace("1.1.7", "3.1.7")} systole-epoch="7" expected="member"`),
    ],
  });

  const { placements } = schedule(cib, { nowEpochSeconds: 1, md5Hex });
  assert.deepEqual(placements.find(({ resource }) => resource === "r1")?.activeOn, []);
});

/** `web` runs on r1 before the cluster forms, and would be started on n3. n2 is to connect r1. */
function withoutProbes(more = ""): RemoteCluster {
  const properties = `<nvpair id="o2" name="enable-startup-probes" value="false"/>${more}`;
  const constraints = `<rsc_location id="web-n3" rsc="web" node="n3" score="1000"/>${prefer("r1", "n2")}`;
  const cluster = new RemoteCluster(configuration({ properties, constraints }));
  cluster.node(4).services.set("web", "running");
  return cluster;
}

function assertMovedOnce(cluster: RemoteCluster): void {
  assert.deepEqual([cluster.doubles, cluster.where("web")], [[], ["n3"]]);
}

test("with probes disabled, a start waits for a first connection that only an earlier plan knows", () => {
  // Otherwise the later plan would fence r1.
  const cluster = withoutProbes(`<nvpair id="o3" name="startup-fencing" value="false"/>`);
  cluster.cut.add(1).add(2).add(3);
  cluster.view([1, 2, 3]);
  cluster.run(1_000);

  change(cluster, DISABLE_CONNECTION);
  cluster.run(1_000);
  assert.deepEqual(cluster.where("web"), ["r1"]);

  cluster.cut.clear();
  cluster.run(2 * SETTLE_MS);
  assertMovedOnce(cluster);
});

test("with probes disabled, nothing starts after the first connection has failed on a member in maintenance", () => {
  const cluster = withoutProbes();
  cluster.devices.set("power", "fails");
  cluster.cut.add(1).add(2).add(3);
  cluster.view([1, 2, 3]);
  cluster.run(1_000);

  setMaintenance(cluster, 2, "true");
  cluster.run(START_TIMEOUT_MS);
  assert.notEqual(cluster.whenEvent({ code: "start-failed", resource: "r1" }), undefined);
  assert.deepEqual(cluster.where("web"), ["r1"]);

  cluster.cut.clear();
  cluster.run(4 * SETTLE_MS);
  assertMovedOnce(cluster);
});

test("with probes disabled, nothing starts while the start records that a lost owner has reported are unprobed", () => {
  const cluster = withoutProbes();
  cluster.agentMs.set("monitor web", 2 * SETTLE_MS);
  cluster.form();
  assert.equal(cluster.owner, 2);

  cluster.agentMs.clear();
  cluster.cut.add(1).add(3);
  cluster.kill(2);
  cluster.view([1, 3]);
  cluster.run(DETECTION_MS - 1_000);
  assert.deepEqual(cluster.where("web"), ["r1"]);

  cluster.cut.clear();
  cluster.run(4 * SETTLE_MS);
  assertMovedOnce(cluster);
});

test("a connection's stop waits for a probe behind it that only an earlier plan knows", () => {
  const cluster = new RemoteCluster(configuration({ constraints: prefer("r1", "n1") }));
  cluster.onAgentCall = (node) => {
    // Started by hand, so the daemon has reported no start record.
    if (node === "r1") cluster.node(4).services.set("web", "running");
    cluster.agentMs.set("monitor web", node === "r1" ? 2.5 * SETTLE_MS : AGENT_MS);
    return undefined;
  };
  cluster.form();
  cluster.onAgentCall = undefined;
  cluster.agentMs.clear();

  const location = [...CONSTRAINTS, { name: "rsc_location", id: "web-r1" }];
  change(cluster, DISABLE_CONNECTION, { edit: "set", path: location, attributes: { "resource-discovery": "never" } });
  cluster.run(SETTLE_MS);
  assert.equal(cluster.owner, 1);

  cluster.run(SETTLE_MS);
  assert.deepEqual([cluster.owner, cluster.doubles, cluster.where("web")], [undefined, [], ["n1"]]);
});

test("the connection of a node that is leaving waits for the probes of its start records", () => {
  // Planning is slow, so that one plan has both the probes and the stop.
  const cluster = withoutProbes();
  cluster.planMs = 500;
  cluster.view([1, 2, 3]);
  cluster.run(SETTLE_MS, () => cluster.whenEvent({ code: "remote-connected" }) !== undefined);
  cluster.tellDaemon({ type: "shutdown", keepsServices: false });
  cluster.agentMs.set("monitor web", 1_000);
  cluster.run(3 * SETTLE_MS);

  assertMovedOnce(cluster);
});

test("a node that was lost in maintenance is fenced afterwards, even if its connection is to move", () => {
  const cluster = running();
  const mode = [...CRM_CONFIG, { name: "cluster_property_set", id: "o" }, { name: "nvpair", id: "mode" }];
  const maintenance = (value: string): CibEdit => ({
    edit: "set",
    path: mode,
    attributes: { name: "maintenance-mode", value },
  });
  change(cluster, maintenance("true"));
  cluster.run(SETTLE_MS);
  cluster.silence(4);
  cluster.run(2 * SETTLE_MS);

  change(cluster, { edit: "set", path: PREFERENCE, attributes: { node: "n2" } }, maintenance("false"));
  cluster.run(SETTLE_MS);
  assert.equal(cluster.count({ action: "power-off", node: "r1" }), 1);
});

test("a renamed service does not start elsewhere while the only owner of its remote node has left in maintenance", () => {
  const xml = configuration({ constraints: ownedOnlyBy("n2") }).replace("<nodes/>", NODES);
  const cluster = new RemoteCluster(xml).form();
  setMaintenance(cluster, 2, "true");
  cluster.input(2, { type: "shutdown" });
  cluster.run(SETTLE_MS);
  assert.equal(cluster.node(2).exit?.code, 0);
  cluster.breakLinks();
  cluster.view([1, 3], "left");
  cluster.run(SETTLE_MS);

  // With the same agent and parameters, the scheduler would recognise the service by itself.
  const renamed = xml.replaceAll("web", "site").replace('type="dummy"', 'type="other"');
  change(cluster, { edit: "replace-configuration", element: parseXml(`<configuration>${renamed}</configuration>`) });
  cluster.run(SETTLE_MS);
  assert.deepEqual([cluster.where("web"), cluster.where("site")], [["r1"], []]);

  cluster.start(2);
  cluster.form();
  setMaintenance(cluster, 2, "false");
  assert.deepEqual([cluster.where("web"), cluster.where("site")], [[], ["r1"]]);
});
