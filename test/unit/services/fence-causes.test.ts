// Every fence records why it happened, and every survivor knows it.
//
// `Cluster` (cluster.ts) runs whole nodes in virtual time, and the test supplies their views. After `silence`, a node's
// process is dead or hung, but its services keep running.

import assert from "node:assert/strict";
import { test } from "node:test";
import { CAUSE_EXPIRY_MS } from "../../../runtime/services/fencer/causes.ts";
import type { ServiceRequest } from "../../../runtime/services/messages.ts";
import { Cluster } from "./cluster.ts";

const SETTLE_MS = 3_000;
const ALL = [1, 2, 3];

/** A cluster of three nodes, of which those in `started` run. `web` prefers `home`, and n1 is the coordinator. */
function running(home: string, started = ALL): Cluster {
  const options = `<cluster_property_set id="o"><nvpair id="a" name="stonith-action" value="off"/></cluster_property_set>`;
  const resources = `<primitive id="power" class="stonith" type="systole:dummy"/><primitive id="web" class="ocf" provider="systole" type="dummy"/>`;
  const alerts = `<alerts><alert id="pager" path="systole:log"/></alerts>`;
  const cluster = new Cluster(
    3,
    `<crm_config>${options}</crm_config><nodes/><resources>${resources}</resources><constraints><rsc_location id="l" rsc="web" node="${home}" score="50"/></constraints>${alerts}`,
  );
  cluster.start(...started);
  cluster.view(started);
  cluster.run(SETTLE_MS);
  return cluster;
}

/** The other nodes form a view without `victim`. */
function lose(cluster: Cluster, victim: number, how: "silent" | "unreachable" = "silent"): void {
  cluster.view(
    ALL.filter((id) => id !== victim),
    how,
  );
  cluster.run(SETTLE_MS);
}

/** Asserts the distinct causes in the fencing history of each survivor. */
function assertCauses(cluster: Cluster, victim: number, codes: readonly (string | undefined)[]): void {
  for (const id of ALL.filter((one) => one !== victim)) {
    const history = cluster.node(id).machine.fencingHistory;
    assert.deepEqual([...new Set(history.map(({ cause }) => cause?.code))], codes, `on n${id}`);
  }
}

function ask(cluster: Cluster, request: ServiceRequest): void {
  cluster.input(1, { type: "request", request });
  cluster.run(SETTLE_MS);
}

/** Bans web from its node, and lets the resulting stop fail. */
function failStop(cluster: Cluster): void {
  cluster.onAgentCall = (_node, { verb, resource }) =>
    verb === "stop" && resource.id === "web"
      ? { outcome: "error", code: "generic", reason: "device is busy" }
      : undefined;
  const path = [{ name: "configuration" }, { name: "constraints" }, { name: "rsc_location", id: "l" }];
  const edits = [{ edit: "set", path, attributes: { score: "-INFINITY" } }] as const;
  cluster.input(1, { type: "change", request: { id: "ban", who: "test", why: "move web", edits } });
  cluster.run(SETTLE_MS);
}

function fillDisk(cluster: Cluster, id: number): void {
  cluster.input(id, { type: "persist-failed", id: 0, code: "disk-full", text: "No space left on device." });
  cluster.run(10);
}

for (const how of ["silent", "unreachable"] as const) {
  test(`a node that is ${how}`, () => {
    const cluster = running("n3");
    cluster.silence(3);
    lose(cluster, 3, how);
    assertCauses(cluster, 3, [how]);
  });
}

test("a node that was never seen", () => {
  const cluster = running("n1", [1, 2]);
  cluster.run(60_000);
  assertCauses(cluster, 3, ["never-seen"]);
});

test("a node whose process has restarted", () => {
  const cluster = running("n3");
  cluster.start(3);
  cluster.view(ALL);
  cluster.run(SETTLE_MS);
  assertCauses(cluster, 3, ["restarted"]);
});

for (const victim of [3, 1]) {
  const role = victim === 1 ? "the coordinator" : "a member";

  test(`a failed stop on ${role}, with the agent's reason in history, events and alerts`, () => {
    const cluster = running(`n${victim}`);
    const alerts: string[] = [];
    cluster.onAlertCall = (_node, { alert }) => void (alert?.kind === "fencing" && alerts.push(alert.text));
    failStop(cluster);
    lose(cluster, victim);
    assertCauses(cluster, victim, ["stop-failed"]);
    const events = cluster.events.filter(({ code }) => code === "fence-begins" || code === "fenced");
    assert.ok(alerts.length > 0 && events.length > 1);
    const texts = [cluster.node(2).machine.fencingHistory[0]?.text, ...events.map(({ text }) => text), ...alerts];
    for (const text of texts) assert.match(text ?? "", /web.*device is busy/);
  });

  test(`a full disk on ${role}`, () => {
    const cluster = running(`n${victim}`);
    fillDisk(cluster, victim);
    lose(cluster, victim);
    assertCauses(cluster, victim, ["disk-full"]);
    assert.equal(cluster.events.filter(({ code }) => code === "node-failing").length, 2);
  });

  test(`an operator who fences ${role}`, () => {
    const cluster = running("n2");
    ask(cluster, { id: "f", request: "fence", node: `n${victim}`, action: "off", who: "root" });
    lose(cluster, victim);
    assertCauses(cluster, victim, ["operator"]);
  });
}

test("a fence that fails has its cause, too, and the confirmation follows it in the history", () => {
  const cluster = running("n3");
  cluster.devices.set("power", "fails");
  fillDisk(cluster, 3);
  lose(cluster, 3);
  ask(cluster, { id: "c", request: "fence-confirm", node: "n3", who: "root" });
  assertCauses(cluster, 3, ["disk-full", "confirmed"]);
});

test("a fence that failed long ago is not the cause of a later silence", () => {
  const cluster = running("n3");
  cluster.devices.set("power", "fails");
  ask(cluster, { id: "f", request: "fence", node: "n3", action: "off", who: "root" });
  cluster.devices.delete("power");
  cluster.run(CAUSE_EXPIRY_MS);
  cluster.silence(3);
  lose(cluster, 3);
  assertCauses(cluster, 3, ["operator", "silent"]);
});
