// Tests remote nodes that were stopped on purpose, alone or with the cluster, and the changes that would get one
// fenced.
//
// `RemoteCluster` (remote-cluster.ts) has the members n1 to n3, and the remote node r1. The owner of r1 is the member
// that holds its connection. The members in `cut` cannot reach r1. `doubles` lists each start of web while it ran on
// another node.

import assert from "node:assert/strict";
import { test } from "node:test";
import { checkRemoteNodes } from "../../../../runtime/client/change/remote-nodes.ts";
import { applyEdits } from "../../../../runtime/kernel/cib/edits.ts";
import type { CibEdit } from "../../../../runtime/kernel/messages.ts";
import { CRM_CONFIG, RESOURCES } from "../../../../runtime/model/cib/sections.ts";
import { maintenanceEdits } from "../../../../runtime/model/edits/cluster.ts";
import { exitNodesEdits, holdEdits, releaseEdits } from "../../../../runtime/model/edits/cluster-stop.ts";
import { remoteKeyName, SECRET_REQUEST, secretRecordEdit } from "../../../../runtime/model/records/cluster-secrets.ts";
import { missingRemoteNodes } from "../../../../runtime/model/records/cluster-stop.ts";
import { erasEdit } from "../../../../runtime/model/records/eras.ts";
import { remoteStopOf } from "../../../../runtime/model/records/kept-state.ts";
import { clusterStatus } from "../../../../runtime/model/status.ts";
import { orThrow } from "../../../../runtime/os/errors.ts";
import { MISSING_NODES_WAIT_MS } from "../../../../runtime/services/controller/maintenance/cluster-restart.ts";
import { configuration, RemoteCluster, SETTLE_MS } from "./remote-cluster.ts";

const LONG_MS = 150_000;
const MEMBERS = [1, 2, 3];
const R1 = [...RESOURCES, { name: "primitive", id: "r1" }];

const cibOf = (cluster: RemoteCluster) => cluster.node(3).machine.cib;
const fences = (cluster: RemoteCluster) => cluster.count({ action: "power-off", node: "r1" });

const pair = (parent: typeof R1, name: string, value: string): CibEdit => ({
  edit: "set",
  path: [...parent, { name: "nvpair", id: name }],
  attributes: { name, value },
});
const role = (value: string) => pair([...R1, { name: "meta_attributes", id: "m" }], "target-role", value);
const maintenance = (value: string) =>
  pair([...CRM_CONFIG, { name: "cluster_property_set", id: "o" }] as typeof R1, "maintenance-mode", value);

function change(cluster: RemoteCluster, edits: readonly CibEdit[], id = `at-${cluster.nowMs}`): void {
  cluster.input(3, { type: "change", request: { id, who: "test", why: "test", edits } });
  cluster.run(SETTLE_MS);
}

/** `web` runs on r1, which has a recorded key. */
function running(): RemoteCluster {
  const cluster = new RemoteCluster(configuration()).form();
  const key = secretRecordEdit(cibOf(cluster), remoteKeyName("r1"), { revision: "0".repeat(32), changedEpochMs: 0 });
  change(cluster, [key], `${SECRET_REQUEST}1`);
  assert.deepEqual(cluster.where("web"), ["r1"]);
  return cluster;
}

function restartMembers(cluster: RemoteCluster): void {
  for (const member of MEMBERS) cluster.silence(member);
  cluster.breakLinks();
  cluster.start(...MEMBERS);
  cluster.form();
}

function cutOff(cluster: RemoteCluster): void {
  for (const member of MEMBERS) cluster.cut.add(member);
}

test("a node that was stopped cleanly and is then unreachable is not fenced, and its service starts after one attempt", () => {
  const cluster = running();
  change(cluster, [role("Stopped")]);
  cutOff(cluster);
  change(cluster, [role("Started")]);
  cluster.run(LONG_MS);
  assert.equal(fences(cluster), 0);
  assert.equal(cluster.xml(3).split('name="fail-count-r1#start_0"').length - 1, 1);
  assert.match(cluster.where("web").join(), /^n\d$/);

  cluster.cut.clear();
  cluster.run(2 * SETTLE_MS);
  assert.deepEqual(cluster.where("web"), ["r1"]);
});

