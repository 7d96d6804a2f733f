// Failover tests of the whole cluster, in virtual time. Dummies replace the services, so nothing is installed or powered off.

import assert from "node:assert/strict";
import { test } from "node:test";
import { testCluster } from "systole/testing";
import configuration from "./example-cluster.ts";

test("when n1 dies, the shop is back within 5 s and the database is promoted on n2", async () => {
  const cluster = await testCluster({ configuration, nodes: ["n1", "n2", "n3"] });
  assert.equal(cluster.where("shop-web"), "n1");
  cluster.kill("n1");
  await cluster.advance(5_000);
  assert.notEqual(cluster.where("shop-web"), undefined);
  assert.equal(cluster.where("postgresql"), "n2");
});
