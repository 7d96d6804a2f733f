// Tests stops and restarts of members while remote nodes, guests or their services are unmanaged, and the warnings.
//
// `RemoteCluster` (remote-cluster.ts) has the members n1 to n3, and the remote node r1, whose node id is 4. The owner
// of r1 is the member that holds its connection. The members in `cut` cannot reach r1. In these tests, n1 is the owner,
// or runs the guest's machine vm. A hold is a way to make something unmanaged.

import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { dangersOf } from "../../../../runtime/client/change/dangers.ts";
import { planChange } from "../../../../runtime/client/change/plan.ts";
import { whyLines } from "../../../../runtime/client/explain.ts";
import { restartDangers } from "../../../../runtime/client/remote/unseen.ts";
import { applyEdits } from "../../../../runtime/kernel/cib/edits.ts";
import type { CibEdit } from "../../../../runtime/kernel/messages.ts";
import { RESOURCES } from "../../../../runtime/model/cib/sections.ts";
import { maintenanceEdits, standbyEdits } from "../../../../runtime/model/edits/cluster.ts";
import { findResource } from "../../../../runtime/model/edits/plan.ts";
import { isRestartDue, restartEdits } from "../../../../runtime/model/edits/restart.ts";
import { remoteKeyName, SECRET_REQUEST, secretRecordEdit } from "../../../../runtime/model/records/cluster-secrets.ts";
import { clusterRecordEdit, REMOTE_STOP } from "../../../../runtime/model/records/safety-state.ts";
import { nodeLabel } from "../../../../runtime/model/status/format.ts";
import { clusterStatus } from "../../../../runtime/model/status.ts";
import { orThrow } from "../../../../runtime/os/errors.ts";
import { BundleCluster } from "../bundles/bundle-cluster.ts";
import { type Cluster, MESSAGE_MS } from "../cluster.ts";
import { configuration, ownedOnlyBy, prefer, RemoteCluster, SETTLE_MS } from "./remote-cluster.ts";

const MEMBERS = [1, 2, 3];
/** Longer than the detection time and the boot of a guest. */
const LONG_MS = 70_000;
const GUEST = `<primitive id="vm" class="ocf" provider="systole" type="dummy">
<meta_attributes id="m"><nvpair id="m1" name="remote-node" value="r1"/></meta_attributes></primitive>`;
/** Creates an unrelated resource. */
const OTHER: CibEdit = {
  edit: "set",
  path: [...RESOURCES, { name: "primitive", id: "other" }],
  attributes: { class: "ocf", provider: "systole", type: "dummy" },
};

const cibOf = (cluster: Cluster) => cluster.node(3).machine.cib;
const fenced = ({ actions }: Cluster) => actions.filter(({ action }) => action === "power-off").map(({ node }) => node);
const shown = (cluster: Cluster, node: string) => clusterStatus(cibOf(cluster)).nodes.find(({ name }) => name === node);
const maintenance = (cluster: Cluster, isOn: boolean, node?: string) =>
  orThrow(maintenanceEdits(cibOf(cluster), isOn, node)).edits;
const standby = (cluster: Cluster) => orThrow(standbyEdits(cibOf(cluster), "n1")).edits;
const remote = (constraints = prefer("r1", "n1")) => new RemoteCluster(configuration({ constraints })).form();
const guest = () => new RemoteCluster(configuration({ connection: GUEST, constraints: prefer("vm", "n1") })).form();

function option(cluster: Cluster, id: string, name: string, value: string, set = "meta_attributes"): CibEdit[] {
  const parent = [...orThrow(findResource(cibOf(cluster), id)).path, { name: set, id: `${id}-${set}` }];
  return [{ edit: "set", path: [...parent, { name: "nvpair", id: `${id}-${name}` }], attributes: { name, value } }];
}

function change(cluster: Cluster, edits: readonly CibEdit[], id = `at-${cluster.nowMs}`): void {
  cluster.input(3, { type: "change", request: { id, who: "test", why: "test", edits } });
  cluster.run(SETTLE_MS);
  assert.equal(cluster.answers.get(id)?.outcome, "done");
}

