// Tests a service that keeps crashing beside a healthy primary.
//
// The service app runs with the primary of db. `Cluster` (cluster.ts) runs whole nodes in virtual time, and the test
// supplies their views.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Cluster } from "./cluster.ts";

const primitive = (id: string) =>
  `<primitive id="${id}" class="ocf" provider="systole" type="dummy"><operations><op id="${id}-m" name="monitor" interval="5s"/></operations></primitive>`;

/**
 * The nodes that are promoted within 20 minutes, while app crashes every 4 s on the nodes in `broken`. `scores` has the
 * promotion scores of n1, n2 and so on.
 */
function promotions(broken: readonly number[], scores: readonly number[]): string[] {
  const cluster = new Cluster(
    3,
    `<crm_config/><nodes/><resources><primitive id="power" class="stonith" type="systole:dummy"/>${primitive("app")}
     <clone id="dbs"><meta_attributes id="m"><nvpair id="p" name="promotable" value="true"/></meta_attributes>${primitive("db")}</clone></resources>
     <constraints><rsc_colocation id="c" rsc="app" with-rsc="dbs" with-rsc-role="Promoted" score="INFINITY"/>
     <rsc_order id="o" first="dbs" first-action="promote" then="app" then-action="start"/></constraints>`,
  );
  cluster.start(1, 2, 3);
  cluster.view([1, 2, 3]);
  cluster.run(1000);
  for (const [index, score] of scores.entries())
    cluster.input(index + 1, { type: "attribute", name: "master-db", value: `${score}` });

  for (let seconds = 0; seconds < 1200; seconds += 4) {
    cluster.run(4000);
    for (const id of broken) cluster.node(id).services.delete("app");
  }
  return cluster.actions.filter(({ action }) => action === "promote").map(({ node }) => node);
}

test("the primary follows it to a node where it runs", () => {
  assert.deepEqual(promotions([1], [1000, 100]), ["n1", "n2"]);
});

test("if it crashes everywhere, the switchovers end", () => {
  assert.deepEqual(promotions([1, 2, 3], [1000, 100]), ["n1", "n2"]);
  assert.deepEqual(promotions([1, 2, 3], [1000, 100, 10]), ["n1", "n2", "n3"]);
});
