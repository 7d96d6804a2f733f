// Tests the coordinator's progress reports for a moving service, in a simulated cluster of two nodes
// (../../cluster.ts).

import assert from "node:assert/strict";
import { test } from "node:test";
import { Cluster } from "../../cluster.ts";

test("a move is reported from beginning to end", () => {
  const options = `<crm_config><cluster_property_set id="o"><nvpair id="o-f" name="stonith-enabled" value="false"/></cluster_property_set></crm_config><nodes/>`;
  const web = `<primitive id="web" class="ocf" provider="systole" type="dummy"/>`;
  const place = (node: string) => `<rsc_location id="l" rsc="web" node="${node}" score="50"/>`;
  const cluster = new Cluster(2, `${options}<resources>${web}</resources><constraints>${place("n1")}</constraints>`);
  cluster.start(1, 2);
  cluster.view([1, 2]);
  cluster.run(3000);
  assert.deepEqual(cluster.where("web"), ["n1"]);
  for (const verb of ["stop", "start"]) cluster.agentMs.set(`${verb} web`, 2000);
  const path = [{ name: "configuration" }, { name: "constraints" }, { name: "rsc_location", id: "l" }];
  const edits = [{ edit: "set", path, attributes: { node: "n2" } }] as const;
  cluster.input(1, { type: "change", request: { id: "move", who: "test", why: "test", edits } });
  const reported = new Set<string>();
  for (let time = 0; time < 60; time++) {
    cluster.run(100);
    for (const { resource, from, to, step } of cluster.node(1).machine.transition?.moves ?? [])
      reported.add(`${resource} ${from} ${to} ${step}`);
  }
  assert.deepEqual([...reported], ["web n1 n2 stopping", "web n1 n2 starting"]);
  assert.deepEqual(cluster.where("web"), ["n2"]);
  assert.equal(cluster.node(1).machine.transition, undefined);
});
