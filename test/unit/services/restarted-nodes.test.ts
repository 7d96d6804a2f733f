// Tests a node that has restarted without a clean stop, while its fence device fails. Like a node of 0.3.0, it sends no
// report of its restart, so probes cannot replace its fence.
//
// `settledCluster` (../advice/forecast/fixtures.ts) starts a simulated cluster, of three nodes by default. After
// `silence`, a node's process is dead or hung, but its services keep running. `doubles` lists each start of web while
// it ran on another node.

import assert from "node:assert/strict";
import { test } from "node:test";
import { statusOfReport } from "../../../runtime/advice/status/status-of-report.ts";
import { dangersOf } from "../../../runtime/client/change/dangers.ts";
import { awaitedFenceDangers } from "../../../runtime/client/nodes/restarted.ts";
import { applyEdits } from "../../../runtime/kernel/cib/edits.ts";
import { location, service, setPair, settledCluster, snapshotOf } from "../advice/forecast/fixtures.ts";
import type { Cluster } from "./cluster.ts";

const SETTLE_MS = 5_000;
const RETRY_MS = 120_000;
const OPTIONS = [{ name: "crm_config" }, { name: "cluster_property_set", id: "options" }];

function join(cluster: Cluster, id: number): void {
  cluster.start(id);
  cluster.view(cluster.nodes.filter(({ up }) => up).map((node) => node.id));
  cluster.run(SETTLE_MS);
}

function stop(cluster: Cluster, id: number): void {
  cluster.input(id, { type: "shutdown" });
  cluster.run(RETRY_MS, () => cluster.node(id).exit !== undefined);
  assert.equal(cluster.node(id).exit?.code, 0);
  cluster.run(10);

  const others = cluster.nodes.filter((node) => node.up && node.id !== id).map((node) => node.id);
  cluster.view(others, "left");
  cluster.run(SETTLE_MS);
}

/** `web` runs on n1. The process of the last node (n3 by default) has crashed and started again. */
function afterCrash({ count = 3, maintenance = false } = {}): Cluster {
  const cluster = settledCluster({ count, resources: service("web"), constraints: location("web", "n1", "50") });
  if (maintenance) setPair(cluster, OPTIONS, "maintenance-mode", "true");
  cluster.devices.set("power", "fails");
  cluster.run(SETTLE_MS);

  cluster.silence(count);
  join(cluster, count);
  return cluster;
}

test("it is still fenced after it has become the coordinator, and has run the service while its fence waited", () => {
  const cluster = afterCrash();
  for (const id of [2, 1]) {
    stop(cluster, id);
    join(cluster, id);
  }
  assert.equal(cluster.node(1).machine.standing?.coordinator, 3);
  assert.deepEqual(cluster.where("web"), ["n3"]);

  cluster.devices.set("power", "works");
  cluster.run(RETRY_MS, () => !cluster.node(3).up);
  assert.notEqual(cluster.whenDone({ action: "power-off", node: "n3" }), undefined);

  cluster.view([1, 2]);
  cluster.run(RETRY_MS);
  assert.deepEqual([cluster.where("web"), cluster.doubles], [["n1"], []]);
});

test("it takes over the services if its only peer stops", () => {
  const cluster = afterCrash({ count: 2 });

  stop(cluster, 1);
  assert.deepEqual(cluster.where("web"), ["n2"]);
});

test("it is still fenced after the others have crashed too, once one of them has rebooted", () => {
  const cluster = afterCrash();
  for (const id of [2, 1]) {
    cluster.silence(id);
    join(cluster, id);
  }
  assert.equal(cluster.node(1).machine.standing?.coordinator, 3);

  cluster.devices.set("power", "works");
  cluster.run(RETRY_MS, () => !cluster.node(1).up && !cluster.node(2).up);
  cluster.view([3]);
  cluster.run(SETTLE_MS);
  assert.equal(cluster.node(3).up, true);

  for (const id of [1, 2]) cluster.boot(id);
  cluster.view([1, 2, 3]);
  cluster.run(RETRY_MS, () => !cluster.node(3).up);
  assert.notEqual(cluster.whenDone({ action: "power-off", node: "n3" }), undefined);
});

test("the status names the remedy, and a stop warns", () => {
  const statusOf = (cluster: Cluster) => statusOfReport(snapshotOf(cluster).report);
  const status = statusOf(afterCrash());
  assert.match(status.problems.join(), /systole fence confirm n3/);
  assert.match(awaitedFenceDangers(status, "n1").join(), /stops on n1 .* n3/);
  assert.match(awaitedFenceDangers(status, "n3").join(), /^n3 .* its stop waits/);

  assert.deepEqual(awaitedFenceDangers(statusOf(settledCluster({ resources: service("web") })), "n1"), []);
});

test("the end of maintenance warns of the fence, and another change does not", async () => {
  const before = afterCrash({ maintenance: true }).node(1).machine.cib;
  const dangersOfSetting = (name: string, value: string) => {
    const path = [{ name: "configuration" }, ...OPTIONS, { name: "nvpair", id: `options-${name}` }];
    const edited = applyEdits(before, [{ edit: "set", path, attributes: { name, value } }]);
    assert(edited.ok);
    return dangersOf({ before, after: edited.cib }, undefined);
  };

  const [danger] = await dangersOfSetting("maintenance-mode", "false");
  assert.deepEqual([danger.code, danger.subject], ["node-fenced", "n3"]);
  assert.deepEqual(await dangersOfSetting("batch-limit", "5"), []);
});
