// Remote nodes in `testCluster`: agents run there, and the nodes fail as members do.

import assert from "node:assert/strict";
import { test } from "node:test";
import { testCluster } from "systole/testing";
import dummy from "../../../plugins/agents/dummy.ts";
import database from "../../../plugins/agents/stateful.ts";

const setup = { remoteNodes: ["r1"], resources: { shop: { agent: dummy, prefers: "r1" } } };

test("a service on a remote node is restarted there, and survives the member that holds the connection", async () => {
  const cluster = await testCluster(setup);
  assert.deepEqual(cluster.remoteNodes, ["r1"]);
  cluster.crash("shop");
  await cluster.settle();
  assert.equal(cluster.where("shop"), "r1");

  const owner = cluster.owner("r1") ?? assert.fail("r1 has no owner");
  const daemon = cluster.world("shop", "r1").daemon() ?? assert.fail("the shop does not run");
  cluster.kill(owner);
  await cluster.settle();
  assert.ok(cluster.nodes.some((node) => node !== owner && node === cluster.owner("r1")));
  assert.equal(cluster.world("shop", "r1").daemon(), daemon);
  assert.equal(cluster.where("shop"), "r1");
});

for (const fault of ["kill", "isolate", "freeze"] as const) {
  test(`${fault}: the remote node is fenced, its service fails over, and it returns after its boot`, async () => {
    const cluster = await testCluster(setup);
    cluster[fault]("r1");
    await cluster.settle();
    assert.equal(cluster.isOn("r1"), false);
    assert.ok(cluster.nodes.includes(cluster.where("shop") ?? ""));

    cluster.heal();
    cluster.boot("r1");
    await cluster.settle();
    assert.equal(cluster.where("shop"), "r1");
  });
}

test("without a power switch, a remote node resets itself before its service fails over, and returns after its boot", async () => {
  const cluster = await testCluster({ ...setup, fencing: "watchdog" });
  for (const fault of ["isolate", "freeze"] as const) {
    cluster[fault]("r1");
    await cluster.settle();
    assert.equal(cluster.isOn("r1"), false, fault);
    assert.ok(cluster.nodes.includes(cluster.where("shop") ?? ""), fault);

    cluster.heal();
    cluster.boot("r1");
    await cluster.settle();
    assert.equal(cluster.where("shop"), "r1", fault);
  }
});

test("a remote node that has stopped its service is not reset when it is isolated", async () => {
  const cluster = await testCluster({ ...setup, fencing: "watchdog" });
  await cluster.stop("shop");
  await cluster.settle();
  cluster.isolate("r1");
  await cluster.settle();
  assert.deepEqual([cluster.owner("r1"), cluster.isOn("r1")], [undefined, true]);
});

test("an agent on a remote node sets its promotion score, and standby moves the role away", async () => {
  const resources = { db: { agent: database, promotable: true, prefers: "r1" } };
  const cluster = await testCluster({ nodes: 2, remoteNodes: ["r1"], resources });
  assert.equal(cluster.where("db"), "r1");

  await cluster.standby("r1");
  await cluster.settle();
  assert.deepEqual(Object.keys(cluster.roles("db")).sort(), ["n1", "n2"]);
  assert.equal(cluster.isOn("r1"), true);
});

test("a remote node needs a name of its own", async () => {
  await assert.rejects(testCluster({ ...setup, remoteNodes: ["n1"] }), /n1/);
  await assert.rejects(testCluster({ ...setup, remoteNodes: ["shop"] }), /shop/);
});