/**
 * Stops the whole cluster, and restarts the members while r1 is unreachable. With `startsAgain`, the services start by
 * themselves when all nodes are back.
 */
function stoppedCluster(startsAgain: boolean): RemoteCluster {
  const cluster = running();
  change(cluster, orThrow(holdEdits(cibOf(cluster), startsAgain)).edits);
  change(cluster, orThrow(exitNodesEdits(cibOf(cluster))).edits);
  cutOff(cluster);
  restartMembers(cluster);
  assert.deepEqual([missingRemoteNodes(cibOf(cluster)), cluster.where("web")], [["r1"], []]);
  return cluster;
}

test("a stopped cluster starts again when its remote node is back", () => {
  const cluster = stoppedCluster(true);
  cluster.cut.clear();
  cluster.run(2 * SETTLE_MS);
  assert.deepEqual([cluster.where("web"), cluster.count({ action: "start", resource: "web" })], [["r1"], 2]);
});

test("a stopped cluster starts again without a remote node that stays away, and does not fence it", () => {
  const cluster = stoppedCluster(true);
  cluster.run(MISSING_NODES_WAIT_MS / 2);
  assert.deepEqual(cluster.where("web"), []);
  cluster.run(MISSING_NODES_WAIT_MS);
  assert.match(cluster.where("web").join(), /^n\d$/);
  assert.equal(fences(cluster), 0);
});

test("a stopped cluster that starts without its remote node neither waits for it nor fences it", () => {
  const cluster = stoppedCluster(false);
  change(cluster, orThrow(releaseEdits(cibOf(cluster), ["r1"])).edits);
  assert.match(cluster.where("web").join(), /^n\d$/);

  cluster.run(LONG_MS);
  assert.equal(fences(cluster), 0);
});

test("after a restart of all members in maintenance, its service is unknown, not stopped", () => {
  const cluster = running();
  change(cluster, [maintenance("true")]);
  restartMembers(cluster);

  assert.equal(clusterStatus(cibOf(cluster)).resources.find(({ id }) => id === "web")?.unprobedOn, "r1");
});

test("a node that was disconnected with its services is neither deleted nor fenced, until a connection fails", () => {
  const cluster = running();
  const check = (edit: CibEdit) => {
    const edited = applyEdits(cibOf(cluster), [edit]);
    assert.ok(edited.ok);
    return checkRemoteNodes(cibOf(cluster), edited.cib);
  };
  const deletion: CibEdit = { edit: "delete", path: R1 };
  assert.deepEqual(check(deletion), []);

  const node = [{ name: "configuration" }, { name: "nodes" }, { name: "node", id: "r1" }];
  const inMaintenance = (value: string) =>
    pair([...node, { name: "instance_attributes", id: "a" }] as typeof R1, "maintenance", value);
  change(cluster, [{ edit: "set", path: node, attributes: { uname: "r1", type: "remote" } }, inMaintenance("true")]);
  change(cluster, [role("Stopped")]);
  assert.deepEqual([cluster.owner, cluster.where("web")], [undefined, ["r1"]]);

  assert.throws(() => check(deletion), { code: "protected" });
  assert.equal(check(inMaintenance("false")).length, 1);
  assert.deepEqual(check(role("Started")), []);

  change(cluster, [inMaintenance("false")]);
  cluster.run(LONG_MS);
  assert.deepEqual([fences(cluster), cluster.where("web")], [0, ["r1"]]);
  assert.equal(clusterStatus(cibOf(cluster)).nodes.at(-1)?.leftRunning?.resources, 1);

  cutOff(cluster);
  change(cluster, [role("Started")]);
  cluster.run(2 * LONG_MS);
  assert.equal(fences(cluster), 1, "once no member could connect");
  assert.deepEqual(cluster.doubles, []);
});

