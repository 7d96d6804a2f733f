// Tests the watchdog lease of a remote node. The members are fenced by a power switch.
//
// `RemoteCluster` (remote-cluster.ts) has the members n1 to n3, and the remote node r1, whose node id is 4. The owner
// of r1 is the member that holds its connection. The members in `cut` cannot reach r1. `doubles` lists each start of
// web while it ran on another node. `resetsMs` has the times at which the watchdog has reset r1.

import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { maintenanceEdits } from "../../../../runtime/model/edits/cluster.ts";
import { promiseOfNode } from "../../../../runtime/model/watchdog.ts";
import { configuration, DETECTION_MS, ownedOnlyBy, prefer, RemoteCluster, SETTLE_MS } from "./remote-cluster.ts";

/** The default watchdog timeout. */
const TOTAL_MS = 15_000;
const LONG_MS = 60_000;

const device = (id: string, type: string, hosts: string): string =>
  `<primitive id="${id}" class="stonith" type="${type}"><instance_attributes id="${id}-a"><nvpair id="${id}-hosts" name="pcmk_host_list" value="${hosts}"/></instance_attributes></primitive>`;

function create(constraints = prefer("r1", "n2")): RemoteCluster {
  const devices = device("power", "systole:dummy", "n1 n2 n3") + device("dog", "systole:watchdog", "r1");
  return new RemoteCluster(configuration({ devices, constraints }));
}

/** `web` runs on r1, which n2 owns. n1 is the coordinator. */
function running(constraints?: string): RemoteCluster {
  const cluster = create(constraints).form();
  assert.deepEqual(cluster.where("web"), ["r1"]);
  assert.equal(promisedMs(cluster), TOTAL_MS);
  return cluster;
}

/** The time within which r1 has promised to be reset, as the CIB records it. */
function promisedMs(cluster: RemoteCluster): number | undefined {
  return promiseOfNode(cluster.node(3).machine.cib, "r1")?.totalMs;
}

function edit(cluster: RemoteCluster, ...edits: object[]): void {
  cluster.input(3, {
    type: "change",
    request: { id: `at-${cluster.nowMs}`, who: "test", why: "test", edits },
  } as never);
  cluster.run(SETTLE_MS);
}

function setProperty(cluster: RemoteCluster, name: string, value: string): void {
  const set = [{ name: "configuration" }, { name: "crm_config" }, { name: "cluster_property_set", id: "o" }];
  edit(cluster, { edit: "set", path: [...set, { name: "nvpair", id: name }], attributes: { name, value } });
}

function assertNotReset(cluster: RemoteCluster): void {
  cluster.run(LONG_MS);
  assert.deepEqual(cluster.resetsMs, []);
  assert.deepEqual(cluster.where("web"), ["r1"]);
  assert.equal(cluster.count({ action: "start", resource: "web" }), 1);
}

/** Asserts that r1 is reset once, and that `web` then runs on a member. Returns the time of that start. */
function assertRecoveredAfterReset(cluster: RemoteCluster): number {
  cluster.run(LONG_MS, () => cluster.count({ action: "start", resource: "web" }) > 1);
  assert.equal(cluster.resetsMs.length, 1);
  assert.match(cluster.where("web").join(), /^n\d$/);
  assert.deepEqual(cluster.doubles, []);
  return cluster.nowMs;
}

describe("a remote node is reset before its services start elsewhere", () => {
  test("if it is cut off", () => {
    const cluster = running();
    const cutMs = cluster.nowMs;
    for (const member of [1, 2, 3]) cluster.cut.add(member);

    const tookMs = assertRecoveredAfterReset(cluster) - cutMs;
    assert.ok(tookMs < DETECTION_MS + TOTAL_MS * 1.02 + 500, `${tookMs} ms`);
  });

  test("even if the failure of its connection expires meanwhile", () => {
    const cluster = running();
    const connection = [{ name: "configuration" }, { name: "resources" }, { name: "primitive", id: "r1" }];
    const path = [...connection, { name: "instance_attributes", id: "p" }, { name: "nvpair", id: "p1" }];
    edit(cluster, { edit: "set", path, attributes: { name: "reconnect_interval", value: "5s" } });
    for (const member of [1, 2, 3]) cluster.cut.add(member);

    assertRecoveredAfterReset(cluster);
    assert.equal(cluster.whenEvent({ code: "no-such-member" }), undefined);
  });

  test("if its only possible owner has lost it, while the coordinator still renews its lease", () => {
    const cluster = running(ownedOnlyBy("n2"));
    cluster.cut.add(2);
    assertRecoveredAfterReset(cluster);
  });

  test("if a member that the others have lost goes on renewing its lease", () => {
    const cluster = running();
    cluster.devices.set("power", "fails");
    cluster.cut.add(2).add(3);
    cluster.view([2, 3]);
    cluster.run(LONG_MS);
    assert.deepEqual([cluster.resetsMs, cluster.where("web")], [[], ["r1"]]);
    assert.equal(cluster.whenEvent({ code: "fenced", node: "r1" }), undefined);

    cluster.devices.set("power", "works");
    cluster.run(LONG_MS * 5, () => cluster.resetsMs.length > 0);
    assertRecoveredAfterReset(cluster);
  });

  test("if an operator fences it", () => {
    const cluster = running();
    const request = { id: "fence", who: "test", request: "fence", node: "r1", action: "reboot" } as const;
    cluster.input(3, { type: "request", request });
    assertRecoveredAfterReset(cluster);
  });

  test("if it is cut off after the timeout was shortened", () => {
    const cluster = running();
    setProperty(cluster, "stonith-watchdog-timeout", "60s");
    assert.equal(promisedMs(cluster), 60_000);
    setProperty(cluster, "stonith-watchdog-timeout", "10s");
    assert.equal(promisedMs(cluster), 10_000);

    for (const member of [1, 2, 3]) cluster.cut.add(member);
    assertRecoveredAfterReset(cluster);
  });
});

