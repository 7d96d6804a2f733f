// Tests that a node that has lost its key never registers again on that boot, whatever the coordinator knows.
//
// The key is the node's registration on the shared disks, as with fence_scsi. In a `StorageCluster`
// (storage-cluster.ts), the services run on n2, `letIn` has the nodes with a key, and `isMarked` tells whether the CIB
// records n2 as cut off.

import assert from "node:assert/strict";
import { test } from "node:test";
import { EXIT } from "../../../runtime/kernel/error-codes.ts";
import { CONFIRMATION_WAIT_MS } from "../../../runtime/services/fence-reaction.ts";
import { ALL, deletion, SETTLE_MS, StorageCluster } from "./storage-cluster.ts";

/** The default of stonith-timeout. */
const FENCE_TIMEOUT_MS = 60_000;

/** The calls of n2 about its own key, each with its disks. */
function callsOf({ ownCalls }: StorageCluster): string[] {
  return ownCalls.map(({ want = "status", device }) => `${want} ${device.parameters["devices"]}`);
}

/** Asserts that n2 has no key, has stopped web and exited, and that the others then recover web. */
function assertEndsUnregistered(cluster: StorageCluster): void {
  assert.ok(!cluster.letIn.has("n2"));
  assert.equal(cluster.node(2).exit?.code, EXIT.config);
  assert.ok(cluster.doneOnN2(0).includes("stop web"));

  cluster.settle([1, 3]);
  assert.ok(cluster.isMarked);
  assert.equal(cluster.where("web").length, 1);
}

/** The key of n2 is gone, and nobody knows. */
function afterUnrecordedCutOff(): StorageCluster {
  const cluster = new StorageCluster();
  cluster.letIn.delete("n2");
  cluster.restartAll();
  return cluster;
}

test("the coordinator is lost in the middle of storage fencing: its target does not register again", () => {
  const cluster = new StorageCluster();
  cluster.silence(2);
  cluster.view([1, 3]);
  cluster.run(SETTLE_MS, () => !cluster.letIn.has("n2"));
  cluster.silence(1);
  assert.ok(!cluster.letIn.has("n2") && !cluster.isMarked);

  cluster.restartAll();
  assertEndsUnregistered(cluster);
});

test("no-quorum-policy=ignore: a node that was cut off without quorum does not register again", () => {
  const cluster = new StorageCluster({ properties: { "no-quorum-policy": "ignore" } });
  cluster.silence(2);
  cluster.silence(3);
  cluster.settle([1]);
  assert.ok(cluster.whenEvent({ code: "fenced", node: "n2" }));
  assert.doesNotMatch(cluster.xml(1), /systole-cut-off/);

  // Only n2 returns on the same boot.
  cluster.silence(1);
  cluster.start(1, 2);
  cluster.boot(3);
  cluster.settle(ALL);
  assertEndsUnregistered(cluster);
});

test("a restarted node that still has its key only reads it, and keeps its services", () => {
  const cluster = new StorageCluster();
  const sinceMs = cluster.nowMs;
  cluster.restartAll();
  assert.deepEqual(new Set(callsOf(cluster)), new Set(["status /dev/sda"]));
  assert.ok(cluster.whenEvent({ code: "switched-on", node: "n2" }, sinceMs));
  assert.deepEqual(cluster.doneOnN2(sinceMs), []);
});

test("a node that cannot read its status neither registers nor ends", () => {
  const cluster = new StorageCluster();
  cluster.devices.set("scsi", "fails");
  cluster.restartAll();
  assert.deepEqual(new Set(callsOf(cluster)), new Set(["status /dev/sda"]));
  assert.ok(cluster.whenEvent({ code: "fence-failed", node: "n2" }));
  assert.equal(cluster.node(2).exit, undefined);
});

for (const remedy of ["a reboot", "a confirmation"]) {
  test(`after ${remedy} it registers again and stays`, () => {
    const cluster = afterUnrecordedCutOff();
    assertEndsUnregistered(cluster);

    if (remedy === "a reboot") cluster.boot(2);
    else {
      cluster.confirm();
      cluster.start(2);
    }
    cluster.settle(ALL);
    cluster.run(2 * CONFIRMATION_WAIT_MS);
    assert.deepEqual(cluster.where("web"), ["n2"]);
    assert.ok(cluster.letIn.has("n2") && !cluster.isMarked);
  });
}

