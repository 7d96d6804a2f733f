// Tests a remote node whose owner or coordinator is cut off, restarts or is replaced.

import assert from "node:assert/strict";
import { test } from "node:test";
import { md5Hex } from "../../../../runtime/os/md5.ts";
import { schedule } from "../../../../runtime/services/scheduler/schedule.ts";
import { ATTACHED, member, power, R1, remote, remoteCib } from "../../model/status/remote-cibs.ts";
import { configuration, prefer, RemoteCluster, SETTLE_MS } from "./remote-cluster.ts";

const device = (id: string, type: string, hosts: string): string =>
  `<primitive id="${id}" class="stonith" type="${type}"><instance_attributes id="${id}-a"><nvpair id="${id}-h" name="pcmk_host_list" value="${hosts}"/></instance_attributes></primitive>`;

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

test("a node gets its lease again when the coordinator that was fencing it steps down", () => {
  const cluster = running(device("power", "systole:dummy", "n2 n3") + device("dog", "systole:watchdog", "r1"));
  cluster.input(1, { type: "request", request: { id: "f", who: "test", request: "fence", node: "r1", action: "off" } });
  cluster.run(1_000);
  cluster.cut.add(1).add(2).add(3);
  cluster.view([1]);
  cluster.view([2, 3]);
  cluster.run(10_000, () => cluster.resetsMs.length > 0);

  cluster.view([1, 2, 3]);
  cluster.startDaemon({ boots: true });
  cluster.cut.clear();
  cluster.run(2 * SETTLE_MS);
  assert.deepEqual(cluster.where("web"), ["r1"]);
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
