// Scenarios with a replicated agent: its record, reports, rechecks, veto and actions pass through the real services.

import assert from "node:assert/strict";
import { test } from "node:test";
import { defineResourceAgent, Type } from "systole/sdk";
import { testCluster } from "systole/testing";

/** A scenario sets a replica's lag through this file. */
const LAG = "/data/lag";

const agent = defineResourceAgent({
  name: "replica",
  summary: "A database that keeps track of its primaries",
  parameters: Type.Object({}),
  permissions: {
    daemon: ["server"],
    read: ["/data/*"],
    write: ["/data/*"],
    attributes: ["lag"],
    promotionScore: true,
    record: true,
    schedule: true,
  },
  cloneMeta: { notify: "true" },
  async monitor({ attributes, daemon, fs, promotionScore, schedule, state }) {
    if ((await daemon.adopt()).identity === undefined) return "stopped";
    await promotionScore(10);
    if ((await state.get("promoted")) !== undefined) return "promoted";
    const lagBytes = Number((await fs.readText(LAG)) ?? 0);
    await attributes.set("lag", `${lagBytes}`);
    if (lagBytes === 0) return "running";
    await schedule.recheck(500);
    return { state: "running", degraded: "behind", figures: { lagBytes, everyMs: await schedule.intervalMs() } };
  },
  async start({ daemon, state }) {
    await state.remove("promoted");
    await daemon.start("server");
  },
  stop: ({ daemon }) => daemon.stop(),
  notify: async ({ log }, { type, operation }) => log.info(`${type}-${operation}`),
  promotion: {
    async promote({ node, record, state }) {
      const before = await record.get();
      if (!(await record.replace(before, `${before ?? ""}${node};`))) throw new Error("The record has changed.");
      await state.set("promoted", "yes");
    },
    demote: ({ state }) => state.remove("promoted"),
    async veto({ attributes }, { target }) {
      return target !== undefined && (await attributes.get("lag", target)) === "0" ? undefined : `${target} is behind.`;
    },
  },
  actions: {
    reinit: {
      summary: "Copies the data again",
      async run({ fs, state }) {
        if ((await state.get("promoted")) !== undefined) throw new Error("This is the primary.");
        await fs.remove(LAG);
        return "Copied.";
      },
    },
    claim: {
      summary: "Tries to found the record",
      run: async ({ record }) => `${await record.replace(undefined, "")}`,
    },
  },
});

const db = { agent, promotable: true, prefers: "n1" };

/** The only replica, n2, is behind. */
async function laggingCluster() {
  const cluster = await testCluster({ nodes: 2, resources: { db } });
  cluster.world("db", "n2").files.set(LAG, "4096");
  await cluster.advance(15_000);
  return cluster;
}

test("the clone gets the meta attributes that its agent needs", async () => {
  const cluster = await testCluster({ resources: { db } });
  assert.ok(cluster.world("db", "n2").logged.includes("info pre-promote"));
});

test("the record is shared, compared, and survives the loss of all nodes", async () => {
  const cluster = await testCluster({ resources: { db } });
  await cluster.promote("db", "n3");
  await cluster.settle();
  assert.equal(await cluster.action("db", "claim", "n2"), "false");
  for (const node of cluster.nodes) cluster.kill(node);
  for (const node of cluster.nodes) cluster.boot(node);
  await cluster.settle();
  assert.equal(cluster.record("db"), "n1;n3;n3;");
});

test("a degraded instance is reported and not restarted, and is monitored as early as it requests", async () => {
  const cluster = await laggingCluster();
  assert.deepEqual(cluster.report("db", "n2"), { degraded: "behind", figures: { lagBytes: 4_096, everyMs: 11_000 } });
  assert.deepEqual(cluster.report("db", "n1"), {});
  for (const lagBytes of [3, 2, 1]) {
    cluster.world("db", "n2").files.set(LAG, `${lagBytes}`);
    await cluster.advance(1_500);
    assert.equal(cluster.report("db", "n2").figures?.["lagBytes"], lagBytes);
  }
  assert.deepEqual(cluster.roles("db"), { n1: "promoted", n2: "running" });
  assert.ok(!cluster.log.some((line) => line.includes("stop of db")));
});

test("a veto refuses a planned switchover, until an action has repaired the replica", async () => {
  const cluster = await laggingCluster();
  await assert.rejects(cluster.standby("n1"), { code: "vetoed", message: /n2 is behind/ });
  await assert.rejects(cluster.promote("db", "n2"), { code: "vetoed" });
  await assert.rejects(cluster.action("db", "reinit", "n1"), { code: "agent-refused" });
  await assert.rejects(cluster.action("db", "absent", "n2"), { code: "agent-refused" });
  assert.equal(await cluster.action("db", "reinit", "n2"), "Copied.");
  await cluster.settle();
  assert.deepEqual([cluster.where("db"), cluster.report("db", "n2")], ["n1", {}]);
  await cluster.standby("n1");
  await cluster.settle();
  assert.equal(cluster.where("db"), "n2");
});

test("force overrides a veto", async () => {
  const cluster = await laggingCluster();
  await cluster.standby("n1", { force: true });
  await cluster.settle();
  assert.equal(cluster.where("db"), "n2");
});
