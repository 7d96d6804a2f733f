// A primary whose monitor cannot tell, or that is busy, keeps its role in a whole cluster.

import assert from "node:assert/strict";
import { test } from "node:test";
import { defineDaemon, Type } from "systole/sdk";
import { testCluster } from "systole/testing";

/**
 * Starts a promotable store and waits for its primary. `functions` returns further members of the agent's definition;
 * it gets `role`, which reports a node's true role. `calls` collects later promotions and demotions.
 */
async function store(functions: (role: (ctx) => Promise<string>) => object) {
  const primaries = new Set<string>();
  const calls: string[] = [];
  const role = async ({ node, promotionScore }) => {
    await promotionScore(primaries.has(node) ? 1000 : 100);
    return primaries.has(node) ? "promoted" : "running";
  };
  const agent = defineDaemon({
    name: "store",
    summary: "A replicated store",
    parameters: Type.Object({}),
    command: "store-server",
    permissions: { promotionScore: true },
    promotion: {
      async promote({ node }) {
        calls.push("promote");
        primaries.add(node);
      },
      async demote({ node }) {
        calls.push("demote");
        primaries.delete(node);
      },
    },
    ...functions(role),
  });

  const cluster = await testCluster({ resources: { db: { agent, promotable: true } } });
  await cluster.advance(30_000);
  assert.deepEqual(calls.splice(0), ["promote"]);
  return { cluster, calls, primaries, primary: [...primaries][0] };
}

let isTroubled = false;
const withRole = (role) => async (ctx, standard) => {
  const liveness = await standard.monitor();
  return liveness === "running" ? await role(ctx) : liveness;
};
const busy = (otherwise) => async (ctx) => (isTroubled ? { busy: "It is overloaded" } : await otherwise(ctx));
const AGENTS = {
  "a busy primary whose health check tells the role": (role) => ({ health: busy(role) }),
  "a busy primary whose monitor tells the role": (role) => ({
    health: busy(async () => "running"),
    monitor: withRole(role),
  }),
  "a primary whose monitor cannot tell": (role) => ({
    monitor: withRole(async (ctx) => (isTroubled ? { unknown: "The API is down." } : await role(ctx))),
  }),
};

for (const [name, functions] of Object.entries(AGENTS))
  test(`${name} stays the primary, and its replicas stay replicas`, async () => {
    isTroubled = false;
    const { cluster, calls, primaries, primary } = await store(functions);

    isTroubled = true;
    await cluster.advance(120_000);
    assert.ok(cluster.report("db", primary).degraded);

    isTroubled = false;
    await cluster.advance(30_000);
    assert.deepEqual([calls, cluster.report("db", primary).degraded], [[], undefined]);

    primaries.clear();
    await cluster.advance(60_000);
    assert.equal(primaries.size, 1, "a lost role is still noticed");
  });

test("on a remote node, the service is left alone too", async () => {
  isTroubled = false;
  const agent = defineDaemon({
    name: "shop",
    summary: "A shop",
    parameters: Type.Object({}),
    command: "shop-server",
    monitor: async (_ctx, standard) => (isTroubled ? { unknown: "The API is down." } : await standard.monitor()),
  });
  const cluster = await testCluster({ remoteNodes: ["r1"], resources: { shop: { agent, prefers: "r1" } } });
  const daemon = cluster.world("shop", "r1").daemon();

  isTroubled = true;
  await cluster.advance(120_000);
  assert.ok(cluster.report("shop", "r1").degraded);
  assert.deepEqual([cluster.where("shop"), cluster.world("shop", "r1").daemon()], ["r1", daemon]);
});
