// Tests who owns a remote node, and when it is lost, while its members are worked on or do not reach it.
//
// `RemoteCluster` (remote-cluster.ts) has the members n1 to n3, and the remote node r1, whose node id is 4. The owner
// of r1 is the member that holds its connection. The members in `cut` cannot reach r1. `doubles` lists each start of
// web while it ran on another node.

import assert from "node:assert/strict";
import { describe, test } from "node:test";
import type { NodeId } from "../../../../runtime/kernel/membership/view.ts";
import { keptAddress, LAST_HEARD } from "../../../../runtime/model/cib/remote-nodes.ts";
import { CONSTRAINTS, RESOURCES } from "../../../../runtime/model/cib/sections.ts";
import { clusterStatus } from "../../../../runtime/model/status.ts";
import { remoteState } from "../../../../runtime/services/remote/node-state.ts";
import { EPOCH_MS } from "../cluster.ts";
import {
  CONNECTION,
  configuration,
  DETECTION_MS,
  ownedOnlyBy,
  prefer,
  RemoteCluster,
  SETTLE_MS,
} from "./remote-cluster.ts";

const MEMBERS = [1, 2, 3];
const FAILOVER_MS = DETECTION_MS + 1_000;
const GUEST = `<primitive id="vm" class="ocf" provider="systole" type="dummy">
<meta_attributes id="m"><nvpair id="m1" name="remote-node" value="r1"/></meta_attributes></primitive>`;

const cibOf = (cluster: RemoteCluster) => cluster.node(3).machine.cib;
const fences = (cluster: RemoteCluster) => cluster.count({ action: "power-off", node: "r1" });

/** `web` runs on r1, which n1 owns. n1 is also the coordinator. */
function running(parts: Parameters<typeof configuration>[0] = {}): RemoteCluster {
  const cluster = new RemoteCluster(configuration({ constraints: prefer("r1", "n1"), ...parts })).form();
  assert.deepEqual([cluster.where("web"), cluster.owner], [["r1"], 1]);
  return cluster;
}

function set(cluster: RemoteCluster, name: string, ...members: NodeId[]): void {
  for (const id of members) cluster.input(id, { type: "attribute", name, value: "true" });
  cluster.run(500);
}

function stopKeepingServices(cluster: RemoteCluster): void {
  set(cluster, "maintenance", 1);
  cluster.input(1, { type: "shutdown" });
  cluster.run(SETTLE_MS, () => cluster.node(1).exit !== undefined);
  assert.equal(cluster.node(1).exit?.code, 0);
  cluster.view([2, 3], "left");
}

function loseOwner(cluster: RemoteCluster): void {
  cluster.kill(1);
  cluster.view([2, 3]);
}

function setPort(cluster: RemoteCluster, value: string): void {
  const parameters = [...RESOURCES, { name: "primitive", id: "r1" }, { name: "instance_attributes", id: "p" }];
  const path = [...parameters, { name: "nvpair", id: "port" }];
  const edits = [{ edit: "set", path, attributes: { name: "port", value } }] as const;
  cluster.input(3, { type: "change", request: { id: value, who: "test", why: "test", edits } });
  cluster.run(SETTLE_MS);
}

function assertUndisturbed(cluster: RemoteCluster): void {
  cluster.run(2 * FAILOVER_MS);
  assert.deepEqual([cluster.where("web"), cluster.count({ action: "stop", resource: "web" })], [["r1"], 0]);
  assert.deepEqual([fences(cluster), cluster.whenEvent({ code: "remote-lost" })], [0, undefined]);
  assert.deepEqual(clusterStatus(cibOf(cluster)).failedOperations, []);
}

function assertFencedWithin(cluster: RemoteCluster, withinMs: number): void {
  cluster.run(withinMs);
  assert.deepEqual([fences(cluster), cluster.doubles], [1, []]);
}

const STEPS: Readonly<Record<string, (cluster: RemoteCluster) => void>> = {
  "the maintenance of its owner": (cluster) => set(cluster, "maintenance", 1),
  "the maintenance of all members": (cluster) => set(cluster, "maintenance", ...MEMBERS),
  "the standby of all members": (cluster) => set(cluster, "standby", ...MEMBERS),
  "a stop of its owner that keeps the services": stopKeepingServices,
  "a crash of its owner": loseOwner,
  "the loss of its owner's link": (cluster) => cluster.cut.add(1),
  "the loss of all links but one": (cluster) => cluster.cut.add(1).add(2),
  "a wrong port": (cluster) => setPort(cluster, "3112"),
  "a port that is no number": (cluster) => setPort(cluster, "312l"),
};