function preview(cluster: Cluster, edits: readonly CibEdit[]) {
  const edited = applyEdits(cibOf(cluster), edits);
  return { before: cibOf(cluster), after: edited.ok ? edited.cib : assert.fail(edited.reason) };
}

/** Stops n1 cleanly, and lets the others go on. */
function stopFirst(cluster: Cluster): void {
  cluster.input(1, { type: "shutdown" });
  cluster.run(3 * SETTLE_MS, () => cluster.node(1).exit !== undefined);
  assert.equal(cluster.node(1).exit?.code, 0);
  // Its last messages arrive before the next view.
  cluster.run(MESSAGE_MS);
  cluster.view([2, 3], "left");
  cluster.run(LONG_MS);
}

function restart(cluster: Cluster, ...members: number[]): void {
  for (const member of members) cluster.silence(member);
  cluster.start(...members);
  cluster.view(MEMBERS);
  cluster.run(SETTLE_MS);
}

function locate(rsc: string, node: string): CibEdit {
  const path = [{ name: "configuration" }, { name: "constraints" }, { name: "rsc_location", id: "l" }];
  return { edit: "set", path, attributes: { rsc, node, score: "100" } };
}

function replica(): BundleCluster {
  const cluster = new BundleCluster({ replicas: 1 });
  change(cluster, [locate("box", "n1")]);
  return cluster;
}

for (const { create, node, service, parts } of [
  { create: guest, node: "r1", service: "web", parts: ["vm"] },
  { create: replica, node: "box-0", service: "app", parts: ["box-podman-0", "box-ip-192.0.2.20"] },
]) {
  const holds = {
    maintenance: (cluster: Cluster, isOn: boolean) => maintenance(cluster, isOn, node),
    "an unmanaged service": (cluster: Cluster, isOn: boolean) => option(cluster, service, "is-managed", `${!isOn}`),
  };

  for (const [cause, hold] of Object.entries(holds)) {
    describe(`the member of ${node} stops during ${cause}`, () => {
      for (const first of ["nothing", "the maintenance of the cluster"]) {
        test(`after ${first}, and all keeps running until it is back`, () => {
          const cluster = create();
          const sinceMs = cluster.nowMs;
          change(cluster, hold(cluster, true));
          if (first !== "nothing") change(cluster, maintenance(cluster, true));
          stopFirst(cluster);
          if (first !== "nothing") change(cluster, maintenance(cluster, false));
          cluster.input(3, { type: "request", request: { id: "cleanup", who: "test", request: "cleanup" } });
          change(cluster, [OTHER]);
          assert.deepEqual([fenced(cluster), cluster.where("other").length], [[], 1]);
          assert.ok(shown(cluster, "n1")?.leftRunning);
          assert.match(shown(cluster, node)?.state ?? "", /^(on|off)line$/);

          restart(cluster, 1);
          change(cluster, hold(cluster, false));
          for (const resource of [...parts, service])
            for (const action of ["stop", "start"] as const)
              assert.equal(cluster.whenDone({ action, resource }, sinceMs), undefined, `${action} ${resource}`);
          assert.deepEqual([fenced(cluster), shown(cluster, node)?.state], [[], "online"]);
        });
      }

      test("and is fenced, after a warning, if that ends first", async () => {
        const cluster = create();
        change(cluster, hold(cluster, true));
        stopFirst(cluster);
        const [danger] = await dangersOf(preview(cluster, hold(cluster, false)), undefined);
        assert.deepEqual([danger.code, danger.subject], ["node-fenced", "n1"]);

        change(cluster, hold(cluster, false));
        assert.deepEqual(fenced(cluster), ["n1"]);
      });

      test("and is powered off, which holds up no other service", () => {
        const cluster = create();
        change(cluster, hold(cluster, true));
        stopFirst(cluster);
        cluster.kill(1);
        cluster.run(LONG_MS);
        change(cluster, [OTHER]);
        assert.match(cluster.where("other").join(), /^n[23]$/);

        restart(cluster, 1);
        change(cluster, hold(cluster, false));
        cluster.run(LONG_MS);
        assert.deepEqual([fenced(cluster), shown(cluster, node)?.state], [[], "online"]);
      });

      test("by a crash, and is fenced", () => {
        const cluster = create();
        change(cluster, hold(cluster, true));
        cluster.silence(1);
        cluster.view([2, 3]);
        cluster.run(LONG_MS);
        assert.deepEqual(fenced(cluster), ["n1"]);
        assert.match(cluster.where(parts[0] ?? "").join(), /^n[23]$/);
      });
    });
  }

  test(`a standby warns of the unmanaged service in ${node}, or names the maintenance that holds it up`, async () => {
    const cluster = create();
    change(cluster, option(cluster, service, "is-managed", "false"));
    assert.equal((await dangersOf(preview(cluster, standby(cluster)), undefined)).length, 1);

    change(cluster, maintenance(cluster, true, node));
    assert.deepEqual(await dangersOf(preview(cluster, standby(cluster)), undefined), []);
    change(cluster, standby(cluster));
    const why = whyLines(cibOf(cluster), clusterStatus(cibOf(cluster)), node === "r1" ? "vm" : "box");
    assert.match(why.join(), new RegExp(`${node} is in maintenance`));
  });
}

