// A node that has missed a primary view can become the coordinator when all who took part in that view have restarted.
//
// `Cluster` (cluster.ts) runs whole nodes in virtual time, and the test supplies their views. `kill` cuts a node's
// power, whereas after `silence` its services keep running. `doubles` lists each start of web while it ran on another
// node.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Cluster } from "./cluster.ts";

test("a stale status of a down node does not count, since the node may have returned", () => {
  const cluster = new Cluster(
    3,
    `<crm_config/><nodes/><resources><primitive id="power" class="stonith" type="systole:dummy"/><primitive id="web" class="ocf" provider="systole" type="dummy"/></resources><constraints><rsc_location id="l" rsc="web" node="n3" score="50"/></constraints>`,
  );
  const formView = (...ids: number[]) => {
    cluster.view(ids);
    cluster.run(30_000);
  };
  const confirm = (node: string) => {
    cluster.input(2, { type: "request", request: { request: "fence-confirm", id: node, who: "test", node } });
    cluster.run(5000);
  };
  cluster.start(1, 2, 3);
  formView(1, 2, 3);
  cluster.kill(3);
  formView(1, 2);
  // n1 is cut off and stops its services, as under a watchdog. It keeps its status, in which n3 is down.
  cluster.devices.set("power", "fails");
  formView(1);
  cluster.boot(3);
  formView(2, 3);
  confirm("n1");
  assert.deepEqual(cluster.where("web"), ["n3"]);

  // n3 hangs with web running, and n2 reboots. Only n1 has a status now, in which n3 is still down.
  cluster.silence(3);
  cluster.boot(2);
  formView(1, 2);
  assert.equal(cluster.node(2).machine.standing?.coordinator, 1);
  assert.deepEqual([cluster.doubles, cluster.where("web")], [[], ["n3"]]);
  cluster.kill(3);
  confirm("n3");
  assert.equal(cluster.where("web").length, 1);
});