describe("a node is undisturbed, and still fails over in time, after", () => {
  for (const [name, step] of Object.entries(STEPS)) {
    test(name, () => {
      const cluster = running();
      step(cluster);
      assertUndisturbed(cluster);

      cluster.silence(4);
      assertFencedWithin(cluster, FAILOVER_MS);
    });
  }
});

test("a silence is counted across a change of owner and coordinator", () => {
  const cluster = running();
  cluster.silence(4);
  cluster.run(3_000);
  loseOwner(cluster);

  assertFencedWithin(cluster, FAILOVER_MS - 3_000);
  assert.notEqual(remoteState(cibOf(cluster), "r1")?.attributes[LAST_HEARD], undefined);
});

// In a new view, the owner reports its attach again, and then the silence. A commit may come between the two.
for (const [coordinator, members] of [
  ["the same", MEMBERS],
  ["another", [2, 3]],
] as const) {
  test(`a new view with ${coordinator} coordinator does not prolong a search that is almost over`, () => {
    const cluster = new RemoteCluster(configuration({ constraints: prefer("r1", "n3") })).form();
    cluster.silence(4);
    cluster.run(DETECTION_MS);
    assert.deepEqual([cluster.owner, cluster.whenEvent({ code: "remote-lost" })], [3, undefined]);

    const deliver = cluster.input.bind(cluster);
    let isDelayed = false;
    cluster.input = (id, input) => {
      const isFromOwner = input.type === "message" && input.from === 3;
      isDelayed ||= isFromOwner && input.message.type === "remote-silent";
      if (isFromOwner && isDelayed) cluster.after(20, () => deliver(id, input));
      else deliver(id, input);
    };
    cluster.view(members, "left");

    cluster.run(400);
    assert.notEqual(cluster.whenEvent({ code: "remote-lost" }), undefined);
  });
}

describe("a move whose target gets no answer, although the daemon has accepted it,", () => {
  /** Moves r1 from n1 to n2, and causes the fault as soon as n1 hears of its successor. */
  function interruptMove(fault: (cluster: RemoteCluster) => void): RemoteCluster {
    const cluster = running();
    const deliver = cluster.input.bind(cluster);
    let isHandedOver = false;
    cluster.input = (id, input) => {
      deliver(id, input);
      if (isHandedOver || input.type !== "link-message" || input.message.type !== "superseded") return;
      isHandedOver = true;
      fault(cluster);
    };

    const path = [...CONSTRAINTS, { name: "rsc_location", id: "prefer" }];
    const edits = [{ edit: "set", path, attributes: { node: "n2" } }] as const;
    cluster.input(3, { type: "change", request: { id: "move", who: "test", why: "test", edits } });
    cluster.run(SETTLE_MS, () => isHandedOver);
    assert.deepEqual([isHandedOver, cluster.owner], [true, 1]);
    return cluster;
  }

  test("does not delay the failover of a dead node", () => {
    const cluster = interruptMove(({ cut }) => cut.add(1).add(2).add(3));
    assertFencedWithin(cluster, FAILOVER_MS);
  });

  test("gets no node fenced that only its former owner reaches", () => {
    const cluster = interruptMove(({ cut }) => cut.add(2).add(3));
    assertUndisturbed(cluster);
    assert.equal(cluster.owner, 1);
  });
});

test("the last sign of life is the last ping before the silence", () => {
  const cluster = running();
  cluster.silence(4);
  const diedEpochMs = EPOCH_MS + cluster.nowMs;

  assertFencedWithin(cluster, FAILOVER_MS);
  const earlierMs = diedEpochMs - Number(remoteState(cibOf(cluster), "r1")?.attributes[LAST_HEARD]);
  assert.ok(earlierMs >= 0 && earlierMs <= 500, `${earlierMs}`);
});

test("a silence is not counted without a primary view", () => {
  const cluster = running({ properties: '<nvpair id="o2" name="no-quorum-policy" value="freeze"/>' });
  for (const id of MEMBERS) cluster.cut.add(id);
  for (const id of MEMBERS) cluster.view([id]);
  cluster.run(2 * DETECTION_MS);

  cluster.view(MEMBERS);
  cluster.run(DETECTION_MS / 2);
  cluster.cut.clear();
  assertUndisturbed(cluster);
});

test("a break just short of the detection time changes nothing", () => {
  const cluster = running();
  for (const id of MEMBERS) cluster.cut.add(id);
  cluster.run(DETECTION_MS - 10);
  cluster.cut.clear();

  assertUndisturbed(cluster);
  assert.equal(cluster.events.filter(({ code }) => code === "remote-connected").length, 1);
});

