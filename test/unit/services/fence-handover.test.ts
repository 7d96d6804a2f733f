// Tests that an operator's fence request or confirmation survives a change of coordinator, and lasts no longer than it
// should.
//
// `Cluster` (cluster.ts) runs whole nodes in virtual time, and the test supplies their views. After `silence`, a node's
// process is dead or hung, but its services keep running.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Cluster } from "./cluster.ts";

const SETTLE_MS = 3_000;

function running(stonithAction: string, settings = ""): Cluster {
  const options = `<cluster_property_set id="o"><nvpair id="a" name="stonith-action" value="${stonithAction}"/></cluster_property_set>`;
  const power = `<primitive id="power" class="stonith" type="systole:dummy"><instance_attributes id="i">${settings}</instance_attributes></primitive>`;
  const cluster = new Cluster(
    3,
    `<crm_config>${options}</crm_config><nodes/><resources>${power}</resources><constraints/>`,
  );
  cluster.start(1, 2, 3);
  formView(cluster, [1, 2, 3]);
  return cluster;
}

function formView(cluster: Cluster, members: readonly number[]): void {
  cluster.view([...members]);
  cluster.run(SETTLE_MS);
}

function fence(cluster: Cluster, node: string, action: "off" | "reboot"): void {
  cluster.input(2, { type: "request", request: { id: "f", request: "fence", node, action, who: "root" } });
  cluster.run(500);
}

/** Each fence in the history of n2, as "state action cause". */
function history(cluster: Cluster): string[] {
  return cluster.node(2).machine.fencingHistory.map(({ state, action, cause }) => `${state} ${action} ${cause?.code}`);
}

for (const [asked, configured] of [
  ["off", "reboot"],
  ["reboot", "off"],
] as const) {
  test(`${asked} of the coordinator stays that with stonith-action=${configured}`, () => {
    const cluster = running(configured);
    fence(cluster, "n1", asked);
    formView(cluster, [2, 3]);
    assert.deepEqual(history(cluster), [`done ${asked} operator`]);
  });

  test(`${asked} of a member that is lost during the settle time stays that with stonith-action=${configured}`, () => {
    const cluster = running(configured, `<nvpair id="s" name="pcmk_settle_time" value="2s"/>`);
    fence(cluster, "n3", asked);
    formView(cluster, [1, 2]);
    assert.deepEqual(history(cluster), [`done ${asked} operator`]);
  });

  test(`${asked} of the coordinator outlasts a failure of the next one's first attempt`, () => {
    const cluster = running(configured);
    fence(cluster, "n1", asked);
    cluster.devices.set("power", "fails");
    formView(cluster, [2, 3]);
    cluster.devices.delete("power");
    cluster.run(30_000);
    assert.deepEqual([...new Set(history(cluster))], [`failed ${asked} operator`, `done ${asked} operator`]);
  });
}

for (const [victim, survivors] of [
  [3, [1, 2]],
  [1, [2, 3]],
] as const) {
  test(`a request that failed gives neither cause nor action to a crash of n${victim} soon after`, () => {
    const cluster = running("reboot");
    cluster.devices.set("power", "fails");
    fence(cluster, `n${victim}`, "off");
    cluster.run(SETTLE_MS);
    cluster.devices.delete("power");
    cluster.silence(victim);
    formView(cluster, survivors);
    assert.deepEqual(history(cluster), ["failed off operator", "done reboot silent"]);
  });
}
