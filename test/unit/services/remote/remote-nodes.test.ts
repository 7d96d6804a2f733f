// Tests a remote node through the faults of its link, its owner, its daemon and its machine.
//
// `RemoteCluster` (remote-cluster.ts) has the members n1 to n3, and the remote node r1, whose node id is 4. The owner
// of r1 is the member that holds its connection. The members in `cut` cannot reach r1. `doubles` lists each start of
// web while it ran on another node.

import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { maintenanceEdits } from "../../../../runtime/model/edits/cluster.ts";
import { transientAttribute } from "../../../../runtime/services/attributes/edits.ts";
import type { CoordinatorRequest } from "../../../../runtime/services/messages.ts";
import { CONNECTION, configuration, DETECTION_MS, prefer, RemoteCluster, SETTLE_MS } from "./remote-cluster.ts";

/** `web` runs on r1, which n2 owns. n1 is the coordinator. */
function running(options = {}): RemoteCluster {
  const cluster = new RemoteCluster(configuration({ constraints: prefer("r1", "n2"), ...options })).form();
  assert.deepEqual(cluster.where("web"), ["r1"]);
  assert.equal(cluster.owner, 2);
  return cluster;
}

function change(cluster: RemoteCluster, section: string, name: string, id: string, attributes: Record<string, string>) {
  const path = [{ name: "configuration" }, { name: section }, { name, id }];
  const request = { id: `at-${cluster.nowMs}`, who: "test", why: "test", edits: [{ edit: "set", path, attributes }] };
  cluster.input(3, { type: "change", request } as never);
}

const moveConnection = (cluster: RemoteCluster, node: string) =>
  change(cluster, "constraints", "rsc_location", "prefer", { node });

function request(cluster: RemoteCluster, fields: object): void {
  cluster.input(3, { type: "request", request: { id: "request", who: "test", ...fields } as CoordinatorRequest });
  cluster.run(SETTLE_MS);
  assert.equal(cluster.answers.get("request")?.outcome, "done");
}

function setMaintenance(cluster: RemoteCluster, isOn: boolean, node?: string): void {
  const result = maintenanceEdits(cluster.node(3).machine.cib, isOn, node);
  const edits = "edits" in result ? result.edits : assert.fail(result.refused);
  cluster.input(3, { type: "change", request: { id: `at-${cluster.nowMs}`, who: "test", why: "test", edits } });
  cluster.run(SETTLE_MS);
}

/** Asserts that `web` was started once, was never stopped, and is still monitored. */
function assertUndisturbed(cluster: RemoteCluster): void {
  cluster.run(120_000);
  assert.deepEqual(cluster.where("web"), ["r1"]);
  assert.equal(cluster.count({ action: "start", resource: "web" }), 1);
  assert.equal(cluster.count({ action: "stop", resource: "web" }), 0);
  assert.equal(cluster.count({ action: "power-off", node: "r1" }), 0);

  cluster.node(4).services.delete("web");
  cluster.run(SETTLE_MS);
  assert.deepEqual(cluster.where("web"), ["r1"], "its crash is noticed");
  assert.deepEqual(cluster.doubles, []);
}

describe("no service is disturbed", () => {
  test("by a broken link", () => {
    const cluster = running();
    cluster.breakLinks();
    assertUndisturbed(cluster);
  });

  test("by a silence shorter than the timeout", () => {
    const cluster = running();
    cluster.cut.add(2);
    cluster.run(DETECTION_MS / 4);
    cluster.cut.clear();
    assertUndisturbed(cluster);
  });

  test("by a move of the connection", () => {
    const cluster = running();
    moveConnection(cluster, "n3");
    assertUndisturbed(cluster);
    assert.equal(cluster.owner, 3);
  });

  test("by a move to a member that cannot reach the node, which gets it once it can", () => {
    const cluster = running();
    cluster.cut.add(3);
    moveConnection(cluster, "n3");
    cluster.run(120_000);
    assert.notEqual(cluster.owner, 3);
    cluster.cut.clear();
    assertUndisturbed(cluster);
    assert.equal(cluster.owner, 3);
  });

  test("by the loss of the owner", () => {
    const cluster = running();
    cluster.kill(2);
    cluster.view([1, 3]);
    assertUndisturbed(cluster);
  });

  test("by a restart of the daemon that keeps the services", () => {
    const cluster = running();
    cluster.tellDaemon({ type: "shutdown", keepsServices: true });
    cluster.run(2 * DETECTION_MS);
    assert.equal(cluster.node(4).exit?.code, 0);
    cluster.startDaemon();
    assertUndisturbed(cluster);
  });

  test("by a cleanup of everything", () => {
    const cluster = running();
    request(cluster, { request: "cleanup" });
    assertUndisturbed(cluster);
  });

  test("by a daemon that remembers a later epoch than the cluster", () => {
    const cluster = new RemoteCluster(configuration());
    cluster.ownership = { epoch: 2 ** 50, owner: "n9" };
    cluster.startDaemon();
    cluster.form().run(60_000);
    assert.deepEqual(cluster.where("web"), ["r1"]);
    assert.equal(cluster.count({ action: "power-off" }), 0);
  });
});