test("a break just short of the detection time fails no start whose timeout it exceeds", () => {
  const cluster = running({ connection: CONNECTION.replace(`${DETECTION_MS}ms`, "60s") });
  const sinceMs = cluster.nowMs;
  const starts = () => cluster.count({ action: "start", resource: "web" }, sinceMs);
  cluster.agentMs.set("start web", 1_000);
  cluster.node(4).services.delete("web");
  cluster.run(SETTLE_MS, () => starts() > 0);

  for (const id of MEMBERS) cluster.cut.add(id);
  cluster.run(59_990);
  cluster.cut.clear();
  cluster.run(2 * FAILOVER_MS);
  assert.deepEqual([cluster.where("web"), starts(), fences(cluster)], [["r1"], 1, 0]);
});

test("the last sign of life precedes a time in which no member was trying", () => {
  const cluster = running({ constraints: ownedOnlyBy("n1") });
  stopKeepingServices(cluster);
  cluster.run(100);
  cluster.silence(4);
  const diedEpochMs = EPOCH_MS + cluster.nowMs;
  cluster.run(20_000);

  cluster.start(1);
  assertFencedWithin(cluster.form(), FAILOVER_MS);
  const earlierMs = diedEpochMs - Number(remoteState(cibOf(cluster), "r1")?.attributes[LAST_HEARD]);
  assert.ok(earlierMs >= 0 && earlierMs < 1_000, `${earlierMs}`);
});

// A daemon that announces its restart may be silent for longer than the detection time: about 30 s here.
test("an announced restart keeps its allowance under the next owner, and no more", () => {
  const cluster = running();
  cluster.tellDaemon({ type: "shutdown", keepsServices: true });
  cluster.run(500);
  loseOwner(cluster);

  cluster.run(28_000);
  assert.equal(fences(cluster), 0);
  assertFencedWithin(cluster, 3_000);
});

test("a daemon that crashes during a start is not taken over", () => {
  const cluster = running();
  cluster.agentMs.set("start web", 15_000);
  cluster.node(4).services.delete("web");
  cluster.run(2_000);
  cluster.cut.add(1);
  cluster.startDaemon();

  assertFencedWithin(cluster, FAILOVER_MS);
});

test("a member that the constraints exclude does not save the node", () => {
  const cluster = running({ constraints: ownedOnlyBy("n1") });
  cluster.cut.add(1);
  assertFencedWithin(cluster, FAILOVER_MS);
});

test("the services keep running when the only allowed member stops without its own", () => {
  const cluster = running({ constraints: ownedOnlyBy("n1") });
  stopKeepingServices(cluster);
  assertUndisturbed(cluster);

  cluster.start(1);
  assertUndisturbed(cluster.form());
  cluster.silence(4);
  assertFencedWithin(cluster, FAILOVER_MS);
});

test("a new port is used once the daemon answers there", () => {
  const cluster = running();
  setPort(cluster, "3200");
  assert.equal(keptAddress(cibOf(cluster), "r1")?.port, 3121);
  assert.notEqual(cluster.whenEvent({ code: "remote-address-kept" }), undefined);

  cluster.port = 3200;
  cluster.breakLinks();
  assertUndisturbed(cluster);
  assert.equal(keptAddress(cibOf(cluster), "r1"), undefined);
});

test("a node that does not return with the members is waited for only once", () => {
  const cluster = new RemoteCluster(configuration());
  cluster.silence(4);
  cluster.view(MEMBERS);
  cluster.run(DETECTION_MS - 1_000);
  assert.deepEqual([fences(cluster), cluster.where("web")], [0, []]);

  assertFencedWithin(cluster, 2_000);
  assert.match(cluster.where("web").join(), /^n\d$/);
});

describe("a guest", () => {
  const runningGuest = () => running({ connection: GUEST, constraints: prefer("vm", "n1") });
  const stops = (cluster: RemoteCluster) => cluster.count({ action: "stop", resource: "vm" });

  test("belongs to another member while that of its machine does not reach it", () => {
    const cluster = runningGuest();
    cluster.cut.add(1);
    assertUndisturbed(cluster);
    assert.notEqual(cluster.owner, 1);

    cluster.cut.clear();
    assertUndisturbed(cluster);
    assert.deepEqual([cluster.owner, stops(cluster)], [1, 0]);
  });

  test("that hangs in a reboot is restarted after its connect timeout", () => {
    const cluster = runningGuest();
    cluster.tellDaemon({ type: "shutdown", keepsServices: false });
    cluster.run(59_000);
    assert.equal(stops(cluster), 0);

    cluster.run(2_000);
    cluster.startDaemon({ boots: true });
    cluster.run(3 * SETTLE_MS);
    assert.deepEqual([stops(cluster), cluster.where("web"), cluster.doubles], [1, ["r1"], []]);
  });
});