test("the managed services of a guest move away before its member leaves it running", () => {
  const cluster = guest();
  change(cluster, [OTHER, locate("other", "r1")]);
  change(cluster, option(cluster, "other", "is-managed", "false"));
  stopFirst(cluster);

  assert.deepEqual([fenced(cluster), cluster.where("vm"), cluster.where("other")], [[], ["n1"], ["r1"]]);
  assert.match(cluster.where("web").join(), /^n[23]$/);
});

for (const isClusterWide of [false, true]) {
  test(`a service that becomes managed in a guest that was left running waits (cluster-wide: ${isClusterWide})`, () => {
    const cluster = guest();
    const hold = (isOn: boolean) =>
      isClusterWide ? maintenance(cluster, isOn) : option(cluster, "web", "is-managed", `${!isOn}`);
    change(cluster, [OTHER, locate("other", "r1")]);
    change(cluster, [...option(cluster, "other", "is-managed", "false"), ...hold(true)]);
    stopFirst(cluster);
    change(cluster, hold(false));

    assert.deepEqual([fenced(cluster), cluster.where("web")], [[], ["r1"]]);
    assert.deepEqual(
      cluster.events.filter(({ severity }) => severity === "error"),
      [],
    );
  });
}

describe("a break from which a node has returned unfenced does not get it fenced by", () => {
  const steps: Record<string, (cluster: Cluster) => void> = {
    "a stop of its only owner": (cluster) => {
      cluster.input(1, { type: "attribute", name: "maintenance", value: "true" });
      cluster.run(500);
      stopFirst(cluster);
    },
    "the maintenance of the cluster": (cluster) => {
      change(cluster, maintenance(cluster, true));
      change(cluster, maintenance(cluster, false));
    },
  };
  for (const [name, step] of Object.entries(steps)) {
    test(name, () => {
      const cluster = remote(ownedOnlyBy("n1"));
      cluster.devices.set("power", "fails");
      cluster.cut.add(1);
      cluster.run(2 * SETTLE_MS);
      assert.equal(shown(cluster, "r1")?.state, "unclean");
      cluster.cut.clear();
      cluster.run(4 * SETTLE_MS);
      cluster.devices.clear();
      assert.equal(shown(cluster, "r1")?.state, "online");

      step(cluster);
      assert.deepEqual([fenced(cluster), cluster.where("web")], [[], ["r1"]]);
    });
  }
});

for (const isInMaintenance of [false, true]) {
  test(`a member that has left only a connection is not fenced (node in maintenance: ${isInMaintenance})`, async () => {
    const cluster = remote();
    if (isInMaintenance) change(cluster, maintenance(cluster, true, "r1"));
    change(cluster, maintenance(cluster, true));
    stopFirst(cluster);

    const { before, after } = preview(cluster, maintenance(cluster, false));
    assert.deepEqual(await dangersOf({ before, after }, undefined), []);
    assert.ok(!planChange(before, after).actions.some(({ verb }) => verb.startsWith("Fence")));
    change(cluster, maintenance(cluster, false));
    assert.deepEqual([fenced(cluster), shown(cluster, "r1")?.state], [[], "online"]);
  });
}

