// Tests the fence race of two partitioned nodes: one has enough of a head start to survive, and the configuration can
// choose which.
//
// `Cluster` (cluster.ts) runs whole nodes in virtual time, and the test supplies their views.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Cluster } from "./cluster.ts";

const SETTLE_MS = 3_000;
/** Most devices cut the power within this time. */
const SWITCHING_MS = 4_000;

/**
 * Partitions the two nodes. Returns how many milliseconds n1 calls the fence device before n2 does: negative if n2 is
 * first. n2 runs `web`, which has this priority.
 */
function leadOfN1(priority: string): number {
  const options = { "stonith-enabled": "true", "priority-fencing-delay": "15s" };
  const set = Object.entries(options).map(
    ([name, value]) => `<nvpair id="o-${name}" name="${name}" value="${value}"/>`,
  );
  const web = `<primitive id="web" class="ocf" provider="systole" type="dummy"><meta_attributes id="web-m"><nvpair id="web-p" name="priority" value="${priority}"/></meta_attributes></primitive>`;
  const cluster = new Cluster(
    2,
    `<crm_config><cluster_property_set id="o">${set.join("")}</cluster_property_set></crm_config><nodes/><resources><primitive id="power" class="stonith" type="systole:dummy"/>${web}</resources><constraints><rsc_location id="l" rsc="web" node="n2" score="50"/></constraints>`,
  );
  cluster.start(1, 2);
  cluster.view([1, 2]);
  cluster.run(SETTLE_MS);
  assert.deepEqual(cluster.where("web"), ["n2"]);
  // Nobody dies, so that it shows when each of them would have killed the other one.
  cluster.devices.set("power", "hangs");
  const switchedMs = new Map<number, number>();
  cluster.beforeEffect = (id, effect) => {
    const isSwitch = effect.type === "plugin-call" && effect.kind === "fence-device" && effect.call.verb === "setPower";
    if (isSwitch && !switchedMs.has(id)) switchedMs.set(id, cluster.nowMs);
    return false;
  };
  cluster.view([1]);
  cluster.view([2]);
  cluster.run(60_000);
  return (switchedMs.get(2) ?? Number.NaN) - (switchedMs.get(1) ?? Number.NaN);
}

test("with priority-fencing-delay the node with the more important resources is first", () => {
  assert.equal(leadOfN1("5"), -15_000);
});

test("if the priorities are equal, the node that runs the services is first, and not both at once", () => {
  assert.ok(leadOfN1("0") < -SWITCHING_MS);
});
