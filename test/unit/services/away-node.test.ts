// Tests that while a node is away with its services running, their dependents on other nodes keep running and stay
// managed.
//
// A node is away if it has stopped in maintenance. `Cluster` (cluster.ts) runs whole nodes in virtual time, and the
// test supplies their views.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Cluster } from "./cluster.ts";

const primitive = (id: string) =>
  `<primitive id="${id}" class="ocf" provider="systole" type="dummy"><operations><op id="${id}-m" name="monitor" interval="5s"/></operations></primitive>`;
const clone = (id: string, inner: string, ...flags: readonly string[]) =>
  `<clone id="${id}"><meta_attributes id="${id}-meta">${flags.map((name) => `<nvpair id="${id}-${name}" name="${name}" value="true"/>`).join("")}</meta_attributes>${inner}</clone>`;
const PRIMARY = clone("first", primitive("db"), "promotable", "notify");

/** In each stack, the resource `first` runs or is promoted on n1, and `then`, which holds web, is ordered after it. */
const STACKS = {
  "a primitive": { resources: `${primitive("first")}<group id="then">${primitive("web")}</group>`, action: "start" },
  "a group": {
    resources: `<group id="first">${primitive("disk")}${primitive("db")}</group><group id="then">${primitive("web")}</group>`,
    action: "start",
  },
  "a promoted instance": { resources: `${PRIMARY}<group id="then">${primitive("web")}</group>`, action: "promote" },
  "a promoted instance, as a clone": { resources: PRIMARY + clone("then", primitive("web")), action: "promote" },
};

/** Starts the stack, and then stops n1 in maintenance, so that its services keep running. */
function withoutN1({ resources, action }: (typeof STACKS)[keyof typeof STACKS], hasFencing: boolean): Cluster {
  const cluster = new Cluster(
    3,
    `<crm_config><cluster_property_set id="o"><nvpair id="f" name="stonith-enabled" value="${hasFencing}"/></cluster_property_set></crm_config><nodes/>
     <resources><primitive id="power" class="stonith" type="systole:dummy"/>${resources}</resources>
     <constraints><rsc_location id="a" rsc="first" node="n1" score="50"/><rsc_location id="b" rsc="then" node="n2" score="50"/>
       <rsc_location id="c" rsc="power" node="n3" score="50"/>
       <rsc_order id="order" first="first" first-action="${action}" then="then" then-action="start"/></constraints>`,
  );
  cluster.start(1, 2, 3);
  cluster.view([1, 2, 3]);
  cluster.run(1000);
  // The promotion scores make n1 the primary.
  for (const id of [1, 2]) cluster.input(id, { type: "attribute", name: "master-db", value: `${1000 / id}` });
  cluster.run(2000);
  assert.ok(cluster.where("web").includes("n2"));
  cluster.actions.length = 0;
  cluster.input(1, { type: "attribute", name: "maintenance", value: "true" });
  cluster.run(100);
  cluster.input(1, { type: "shutdown" });
  cluster.run(3000);
  assert.equal(cluster.node(1).exit?.code, 0);
  cluster.view([2, 3], "left");
  cluster.run(6000);
  return cluster;
}

const operations = ({ actions }: Cluster): string[] =>
  actions.flatMap(({ action, resource, node }) => (resource === undefined ? [] : `${action} ${resource} ${node}`));

for (const [name, stack] of Object.entries(STACKS)) {
  for (const hasFencing of [true, false]) {
    test(`what starts after ${name} runs on, ${hasFencing ? "with" : "without"} fencing`, () => {
      const cluster = withoutN1(stack, hasFencing);
      assert.deepEqual(operations(cluster), []);
      // web crashes.
      cluster.node(2).services.delete("web");
      cluster.run(6000);
      cluster.start(1);
      cluster.view([1, 2, 3]);
      cluster.run(6000);
      assert.deepEqual(operations(cluster), ["stop web n2", "start web n2"], "its own failure is recovered");
    });
  }
}

test("when the node that is away is fenced, its services fail over and what depends on them restarts", () => {
  const cluster = withoutN1(STACKS["a primitive"], true);
  cluster.input(2, { type: "request", request: { id: "f", request: "fence", node: "n1", action: "off", who: "test" } });
  cluster.run(6000);
  assert.deepEqual(
    operations(cluster)
      .map((line) => line.replace(/ n\d$/, ""))
      .sort(),
    ["start first", "start web", "stop web"],
  );
});

/** Restarts the processes of n2 and n3 while n1 is away, so that the status is lost. */
function restartOthers(cluster: Cluster): void {
  cluster.start(2, 3);
  cluster.view([2, 3]);
  cluster.run(1000);
  cluster.input(2, { type: "attribute", name: "master-db", value: "500" });
  cluster.run(120_000);
}

for (const [name, stack] of Object.entries(STACKS)) {
  test(`without fencing, ${name} is not activated twice after all other nodes have restarted`, () => {
    const cluster = withoutN1(stack, false);
    restartOthers(cluster);
    assert.deepEqual(operations(cluster), []);

    cluster.start(1);
    cluster.view([1, 2, 3]);
    cluster.run(6000);
    assert.deepEqual(operations(cluster), []);
  });
}

test("a confirmation releases its services, and outlasts the next restart", () => {
  const cluster = withoutN1(STACKS["a primitive"], false);
  restartOthers(cluster);
  cluster.node(1).services.clear();
  cluster.input(2, { type: "request", request: { id: "f", request: "fence-confirm", node: "n1", who: "test" } });
  cluster.run(6000);
  assert.equal(cluster.where("first").length, 1);

  for (const id of [2, 3]) cluster.node(id).services.clear();
  restartOthers(cluster);
  assert.equal(cluster.where("first").length, 1);
});