/** Records a key of r1, as its join does. */
function withKey(cluster: RemoteCluster): RemoteCluster {
  const key = secretRecordEdit(cibOf(cluster), remoteKeyName("r1"), { revision: "0".repeat(32), changedEpochMs: 0 });
  change(cluster, [key], `${SECRET_REQUEST}1`);
  return cluster;
}

test("the stop of the last member is a danger only for a disconnected node without a record", () => {
  const cluster = withKey(remote());
  assert.deepEqual(restartDangers(cibOf(cluster)), []);
  change(cluster, option(cluster, "r1", "target-role", "Stopped"));
  assert.deepEqual(restartDangers(cibOf(cluster)), []);

  const removal = clusterRecordEdit(cibOf(cluster), `${REMOTE_STOP.name}r1`, undefined);
  assert.equal(restartDangers(preview(cluster, [removal]).after).length, 1);
});

test("the fence of a node that was disabled in maintenance is announced after a restart of all members", async () => {
  const cluster = withKey(remote());
  change(cluster, maintenance(cluster, true));
  change(cluster, option(cluster, "r1", "target-role", "Stopped"));
  restart(cluster, ...MEMBERS);
  assert.equal((await dangersOf(preview(cluster, maintenance(cluster, false)), undefined)).length, 1);
  change(cluster, maintenance(cluster, false));
  assert.match(cluster.events.find(({ code }) => code === "fence-begins")?.text ?? "", /disabled/);
});

test("a node gets a new address as its maintenance advises", () => {
  const cluster = remote();
  assert.match(orThrow(maintenanceEdits(cibOf(cluster), true, "r1")).notes.join(), /systole resource stop r1/);
  change(cluster, maintenance(cluster, true, "r1"));
  change(cluster, option(cluster, "r1", "target-role", "Stopped"));
  assert.match(nodeLabel(shown(cluster, "r1") ?? assert.fail()).text, /maintenance/);
  assert.match(orThrow(maintenanceEdits(cibOf(cluster), false, "r1")).summary, /not connected/);
  cluster.port = 4000;
  cluster.breakLinks();
  cluster.run(LONG_MS);

  change(cluster, option(cluster, "r1", "port", "4000", "instance_attributes"));
  change(cluster, option(cluster, "r1", "target-role", "Started"));
  change(cluster, maintenance(cluster, false, "r1"));
  assert.deepEqual([fenced(cluster), shown(cluster, "r1")?.state, cluster.where("web")], [[], "online", ["r1"]]);
});

test("replicas that were deleted in maintenance are stopped without a fence after a restart of all members", () => {
  const cluster = new BundleCluster();
  const path = [...RESOURCES, { name: "bundle", id: "box" }, { name: "podman" }];
  change(cluster, maintenance(cluster, true));
  change(cluster, [{ edit: "set", path, attributes: { replicas: "1" } }]);
  for (const member of MEMBERS) cluster.input(member, { type: "shutdown" });
  cluster.run(SETTLE_MS);
  // The new processes reuse the ids of the links.
  for (const { links } of cluster.containers.values()) links.fill({ member: 1, link: -1 });
  restart(cluster, ...MEMBERS);

  change(cluster, maintenance(cluster, false));
  assert.deepEqual(
    [cluster.whenEvent({ code: "fence-begins" }), cluster.stopped.sort()],
    [undefined, ["box-1", "box-2"]],
  );
});

for (const hasMoved of [false, true]) {
  test(`the restart of a connection ends, and disturbs no service (after a move: ${hasMoved})`, () => {
    const cluster = remote();
    if (hasMoved) change(cluster, standby(cluster));
    const sinceMs = cluster.nowMs;
    change(cluster, orThrow(restartEdits(cibOf(cluster), "r1", "now")).edits);

    assert.notEqual(cluster.whenEvent({ code: "remote-connected" }, sinceMs), undefined);
    assert.ok(!isRestartDue(cibOf(cluster), new Set(["r1"])));
    assert.equal(cluster.count({ action: "stop", resource: "web" }), 0);
  });
}