test("no client can delete a node that may run services", () => {
  const cluster = running();
  const deleteNode = (): string | undefined => {
    const id = `delete-${cluster.nowMs}`;
    const location = [{ name: "configuration" }, { name: "constraints" }, { name: "rsc_location", id: "web-r1" }];
    change(
      cluster,
      [
        { edit: "delete", path: R1 },
        { edit: "delete", path: location },
      ],
      id,
    );
    return cluster.answers.get(id)?.outcome;
  };
  assert.equal(deleteNode(), "refused");

  change(cluster, [maintenance("true")]);
  restartMembers(cluster);
  assert.equal(deleteNode(), "refused");

  change(cluster, [maintenance("false")]);
  change(cluster, [role("Stopped")]);
  assert.equal(deleteNode(), "done");
  assert.deepEqual([cluster.doubles, fences(cluster)], [[], 0]);
});

const DEPARTURES: Record<string, Record<"leave" | "resume", (cluster: RemoteCluster) => void>> = {
  connection: {
    leave: (cluster) => change(cluster, [role("Stopped")]),
    resume: (cluster) => change(cluster, [role("Started")]),
  },
  daemon: {
    leave: (cluster) => cluster.tellDaemon({ type: "shutdown", keepsServices: false }),
    resume: (cluster) => cluster.startDaemon(),
  },
};

for (const [part, { leave, resume }] of Object.entries(DEPARTURES)) {
  for (const isInMaintenance of [false, true]) {
    test(`a stop of its ${part} outlasts restarts of all members, until it is back (maintenance: ${isInMaintenance})`, () => {
      const cluster = running();
      const maintain = (isOn: boolean) => change(cluster, orThrow(maintenanceEdits(cibOf(cluster), isOn, "r1")).edits);
      if (isInMaintenance) maintain(true);
      leave(cluster);
      cluster.run(SETTLE_MS);
      cutOff(cluster);

      for (const _ of [1, 2]) {
        for (const member of MEMBERS) cluster.node(member).services.clear();
        restartMembers(cluster);
        cluster.run(LONG_MS);
        assert.match(cluster.where("web").join(), isInMaintenance ? /^r1$/ : /^n\d$/);
        assert.equal(clusterStatus(cibOf(cluster)).nodes.at(-1)?.state, "offline");
      }

      cluster.cut.clear();
      resume(cluster);
      cluster.run(2 * SETTLE_MS);
      if (isInMaintenance) maintain(false);
      assert.deepEqual([fences(cluster), cluster.where("web")], [0, ["r1"]]);
      assert.equal(cluster.count({ action: "stop", node: "r1" }), isInMaintenance ? 0 : 1);

      cutOff(cluster);
      restartMembers(cluster);
      cluster.run(LONG_MS);
      assert.deepEqual([fences(cluster), cluster.doubles], [1, []]);
    });
  }
}

test("no service runs twice, at whichever moment of its reconnection all members are lost", () => {
  const outcomes = new Set<number>();
  for (let afterMs = 0; afterMs < 100; afterMs += 1 + (afterMs >> 2)) {
    const cluster = running();
    change(cluster, [role("Stopped")]);
    cluster.input(3, { type: "change", request: { id: "start", who: "test", why: "test", edits: [role("Started")] } });
    cluster.run(afterMs);

    cutOff(cluster);
    restartMembers(cluster);
    cluster.run(4 * SETTLE_MS);
    assert.deepEqual([cluster.doubles, cluster.where("web").length], [[], 1], `${afterMs} ms`);
    outcomes.add(fences(cluster));
  }
  // Some moments need no fence, and others need one.
  assert.deepEqual([...outcomes], [0, 1]);
});

test("a clean stop does not count after a recovery", () => {
  const cluster = running();
  change(cluster, [role("Stopped")]);
  assert.ok(remoteStopOf(cibOf(cluster), "r1"));

  const recovered = applyEdits(cibOf(cluster), [erasEdit(cibOf(cluster), ["1.1"])]);
  assert.ok(recovered.ok);
  assert.equal(remoteStopOf(recovered.cib, "r1"), undefined);
});
