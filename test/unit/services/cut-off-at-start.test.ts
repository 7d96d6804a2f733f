// Tests that a node cut off from its storage by startup fencing needs exactly one reboot.
//
// `Cluster` (cluster.ts) runs whole nodes in virtual time, and the test supplies their views. A device in the mode
// "cuts" does storage fencing, and `letIn` has the nodes that it has unfenced. `start` restarts only a node's process,
// and `boot` its machine.

import assert from "node:assert/strict";
import { test } from "node:test";
import { CUT_OFF, LAST_BOOT, nodeRecord } from "../../../runtime/model/records/node-records.ts";
import { Cluster } from "./cluster.ts";

const ALL = [1, 2, 3];

function running(): Cluster {
  const scsi = `<primitive id="scsi" class="stonith" type="fence_scsi"><meta_attributes id="m"><nvpair id="p" name="provides" value="unfencing"/></meta_attributes></primitive>`;
  const web = `<primitive id="web" class="ocf" provider="systole" type="dummy"/>`;
  const cluster = new Cluster(
    3,
    `<crm_config/><nodes/><resources>${scsi}${web}</resources><constraints><rsc_location id="l" rsc="web" node="n3" score="50"/></constraints>`,
  );
  cluster.devices.set("scsi", "cuts");
  cluster.start(...ALL);
  cluster.view(ALL);
  cluster.run(3000);
  assert.deepEqual(cluster.where("web"), ["n3"]);
  return cluster;
}

/** Powers all nodes off and starts only n1 and n2, which then cut n3 off. */
function startWithoutN3(cluster: Cluster): void {
  for (const id of ALL) cluster.kill(id);
  cluster.start(1, 2);
  cluster.view([1, 2]);
  cluster.run(30_000);
  assert.ok(nodeRecord(cluster.node(1).machine.cib, "3", CUT_OFF) !== undefined && !cluster.letIn.has("n3"));
}

/** Lets n3 join, and returns whether it is then unfenced. */
function isLetIn(cluster: Cluster): boolean {
  cluster.view(ALL);
  cluster.run(5000);
  return cluster.letIn.has("n3");
}

test("it is unfenced after one boot, even if the cluster has started twice without it", () => {
  for (const starts of [1, 2]) {
    const cluster = running();
    for (let count = 0; count < starts; count++) startWithoutN3(cluster);
    cluster.boot(3);
    assert.equal(isLetIn(cluster), true);
    assert.deepEqual(cluster.where("web"), ["n3"]);
  }
});

test("it is not unfenced without a boot", () => {
  const cluster = running();
  startWithoutN3(cluster);
  cluster.start(3);
  assert.equal(isLetIn(cluster), false);
});

test("a node is unfenced only when its new boot is committed, so an earlier boot never counts as a reboot", () => {
  const cluster = running();
  cluster.kill(3);
  cluster.view([1, 2]);
  cluster.run(5000);
  const recorded = () => nodeRecord(cluster.node(1).machine.cib, "3", LAST_BOOT);
  // The committed boot of n3 at each moment when n1 asks n3 to act. "n3.0" is its first boot, and "n3.1" the next.
  const whenAsked: (string | undefined)[] = [];
  cluster.beforeEffect = (id, effect) => {
    if (id === 1 && effect.type === "send" && effect.to === 3 && /^(operation|device-call)$/.test(effect.message.type))
      whenAsked.push(recorded());
    return false;
  };
  cluster.boot(3);
  assert.equal(isLetIn(cluster), true);
  assert.deepEqual([...new Set(whenAsked)], ["n3.1"]);
});

test("the boot of each member is recorded", () => {
  assert.equal(nodeRecord(running().node(1).machine.cib, "3", LAST_BOOT), "n3.0");
});