describe("a slow start runs once", () => {
  function starting(owner: string): RemoteCluster {
    const cluster = new RemoteCluster(configuration({ constraints: prefer("r1", owner) }));
    cluster.agentMs.set("start web", 8_000);
    cluster.view([1, 2, 3]);
    cluster.run(SETTLE_MS, () => cluster.where("web").length > 0);
    assert.deepEqual(cluster.where("web"), ["r1"]);
    return cluster;
  }

  test("if the link breaks", () => {
    const cluster = starting("n2");
    cluster.breakLinks();
    cluster.agentMs.clear();
    assertUndisturbed(cluster);
  });

  test("if the coordinator is its owner and dies, even though it would now be placed elsewhere", () => {
    const cluster = starting("n1");
    cluster.kill(1);
    cluster.view([2, 3]);
    change(cluster, "constraints", "rsc_location", "web-r1", { node: "n3" });
    cluster.run(60_000);
    assert.deepEqual(cluster.where("web"), ["n3"]);
    assert.equal(cluster.count({ action: "start", node: "r1" }), 1);
    assert.equal(cluster.count({ action: "power-off", node: "r1" }), 0);
    assert.deepEqual(cluster.doubles, []);
  });
});

describe("a remote node is fenced before its services recover, and returns by itself", () => {
  // Asserts that r1 is fenced within this time and before web starts, and that web returns once r1 has booted.
  function assertFenced(cluster: RemoteCluster, withinMs: number): void {
    const sinceMs = cluster.nowMs;
    cluster.run(withinMs);
    const fencedMs = cluster.whenDone({ action: "power-off", node: "r1" }, sinceMs) ?? assert.fail("not fenced");
    assert.ok((cluster.whenDone({ action: "start", resource: "web" }, sinceMs) ?? 0) > fencedMs);

    cluster.run(300_000);
    assert.equal(cluster.whenEvent({ code: "start-failed" }, fencedMs + 1), undefined);
    cluster.cut.clear();
    cluster.startDaemon({ boots: true });
    cluster.run(SETTLE_MS);
    assert.deepEqual(cluster.where("web"), ["r1"]);
    assert.equal(cluster.count({ action: "power-off" }), 1);
    assert.deepEqual(cluster.doubles, []);
  }

  test("after a silence", () => {
    const cluster = running();
    for (const id of [1, 2, 3]) cluster.cut.add(id);
    assertFenced(cluster, DETECTION_MS + 500);
    assert.notEqual(cluster.whenEvent({ code: "remote-lost", node: "r1" }), undefined);
  });

  test("after a crash of its daemon", () => {
    const cluster = running();
    cluster.startDaemon();
    assertFenced(cluster, 1_000);
  });

  test("if its connection has no monitor", () => {
    const cluster = running({ connection: CONNECTION.replace(/<operations>.*<\/operations>/, "") });
    cluster.silence(4);
    assertFenced(cluster, 30_500);
    assert.notEqual(cluster.whenEvent({ code: "remote-lost", node: "r1" }), undefined);
  });

  test("with reconnect_interval", () => {
    const parameters = `<instance_attributes id="p"><nvpair id="p1" name="reconnect_interval" value="60s"/></instance_attributes>`;
    const cluster = running({ connection: CONNECTION.replace("<operations>", `${parameters}<operations>`) });
    cluster.silence(4);
    assertFenced(cluster, DETECTION_MS + 500);
  });

  test("on request", () => {
    const cluster = running();
    cluster.input(3, {
      type: "request",
      request: { id: "fence", who: "test", request: "fence", node: "r1", action: "reboot" },
    });
    assertFenced(cluster, 1_000);
  });

  test("if it runs a service when the cluster starts, but cannot be reached", () => {
    const cluster = new RemoteCluster(configuration());
    cluster.node(4).services.set("web", "running");
    cluster.silence(4);
    cluster.view([1, 2, 3]);
    assertFenced(cluster, 200_000);
  });
});

