// An operator's fence requests, and their answers. `Cluster` (cluster.ts) runs whole nodes in virtual time.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Cluster } from "./cluster.ts";

const SETTLE_MS = 3_000;
const CONFIGURATION = `<crm_config><cluster_property_set id="o"><nvpair id="a" name="stonith-action" value="off"/></cluster_property_set></crm_config><nodes/>
<resources><primitive id="power" class="stonith" type="systole:dummy"/><primitive id="web" class="ocf" provider="systole" type="dummy"/></resources>
<constraints><rsc_location id="web-on-n2" rsc="web" node="n2" score="50"/></constraints>`;

/** Three nodes that run `web` on n2. */
function running(): Cluster {
  const cluster = new Cluster(3, CONFIGURATION);
  cluster.start(1, 2, 3);
  cluster.view([1, 2, 3]);
  cluster.run(SETTLE_MS);
  return cluster;
}

test("an operator requests a fence on any node, and gets its outcome", () => {
  const cluster = running();
  cluster.input(3, { type: "request", request: { id: "f1", request: "fence", node: "n2", action: "off", who: "op" } });
  cluster.input(3, { type: "request", request: { id: "f2", request: "fence", node: "n9", action: "off", who: "op" } });
  cluster.run(200);
  assert.equal(cluster.answers.get("f1")?.outcome, "done");
  assert.equal(cluster.answers.get("f2")?.outcome, "refused");
  assert.equal(cluster.where("web").length, 1);
});

for (const actions of [
  ["off", "on"],
  ["on", "off"],
] as const) {
  test(`of the overlapping requests ${actions.join(" and ")}, only the fence succeeds`, () => {
    const cluster = running();
    for (const action of actions)
      cluster.input(3, { type: "request", request: { id: action, request: "fence", node: "n2", action, who: "op" } });
    cluster.run(5_000);

    assert.equal(cluster.answers.get("off")?.outcome, "done");
    assert.equal(cluster.answers.get("on")?.outcome, "refused");
  });
}
