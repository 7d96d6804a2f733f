// Tests a remote node whose owner or coordinator is cut off, restarts or is replaced.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { CibEdit } from "../../../../runtime/kernel/messages.ts";
import { CONSTRAINTS, CRM_CONFIG, RESOURCES } from "../../../../runtime/model/cib/sections.ts";
import { md5Hex } from "../../../../runtime/os/md5.ts";
import { schedule } from "../../../../runtime/services/scheduler/schedule.ts";
import { type LeaseSend, RemoteWaits } from "../../../../runtime/services/watchdog/remote/waits.ts";
import { ATTACHED, member, power, R1, remote, remoteCib } from "../../model/status/remote-cibs.ts";
import { configuration, prefer, RemoteCluster, SETTLE_MS } from "./remote-cluster.ts";

const device = (id: string, type: string, hosts: string): string =>
  `<primitive id="${id}" class="stonith" type="${type}"><instance_attributes id="${id}-a"><nvpair id="${id}-h" name="pcmk_host_list" value="${hosts}"/></instance_attributes></primitive>`;

/** Nothing fences n1. */
const WATCHDOG = device("power", "systole:dummy", "n2 n3") + device("dog", "systole:watchdog", "r1");

const PREFERENCE = [...CONSTRAINTS, { name: "rsc_location", id: "prefer" }];

function change(cluster: RemoteCluster, ...edits: readonly CibEdit[]): void {
  cluster.input(1, { type: "change", request: { id: `at-${cluster.nowMs}`, who: "test", why: "test", edits } });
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
  const timesOf = (sends: readonly LeaseSend[]) => sends.map(({ message }) => "forMs" in message && message.forMs);

  waits.begin({ callId: 1, node: "r1", endMs: 60_000 }, cib);
  assert.deepEqual(timesOf(waits.settle(cib, standing, 0).sends), [60_000, 60_000, 60_000]);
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

test("with probes disabled, a later plan also waits for a first connection that is still being made", () => {
  const properties = `<nvpair id="o2" name="enable-startup-probes" value="false"/>`;
  const constraints = `<rsc_location id="web-n3" rsc="web" node="n3" score="1000"/>${prefer("r1", "n1")}`;
  const cluster = new RemoteCluster(configuration({ properties, constraints }));
  cluster.node(4).services.set("web", "running");
  cluster.cut.add(1);
  cluster.form();

  change(cluster, { edit: "set", path: PREFERENCE, attributes: { node: "n2" } });
  cluster.run(SETTLE_MS);
  assert.deepEqual([cluster.doubles, cluster.where("web")], [[], ["r1"]]);
});

test("a connection is not stopped while a probe behind it is running", () => {
  const cluster = new RemoteCluster(configuration({ constraints: prefer("r1", "n1") }));
  cluster.onAgentCall = (node, { verb }) => (node === "r1" && verb === "monitor" ? "hang" : undefined);
  cluster.form();

  const role = [
    ...RESOURCES,
    { name: "primitive", id: "r1" },
    { name: "meta_attributes", id: "m" },
    { name: "nvpair", id: "role" },
  ];
  change(cluster, { edit: "set", path: role, attributes: { name: "target-role", value: "Stopped" } });
  cluster.run(SETTLE_MS);
  assert.equal(cluster.owner, 1);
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
