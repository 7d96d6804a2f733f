// Tests that clone instances are notified before a promotion and once after it, whatever is set meanwhile.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Cluster } from "./cluster.ts";

const OPTIONS = `<crm_config><cluster_property_set id="o"><nvpair id="o-f" name="stonith-enabled" value="false"/></cluster_property_set></crm_config><nodes/>`;
const CLONE = `<clone id="c"><meta_attributes id="m"><nvpair id="m1" name="promotable" value="true"/><nvpair id="m2" name="notify" value="true"/></meta_attributes><primitive id="db" class="ocf" provider="systole" type="stateful"/></clone>`;

/** Which notifications each node had of the promotion. `scoresAtMs`: when, after its begin, promote sets another score. */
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
