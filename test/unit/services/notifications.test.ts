// Tests that clone instances get the notifications of a promotion and of a fence, whenever the plan is replaced.
//
// `Cluster` (cluster.ts) runs whole nodes in virtual time, and the test supplies their views.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Cluster } from "./cluster.ts";

const OPTIONS = `<crm_config><cluster_property_set id="o"><nvpair id="o-f" name="stonith-enabled" value="false"/></cluster_property_set></crm_config><nodes/>`;
const CLONE = `<clone id="c"><meta_attributes id="m"><nvpair id="m1" name="promotable" value="true"/><nvpair id="m2" name="notify" value="true"/></meta_attributes><primitive id="db" class="ocf" provider="systole" type="stateful"/></clone>`;

/**
 * The notifications of the promotion that each node gets. `scoresAtMs`: the times, from the beginning of the promote
 * operation (which takes 500 ms), at which its agent sets another promotion score.
 */
function notificationsOf(scoresAtMs: readonly number[]): string[] {
  const cluster = new Cluster(3, `${OPTIONS}<resources>${CLONE}</resources><constraints/>`);
  cluster.agentMs.set("promote db", 500);
  const notified: string[] = [];
  cluster.onAgentCall = (node, { verb, meta }) => {
    if (verb === "notify" && meta["notify_operation"] === "promote") notified.push(`${node} ${meta["notify_type"]}`);
    if (verb !== "promote") return undefined;
    const id = Number(node.slice(1));
    for (const [at, ms] of scoresAtMs.entries()) {
      cluster.after(ms, () => cluster.input(id, { type: "attribute", name: "master-db", value: `${10 + at}` }));
    }
    return undefined;
  };
  cluster.start(1, 2, 3);
  cluster.view([1, 2, 3]);
  cluster.run(3000);
  for (const { id } of cluster.nodes) cluster.input(id, { type: "attribute", name: "master-db", value: "5" });
  cluster.run(10_000);
  assert.equal(cluster.nodes.filter(({ services }) => services.get("db") === "promoted").length, 1);
  return notified.sort();
}

const EACH_ONCE = ["n1 post", "n1 pre", "n2 post", "n2 pre", "n3 post", "n3 pre"];

for (const scoresAtMs of [[], [0], [50, 400], [495, 500, 505]]) {
  test(`scores set after ${scoresAtMs.join(", ") || "no"} ms: each "pre promote" has its "post promote"`, () => {
    assert.deepEqual(notificationsOf(scoresAtMs), EACH_ONCE);
  });
}

const POWER = `<primitive id="power" class="stonith" type="systole:dummy"><instance_attributes id="p"><nvpair id="p1" name="pcmk_host_list" value="n1,n2,n3"/></instance_attributes></primitive>`;
const FENCED_AND_REPLACED = ["demote", "stop", "promote"].flatMap((name) => [`pre-${name}`, `post-${name}`]);

/**
 * The notifications that n3 gets after `fault` has hit n2, which was promoted. A repeated pre-notification counts once.
 */
function notifiedAfter(fault: (cluster: Cluster) => void): string[] {
  const cluster = new Cluster(3, `<crm_config/><nodes/><resources>${POWER}${CLONE}</resources><constraints/>`);
  cluster.start(1, 2, 3);
  cluster.view([1, 2, 3]);
  cluster.run(3000);
  for (const [at, value] of ["5", "9", "1"].entries())
    cluster.input(at + 1, { type: "attribute", name: "master-db", value });
  cluster.run(3000);
  assert.equal(cluster.node(2).services.get("db"), "promoted");
  const notified: string[] = [];
  cluster.onAgentCall = (node, { verb, meta }) => {
    const name = `${meta["notify_type"]}-${meta["notify_operation"]}`;
    const isRepeated = name.startsWith("pre-") && notified.at(-1) === name;
    if (verb === "notify" && node === "n3" && !isRepeated) notified.push(name);
    return undefined;
  };
  fault(cluster);
  cluster.run(3000);
  assert.equal(cluster.node(1).services.get("db"), "promoted");
  return notified;
}

test("the fence of a promoted instance that still runs is announced, whenever the new view comes", () => {
  // From before the end of the fence until after the promotion.
  for (let viewAfterMs = 10; viewAfterMs <= 55; viewAfterMs += 3) {
    const notified = notifiedAfter((cluster) => {
      cluster.input(2, { type: "attribute", name: "terminate", value: "true" });
      cluster.run(3000, () => !cluster.node(2).up);
      cluster.after(viewAfterMs, () => cluster.view([1, 3]));
    });
    assert.deepEqual(notified, FENCED_AND_REPLACED, `the view comes after ${viewAfterMs} ms`);
  }
});

test("an operator's confirmation is announced like the fence that has failed", () => {
  const notified = notifiedAfter((cluster) => {
    cluster.devices.set("power", "fails");
    cluster.kill(2);
    cluster.view([1, 3]);
    cluster.run(10_000);
    assert.equal(cluster.node(1).services.get("db"), "running");
    cluster.input(1, { type: "request", request: { id: "r", request: "fence-confirm", node: "n2", who: "test" } });
  });
  assert.deepEqual(notified, FENCED_AND_REPLACED);
});