describe("a remote node is not reset", () => {
  for (const [role, member] of [
    ["coordinator", 1],
    ["owner", 2],
  ] as const) {
    test(`while the fence of its lost ${role} takes longer than the lease`, () => {
      const cluster = running();
      cluster.devices.set("power", "fails");
      cluster.silence(member);
      cluster.run(1_000);
      cluster.view([1, 2, 3].filter((id) => id !== member));
      cluster.run(2 * TOTAL_MS);
      cluster.devices.set("power", "works");
      assertNotReset(cluster);
    });
  }

  test("while the coordinator hangs", () => {
    const cluster = running();
    cluster.silence(1);
    assertNotReset(cluster);
  });

  test("by a restart of its daemon, which keeps the services", () => {
    const cluster = running();
    cluster.tellDaemon({ type: "shutdown", keepsServices: true });
    cluster.run(SETTLE_MS, () => cluster.node(4).exit !== undefined);
    assert.equal(cluster.node(4).exit?.code, 0);
    assert.equal(promisedMs(cluster), undefined);

    cluster.run(TOTAL_MS);
    cluster.startDaemon();
    assertNotReset(cluster);
    assert.equal(promisedMs(cluster), TOTAL_MS);
  });

  test("by a stop of its daemon in its own maintenance", () => {
    const cluster = running();
    const result = maintenanceEdits(cluster.node(3).machine.cib, true, "r1");
    edit(cluster, ...("edits" in result ? result.edits : assert.fail(result.refused)));
    cluster.tellDaemon({ type: "shutdown", keepsServices: false });
    assertNotReset(cluster);
    assert.equal(cluster.node(4).exit?.code, 0);
  });

  test("when all members stop in maintenance", () => {
    const cluster = running();
    setProperty(cluster, "maintenance-mode", "true");
    for (const member of [1, 2, 3]) cluster.input(member, { type: "shutdown" });
    assertNotReset(cluster);
    assert.equal(cluster.count({ action: "leave" }), 3);
  });

  test("when it is cut off after the device was removed", () => {
    const cluster = running();
    edit(cluster, {
      edit: "delete",
      path: [{ name: "configuration" }, { name: "resources" }, { name: "primitive", id: "dog" }],
    });
    assert.ok(!cluster.xml(1).includes('name="systole-watchdog"'));

    for (const member of [1, 2, 3]) cluster.cut.add(member);
    assertNotReset(cluster);
  });

  test("when it is cut off with nothing running, and it returns by itself", () => {
    const cluster = running();
    setProperty(cluster, "stop-all-resources", "true");
    for (const member of [1, 2, 3]) cluster.cut.add(member);
    cluster.run(LONG_MS);
    cluster.cut.clear();
    setProperty(cluster, "stop-all-resources", "false");
    cluster.run(LONG_MS);
    assert.deepEqual([cluster.resetsMs, cluster.where("web")], [[], ["r1"]]);
  });
});

test("after a reboot, nothing starts there without a lease", () => {
  const cluster = running();
  cluster.refusesLeases = true;
  cluster.startDaemon({ boots: true });
  cluster.run(2 * SETTLE_MS);
  assert.equal(cluster.owner, 2);
  assert.deepEqual(cluster.where("web"), []);

  cluster.refusesLeases = false;
  cluster.run(SETTLE_MS);
  assert.deepEqual(cluster.where("web"), ["r1"]);
  assert.equal(cluster.xml(1).includes("fail-count-web"), false);
});

const ONLY_REMOTE = `<rsc_location id="remote" rsc="web"><rule id="members" score="-INFINITY"><expression id="member" attribute="#uname" operation="ne" value="r1"/></rule></rsc_location>`;

for (const [what, watchdog] of [
  ["no watchdog", () => ({ problem: "This machine has no /dev/watchdog." })],
  ["a watchdog that is too slow", () => ({ timeoutMs: 30_000 })],
] as const) {
  test(`a node with ${what} gets its service only when it has a usable one again`, () => {
    const cluster = running();
    const usable = cluster.watchdog;
    cluster.watchdog = watchdog;
    cluster.startDaemon({ boots: true });
    cluster.run(LONG_MS);
    assert.deepEqual(cluster.where("web"), ["n1"]);

    cluster.watchdog = usable;
    // Another timeout has the device armed again at once.
    setProperty(cluster, "stonith-watchdog-timeout", "20s");
    cluster.run(SETTLE_MS);
    assert.deepEqual([promisedMs(cluster), cluster.where("web")], [20_000, ["r1"]]);
  });

  test(`a node with ${what} runs what no other can, is reported, and never counts as fenced`, () => {
    const cluster = running(prefer("r1", "n2") + ONLY_REMOTE);
    cluster.watchdog = watchdog;
    cluster.startDaemon({ boots: true });
    cluster.run(2 * SETTLE_MS);
    assert.deepEqual([promisedMs(cluster), cluster.where("web")], [undefined, ["r1"]]);
    assert.ok(cluster.whenEvent({ code: "watchdog-unusable", node: "r1" }));

    for (const member of [1, 2, 3]) cluster.cut.add(member);
    cluster.run(LONG_MS);
    assert.deepEqual([cluster.where("web"), cluster.doubles], [["r1"], []]);
  });
}