test("a service that runs there when the cluster starts is found, and not started a second time", () => {
  const cluster = new RemoteCluster(configuration().replace('node="r1" score="500"', 'node="n1" score="500"'));
  cluster.node(4).services.set("web", "running");
  cluster.form();
  assert.deepEqual(cluster.where("web"), ["n1"]);
  assert.deepEqual(cluster.doubles, []);
});

test("a daemon that is stopped has its services moved first, is not fenced, and gets them back", () => {
  const cluster = running();
  cluster.tellDaemon({ type: "shutdown", keepsServices: false });
  cluster.run(300_000);
  assert.equal(cluster.node(4).exit?.code, 0);
  assert.match(cluster.where("web").join(), /^n\d$/);

  cluster.startDaemon();
  cluster.run(SETTLE_MS);
  assert.deepEqual(cluster.where("web"), ["r1"]);
  assert.equal(cluster.count({ action: "power-off" }), 0);
  assert.equal(cluster.whenEvent({ code: "start-failed" }), undefined);
});

for (const [node, downMs] of [
  ["r1", 60_000],
  [undefined, 60_000],
  [undefined, 1_000],
] as const) {
  test(`a daemon that is stopped for ${downMs} ms in the maintenance of ${node ?? "the cluster"} leaves its service, and is not fenced`, () => {
    const cluster = running();
    setMaintenance(cluster, true, node);
    cluster.tellDaemon({ type: "shutdown", keepsServices: false });
    cluster.run(downMs);
    assert.equal(cluster.node(4).exit?.code, 0);

    cluster.startDaemon();
    cluster.run(SETTLE_MS);
    setMaintenance(cluster, false, node);
    assertUndisturbed(cluster);
  });
}

test("a restarted daemon monitors its services at once", () => {
  const cluster = new RemoteCluster(configuration().replace('interval="1s"', 'interval="1h"')).form();
  cluster.tellDaemon({ type: "shutdown", keepsServices: true });
  cluster.run(1_000);
  cluster.startDaemon();

  const calls: string[] = [];
  cluster.onAgentCall = (_, { verb, resource }) => void calls.push(`${verb} ${resource.id}`);
  cluster.run(SETTLE_MS);
  assert.ok(calls.includes("monitor web"));
});

describe("a loss is reported while maintenance pauses the monitors", () => {
  function lostInMaintenance(): RemoteCluster {
    const cluster = running();
    setMaintenance(cluster, true);
    cluster.cut.add(1).add(2).add(3);
    cluster.run(60_000);
    assert.notEqual(cluster.whenEvent({ code: "remote-lost", node: "r1" }), undefined);
    assert.equal(cluster.count({ action: "power-off" }), 0);
    return cluster;
  }

  test("and forgotten if the node is back by its end", () => {
    const cluster = lostInMaintenance();
    cluster.cut.clear();
    cluster.run(SETTLE_MS);
    setMaintenance(cluster, false);
    assertUndisturbed(cluster);
  });

  test("and otherwise the node is fenced then", () => {
    const cluster = lostInMaintenance();
    setMaintenance(cluster, false);
    assert.equal(cluster.count({ action: "power-off", node: "r1" }), 1);
    assert.match(cluster.where("web").join(), /^n\d$/);
    assert.deepEqual(cluster.doubles, []);
  });
});

test("a node that only its owner has lost in maintenance is taken over afterwards", () => {
  const cluster = running();
  setMaintenance(cluster, true);
  cluster.cut.add(2);
  cluster.run(3 * DETECTION_MS);
  setMaintenance(cluster, false);
  assertUndisturbed(cluster);
});

test("a break from which the node has returned does not get it fenced when reconnect_interval is set", () => {
  const parameters = `<instance_attributes id="p"><nvpair id="p1" name="reconnect_interval" value="0"/></instance_attributes>`;
  const cluster = running({ connection: CONNECTION.replace("<operations>", `${parameters}<operations>`) });
  cluster.silence(4);
  cluster.run(DETECTION_MS + SETTLE_MS);
  assert.deepEqual(
    cluster.events.filter(({ text }) => /n\d is shutting down/.test(text)),
    [],
  );
  cluster.startDaemon({ boots: true });
  cluster.run(SETTLE_MS);

  const connection = [{ name: "configuration" }, { name: "resources" }, { name: "primitive", id: "r1" }];
  const path = [...connection, { name: "instance_attributes", id: "p" }, { name: "nvpair", id: "p1" }];
  const edits = [{ edit: "set", path, attributes: { value: "60s" } }] as const;
  cluster.input(3, { type: "change", request: { id: "interval", who: "test", why: "test", edits } });
  cluster.run(SETTLE_MS);
  assert.deepEqual(cluster.where("web"), ["r1"]);
  assert.equal(cluster.count({ action: "power-off" }), 1);
});