type Hold = (cluster: Cluster, isOn: boolean) => readonly CibEdit[];

const unmanaged =
  (id: string): Hold =>
  (cluster, isOn) =>
    option(cluster, id, "is-managed", `${!isOn}`);
const inMaintenance =
  (node?: string): Hold =>
  (cluster, isOn) =>
    maintenance(cluster, isOn, node);
const groupedGuest = () => new RemoteCluster(configuration({ connection: `<group id="g">${GUEST}</group>` })).form();

/** Each case creates a cluster, and has the holds that are in force during the reboot. */
const REBOOTS: Record<string, [() => RemoteCluster, ...Hold[]]> = {
  "a guest on a member in maintenance": [guest, inMaintenance("n1")],
  "a guest with an unmanaged machine": [guest, unmanaged("vm")],
  "a guest in maintenance with an unmanaged machine": [guest, unmanaged("vm"), inMaintenance("r1")],
  "a guest in maintenance with an unmanaged group": [groupedGuest, unmanaged("g"), inMaintenance("r1")],
  "a node with an unmanaged connection": [remote, unmanaged("r1")],
  "a node in the maintenance of the cluster": [remote, inMaintenance()],
};

for (const [name, [create, ...holds]] of Object.entries(REBOOTS)) {
  for (const way of ["cleanly", "after a long power cut"]) {
    test(`${name} boots ${way} with its service, and nothing is started or stopped`, () => {
      const cluster = create();
      cluster.form();
      for (const hold of holds) change(cluster, hold(cluster, true));
      const sinceMs = cluster.nowMs;
      const service = cluster.node(4).services.get("web") ?? assert.fail();

      if (way === "cleanly") cluster.tellDaemon({ type: "shutdown", keepsServices: false });
      else cluster.silence(4);
      cluster.run(way === "cleanly" ? 3_000 : 2 * LONG_MS);
      cluster.startDaemon({ boots: true });
      cluster.node(4).services.set("web", service);
      cluster.run(2 * SETTLE_MS);
      assert.deepEqual(cluster.where("web"), ["r1"]);
      assert.equal(shown(cluster, "r1")?.state, "online");
      assert.notEqual(cluster.whenEvent({ code: "remote-connected" }, sinceMs), undefined);

      for (const hold of holds) change(cluster, hold(cluster, false));
      cluster.run(LONG_MS);
      assert.deepEqual([fenced(cluster), shown(cluster, "r1")?.state], [[], "online"]);
      for (const resource of ["web", "vm"]) assert.equal(cluster.count({ action: "stop", resource }, sinceMs), 0);
    });
  }
}

for (const keepsServices of [false, true]) {
  for (const [name, hold] of Object.entries({ nothing: undefined, r1: inMaintenance("r1"), web: unmanaged("web") })) {
    for (const end of ["it returns", "another one reaches it"]) {
      test(`the only member that reaches a node stops, until ${end} (keeps: ${keepsServices}, held: ${name})`, () => {
        const cluster = remote();
        if (hold) change(cluster, hold(cluster, true));
        cluster.cut.add(2).add(3);
        if (keepsServices) cluster.input(1, { type: "attribute", name: "maintenance", value: "true" });
        cluster.run(100);
        stopFirst(cluster);
        assert.match(cluster.where("web").join(), keepsServices || hold ? /^r1$/ : /^n[23]$/);

        if (end === "it returns") restart(cluster, 1);
        else cluster.cut.delete(3);
        cluster.run(LONG_MS);
        assert.deepEqual([fenced(cluster), shown(cluster, "r1")?.state, cluster.where("web")], [[], "online", ["r1"]]);
        if (keepsServices || hold) assert.equal(cluster.count({ action: "stop", resource: "web" }), 0);
      });
    }
  }
}
