// Tests that a rebooted machine needs no fence for its earlier incarnation, and that its new incarnation is not fenced
// in its place.
//
// `Cluster` (cluster.ts) runs whole nodes in virtual time, and the test supplies their views. `doubles` lists each
// start of web while it ran on another node. `start` restarts only a node's process, and `boot` its machine.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Cluster } from "./cluster.ts";

const SETTLE_MS = 3_000;
const CONFIGURATION = `<crm_config><cluster_property_set id="o"><nvpair id="o1" name="stonith-enabled" value="true"/></cluster_property_set></crm_config><nodes/>
<resources><primitive id="power" class="stonith" type="systole:dummy"/><primitive id="web" class="ocf" provider="systole" type="dummy"/></resources>
<constraints><rsc_location id="l" rsc="web" node="n2" score="50"/></constraints>`;

/** `web` runs on n2, whose power goes while its fence device does not answer. */
function lost(): Cluster {
  const cluster = new Cluster(3, CONFIGURATION);
  cluster.start(1, 2, 3);
  cluster.view([1, 2, 3]);
  cluster.run(SETTLE_MS);
  assert.deepEqual(cluster.where("web"), ["n2"]);
  cluster.devices.set("power", "hangs");
  cluster.kill(2);
  cluster.view([1, 3]);
  cluster.run(SETTLE_MS);
  assert.deepEqual(cluster.where("web"), [], "nobody knows that n2 is off");
  return cluster;
}

test("a rebooted node is admitted although its fence has not succeeded, the fence ends, and its services run again", () => {
  const cluster = lost();
  cluster.boot(2);
  cluster.view([1, 2, 3]);
  cluster.devices.set("power", "works");
  const sinceMs = cluster.nowMs;
  cluster.run(120_000);
  assert.equal(
    cluster.whenDone({ action: "power-off", node: "n2" }, sinceMs),
    undefined,
    "the newcomer is not killed for the life before",
  );
  assert.ok(cluster.whenEvent({ code: "fence-note", node: "n2" }, sinceMs) !== undefined);
  assert.equal(cluster.where("web").length, 1);
  assert.deepEqual(cluster.doubles, []);
  assert.deepEqual(cluster.node(1).machine.inFlight, []);
});

test("a process restart within the same boot proves nothing: the earlier incarnation is fenced first", () => {
  const cluster = lost();
  cluster.start(2);
  cluster.view([1, 2, 3]);
  cluster.devices.set("power", "works");
  cluster.run(120_000);
  assert.ok(cluster.whenDone({ action: "power-off", node: "n2" }) !== undefined);
});