test("a machine that reboots within the timeout is not fenced, and its service starts again", () => {
  const cluster = running();
  cluster.startDaemon({ boots: true });
  cluster.run(SETTLE_MS);
  assert.deepEqual(cluster.where("web"), ["r1"]);
  assert.equal(cluster.count({ action: "power-off" }), 0);
});

test("attributes come from its agents and from operators, and outlast its owner", () => {
  const cluster = running();
  cluster.tellDaemon({ type: "attribute", name: "load", value: "7", dampeningMs: 0 });
  request(cluster, { request: "attribute", node: "r1", name: "rack", value: "b", dampeningMs: 0 });
  cluster.kill(2);
  cluster.view([1, 3]);
  cluster.run(SETTLE_MS);

  const { cib } = cluster.node(3).machine;
  assert.deepEqual([transientAttribute(cib, "r1", "load"), transientAttribute(cib, "r1", "rack")], ["7", "b"]);
});

const VM = `<primitive id="vm" class="ocf" provider="systole" type="dummy">
<meta_attributes id="m"><nvpair id="m1" name="remote-node" value="r1"/></meta_attributes></primitive>`;

/** `web` runs on the guest r1, whose machine runs on n2. */
function runningGuest(machine = VM): RemoteCluster {
  const cluster = running({ connection: machine, constraints: prefer("vm", "n2") });
  cluster.onAgentCall = (_, { verb, resource }) => {
    if (resource.id === "vm" && verb === "stop") cluster.kill(4);
    if (resource.id === "vm" && verb === "start") cluster.after(3_000, () => cluster.startDaemon({ boots: true }));
    return undefined;
  };
  return cluster;
}

test("the death of a guest's machine is noticed as soon as its link closes", () => {
  const monitor = '<operations><op id="vm-monitor" name="monitor" interval="1h"/></operations>';
  const cluster = runningGuest(VM.replace("</primitive>", `${monitor}$&`));
  cluster.node(2).services.delete("vm");
  cluster.breakLinks();
  cluster.kill(4);
  cluster.run(2_000);
  assert.equal(cluster.count({ action: "start", resource: "vm" }), 2);
});

test("on-fail=restart-container restarts the machine of a guest, and the default does not", () => {
  for (const [policy, starts] of [
    ["restart", 1],
    ["restart-container", 2],
  ] as const) {
    const cluster = runningGuest();
    const path = [
      { name: "configuration" },
      { name: "resources" },
      { name: "primitive", id: "web" },
      { name: "operations" },
      { name: "op", id: "web-monitor" },
    ];
    const edits = [{ edit: "set", path, attributes: { "on-fail": policy } }] as const;
    cluster.input(3, { type: "change", request: { id: policy, who: "test", why: "test", edits } });
    cluster.run(SETTLE_MS);

    cluster.node(4).services.delete("web");
    cluster.run(60_000);
    assert.equal(cluster.count({ action: "start", resource: "vm" }), starts);
    assert.deepEqual([cluster.where("web"), cluster.doubles], [["r1"], []]);
  }
});

test("no fence device is asked about a guest", () => {
  const cluster = runningGuest();
  cluster.input(3, {
    type: "request",
    request: { id: "off", who: "test", request: "fence", node: "r1", action: "off" },
  });
  cluster.run(SETTLE_MS);
  assert.equal(cluster.answers.get("off")?.outcome, "refused");
  assert.equal(cluster.count({ action: "power-off" }), 0);
});

test("a guest is fenced by a restart of its machine, without a fence device", () => {
  const cluster = runningGuest();
  cluster.silence(4);
  cluster.run(120_000);
  assert.equal(cluster.count({ action: "start", resource: "vm" }), 2);
  assert.deepEqual(cluster.where("web"), ["r1"]);
  assert.equal(cluster.count({ action: "power-off" }), 0);
  assert.equal(cluster.whenEvent({ code: "restless" }), undefined);
  assert.deepEqual(cluster.doubles, []);
});

test("a member that has left in maintenance is not fenced for the connection that it held", () => {
  const cluster = running();
  setMaintenance(cluster, true);
  cluster.input(2, { type: "shutdown" });
  cluster.run(SETTLE_MS, () => cluster.node(2).exit !== undefined);
  cluster.view([1, 3], "left");
  cluster.run(SETTLE_MS);

  setMaintenance(cluster, false);
  assertUndisturbed(cluster);
  assert.equal(cluster.whenEvent({ code: "fence-begins" }), undefined);
});