test("a cut-off that lands after the reboot of its target does not remove the new key", () => {
  const cluster = new StorageCluster();
  const sinceMs = cluster.nowMs;
  cluster.offLagMs = 2.5 * SETTLE_MS;
  cluster.kill(2);
  cluster.settle([1, 3]);

  cluster.boot(2);
  cluster.settle(ALL);
  cluster.run(2 * SETTLE_MS);
  assert.deepEqual(
    cluster.actions.filter(({ atMs, by }) => atMs >= sinceMs && by !== undefined).map(({ action }) => action),
    ["cut-off", "let-in"],
  );
  assert.deepEqual(cluster.where("web"), ["n2"]);
  assert.ok(cluster.letIn.has("n2") && !cluster.isMarked);
});

/** n2 is dead, and the "off" that n1 has sent is still on its way. */
function withLateCutOff(): StorageCluster {
  const cluster = new StorageCluster();
  cluster.offLagMs = 5 * SETTLE_MS;
  cluster.kill(2);
  cluster.settle([1, 3]);
  cluster.offLagMs = undefined;
  return cluster;
}

for (const moment of ["before", "after"]) {
  test(`the next coordinator waits for a late cut-off too, if it takes over ${moment} the reboot`, () => {
    const cluster = withLateCutOff();
    cluster.boot(2);
    if (moment === "after") cluster.settle(ALL);

    cluster.kill(1);
    cluster.settle([2, 3]);
    cluster.run(FENCE_TIMEOUT_MS);
    assert.ok(cluster.whenDone({ action: "cut-off", node: "n2" }));
    assert.deepEqual([cluster.where("web"), cluster.letIn.has("n2"), cluster.isMarked], [["n2"], true, false]);
  });
}

test("a node notices a late cut-off that no member remembers, and the others recover its services", () => {
  const cluster = withLateCutOff();
  cluster.kill(1);
  cluster.kill(3);
  for (const id of ALL) cluster.boot(id);
  cluster.settle(ALL);
  assert.deepEqual(cluster.where("web"), ["n2"]);

  cluster.run(FENCE_TIMEOUT_MS, () => !cluster.node(2).up);
  assertEndsUnregistered(cluster);
});

test("a node stops reading its key when no cut-off can be under way any more", () => {
  const cluster = new StorageCluster();
  cluster.run(2 * FENCE_TIMEOUT_MS);
  cluster.ownCalls.length = 0;
  cluster.run(2 * FENCE_TIMEOUT_MS);
  assert.deepEqual(callsOf(cluster), []);
});

test("a confirmation does not excuse a later loss of the key", () => {
  const cluster = afterUnrecordedCutOff();
  assertEndsUnregistered(cluster);
  cluster.confirm();
  cluster.start(2);
  cluster.settle(ALL);

  cluster.letIn.delete("n2");
  cluster.changeDevice({ devices: "/dev/sda,/dev/sdb" });
  assertEndsUnregistered(cluster);
});

test("an added disk is registered after a check of the former disks, and no service restarts", () => {
  const cluster = new StorageCluster();
  const sinceMs = cluster.nowMs;
  cluster.changeDevice({ devices: "/dev/sda,/dev/sdb" });
  assert.deepEqual(callsOf(cluster), ["status /dev/sda", "on /dev/sda,/dev/sdb", "status /dev/sda,/dev/sdb"]);
  assert.deepEqual(cluster.doneOnN2(sinceMs), []);
});

test("an added node changes no key and restarts no service", () => {
  const cluster = new StorageCluster();
  const sinceMs = cluster.nowMs;
  cluster.changeDevice({ devices: "/dev/sda", pcmk_host_list: "n1 n2 n3 n4" });
  assert.deepEqual(new Set(callsOf(cluster)), new Set(["status /dev/sda"]));
  assert.deepEqual(cluster.doneOnN2(sinceMs), []);
});

test("the services of a release without that memory prove a registration", () => {
  // Such a release has saved nothing about its key, but n2 has a start record of web.
  const cluster = new StorageCluster();
  cluster.fencingMemories.clear();
  cluster.recordedOn = (id) => (id === 2 ? [{ id: "web", class: "ocf", provider: "systole", type: "dummy" }] : []);
  cluster.letIn.delete("n2");
  cluster.restartAll();
  assertEndsUnregistered(cluster);
});

test("the keys of a deleted device may be cleared before it is created again", () => {
  const cluster = new StorageCluster();
  cluster.change(deletion("resources", "primitive", "scsi"));
  cluster.letIn.clear();
  cluster.changeDevice({ devices: "/dev/sdc" });
  assert.equal(cluster.letIn.size, ALL.length);
});
