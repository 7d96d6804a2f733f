// Tests a fence device that reports "off" for a live node. Nothing may run twice where the lie is detectable; otherwise
// it is noticed as soon as the node returns.
//
// `Cluster` (cluster.ts) runs whole nodes in virtual time, and the test supplies their views. After `silence`, a node's
// process is dead or hung, but its services keep running. `doubles` lists each start of web while it ran on another
// node. The device `bar` is the liar: in the mode "reads off", it switches nothing and always reports "off".

import assert from "node:assert/strict";
import { test } from "node:test";
import { EXIT } from "../../../runtime/kernel/error-codes.ts";
import { SECRET_REQUEST } from "../../../runtime/model/records/cluster-secrets.ts";
import { FORCED_STOP_MS } from "../../../runtime/services/forced-stops.ts";
import { ALIVE_AFTER_MS, Cluster } from "./cluster.ts";

const SETTLE_MS = 3_000;

function pairs(id: string, values: Readonly<Record<string, string>>): string {
  return Object.entries(values)
    .map(([name, value]) => `<nvpair id="${id}-${name}" name="${name}" value="${value}"/>`)
    .join("");
}

/** Three nodes that run `web` on n2, settled; `bar` is asked to fence before `ipmi`. */
function running(options: Readonly<Record<string, string>> = {}, devices = ["bar", "ipmi"]): Cluster {
  const set = pairs("o", { "stonith-enabled": "true", "stonith-action": "off", ...options });
  const power = devices.map((id, at) => {
    const priority = pairs(id, { priority: `${9 - at}` });
    return `<primitive id="${id}" class="stonith" type="systole:dummy"><instance_attributes id="${id}-i">${priority}</instance_attributes></primitive>`;
  });
  const monitor = `<operations><op id="m" name="monitor" interval="10s" timeout="5s"/></operations>`;
  const web = `<primitive id="web" class="ocf" provider="systole" type="dummy">${monitor}</primitive>`;
  const cluster = new Cluster(
    3,
    `<crm_config><cluster_property_set id="o">${set}</cluster_property_set></crm_config><nodes/><resources>${power.join("")}${web}</resources><constraints><rsc_location id="l" rsc="web" node="n2" score="50"/></constraints>`,
  );
  cluster.start(1, 2, 3);
  cluster.view([1, 2, 3]);
  cluster.run(SETTLE_MS);
  assert.deepEqual(cluster.where("web"), ["n2"]);
  cluster.devices.set("bar", "reads off");
  return cluster;
}

function fence(cluster: Cluster, id: string): void {
  cluster.input(1, { type: "request", request: { id, request: "fence", node: "n2", action: "off", who: "root" } });
}

test("a member that is still reachable after off is not off: the next device fences it, and nothing runs twice", () => {
  const cluster = running();
  fence(cluster, "f1");
  cluster.run(ALIVE_AFTER_MS - 50);
  assert.deepEqual(cluster.where("web"), ["n2"], "nothing is recovered before it is silent");
  cluster.run(2_000);
  const error = cluster.events.find((event) => event.severity === "error" && event.node === "n2");
  assert.match(
    error?.text ?? "",
    /bar reported n2 as off, but n2 was still sending heartbeats.*systole resource cleanup bar/,
  );
  assert.ok(cluster.whenDone({ action: "power-off", node: "n2" }), "the next device was asked");
  cluster.view([1, 3]);
  cluster.run(SETTLE_MS);
  assert.deepEqual(cluster.doubles, []);
  assert.equal(cluster.where("web").length, 1);
});

test("a device that has lied is not used again until a cleanup", () => {
  const cluster = running({}, ["bar"]);
  fence(cluster, "f1");
  cluster.run(2_000);
  assert.match(JSON.stringify(cluster.answers.get("f1")), /bar reported n2 as off/);
  const distrusted = cluster.nodes.flatMap(({ machine }) => machine.distrustedDevices);
  assert.deepEqual(distrusted, [{ device: "bar", target: "n2" }]);
  cluster.devices.set("bar", "works");
  // A node sends such a cleanup itself when a secret arrives. Only an operator's cleanup restores the trust.
  const id = `${SECRET_REQUEST}1`;
  cluster.input(3, { type: "request", request: { id, request: "cleanup", resource: "bar", who: "n3" } });
  cluster.run(50);
  fence(cluster, "f2");
  cluster.run(2_000);
  assert.match(JSON.stringify(cluster.answers.get("f2")), /systole resource cleanup bar/);
  assert.equal(cluster.whenDone({ action: "power-off", node: "n2" }), undefined);
  cluster.input(3, { type: "request", request: { id: "c", request: "cleanup", resource: "bar", who: "root" } });
  cluster.run(50);
  fence(cluster, "f3");
  cluster.run(2_000);
  assert.match(JSON.stringify(cluster.answers.get("f3")), /"done"/);
});

test("when a hung node that counted as off resumes, an error names device and node, and the node stops its services at once", () => {
  const cluster = running();
  cluster.silence(2);
  cluster.view([1, 3]);
  cluster.run(SETTLE_MS);
  assert.equal(cluster.where("web").length, 2, "nobody can know better yet");
  const wokeMs = cluster.nowMs;
  cluster.wake(2);
  cluster.view([1, 2, 3]);
  cluster.run(2 * ALIVE_AFTER_MS + 100);
  const survived = cluster.events.find((event) => event.code === "fence-survived");
  assert.equal(survived?.severity, "error");
  assert.match(survived?.text ?? "", /bar reported n2 as off, but n2 was still sending heartbeats/);
  cluster.run(200);
  assert.equal(cluster.where("web").length, 1, "it runs once again");
  assert.equal(cluster.node(2).exit?.code, EXIT.config);
  assert.ok((cluster.whenDone({ action: "exit", node: "n2" }, wokeMs) ?? Number.NaN) - wokeMs < 2_000);
});

test("a service that does not stop in time on a node that counts as off is killed with the node", () => {
  const cluster = running();
  cluster.onAgentCall = (node, { verb }) => (node === "n2" && verb === "stop" ? "hang" : undefined);
  cluster.silence(2);
  cluster.view([1, 3]);
  cluster.run(SETTLE_MS);
  cluster.wake(2);
  cluster.view([1, 2, 3]);
  cluster.run(FORCED_STOP_MS / 2);
  assert.equal(cluster.where("web").length, 2, "its stop hangs");
  cluster.run(FORCED_STOP_MS);
  assert.match(cluster.node(2).exit?.text ?? "", /web did not stop: .* is killed now/);
  assert.equal(cluster.where("web").length, 1);
});

test("fence-reaction=panic reboots the machine", () => {
  const cluster = running({ "fence-reaction": "panic" });
  let panics = 0;
  cluster.beforeEffect = (id, effect) => {
    if (effect.type === "panic" && id === 2) panics += 1;
    return false;
  };
  cluster.silence(2);
  cluster.view([1, 3]);
  cluster.run(SETTLE_MS);
  cluster.wake(2);
  cluster.view([1, 2, 3]);
  cluster.run(3 * ALIVE_AFTER_MS);
  assert.equal(panics, 1);
});
