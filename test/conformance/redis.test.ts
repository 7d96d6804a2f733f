// Which Redis server may be promoted or overwritten, on two nodes in memory.

import assert from "node:assert/strict";
import { test } from "node:test";
import { exampleNotification } from "systole/sdk/testing";
import agent from "../../plugins/agents/redis.ts";
import type { Parameters } from "../../plugins/agents/shared/redis/parameters.ts";
import { newReplicationId, redisWorld } from "./redis-fake.ts";

const { spec } = agent;
const PARAMS: Parameters = {
  configuration: "/etc/redis/redis.conf",
  port: 6379,
  user: "redis",
  program: "redis-server",
  password: "secret",
  killAfter: 10_000,
  maxLag: 20_000,
  maxLagBytes: 1_000,
  addresses: ["node1=192.0.2.1", "node2=192.0.2.2"],
};
const NOBODY = "127.0.0.1 1";

function twoNodes() {
  const record = {};
  const nodeOf = (node: string) => {
    const { world, redis } = redisWorld({ node, record, commands: { stat: () => ({ stdout: "0" }) } });
    const context = () => world.context(PARAMS, { intervalMs: 10_000 });
    const isEligible = async (): Promise<boolean> => {
      await spec.monitor(context());
      return (world.promotionScores.at(-1) ?? 0) > 0;
    };
    /** As from the append-only file: the data stays, and the replication state is gone. */
    const restart = async (data: Partial<typeof redis> = {}): Promise<void> => {
      await spec.stop(context());
      Object.assign(redis, { replicationId: newReplicationId(), offset: 0, replicas: {} }, data);
      await spec.start(context());
    };
    return { node, world, redis, context, isEligible, restart };
  };
  const [one, two] = [nodeOf("node1"), nodeOf("node2")];
  one.world.others.set(two.node, two.world.attributes);
  two.world.others.set(one.node, one.world.attributes);
  const setPrimary = (primary?: string): void => {
    const instances = [one, two].map(
      ({ node }) => ({ instance: "resource1", node, role: node === primary ? "promoted" : "running" }) as const,
    );
    for (const { world } of [one, two]) world.instances.splice(0, 2, ...instances);
  };
  const promote = async ({ node, context }: typeof one): Promise<void> => {
    await spec.promotion?.promote(context());
    setPrimary(node);
  };
  /** node1 writes up to this offset, and node2 has it all. */
  const replicate = async (offset: number): Promise<void> => {
    await spec.monitor(two.context());
    Object.assign(one.redis, { offset, keys: 5, replicas: { "192.0.2.2": offset } });
    await spec.monitor(one.context());
    const { replicationId, library, keys } = one.redis;
    Object.assign(two.redis, { replicationId, library, keys, offset, isStreaming: true });
    await spec.monitor(two.context());
  };
  return { one, two, setPrimary, promote, replicate };
}

async function replicating(renamed: readonly string[] = []) {
  const nodes = twoNodes();
  for (const { redis, context } of [nodes.one, nodes.two]) {
    redis.renamed = renamed;
    await spec.start(context());
  }
  await nodes.promote(nodes.one);
  await nodes.replicate(400);
  await nodes.replicate(500);
  return nodes;
}

test("at the first start, the server with data wins over an empty one; of two databases, neither does", async () => {
  const { one, two, promote } = twoNodes();
  two.redis.keys = 3;
  for (const { context } of [one, two]) await spec.start(context());
  assert.deepEqual([await one.isEligible(), await two.isEligible()], [false, true]);
  await assert.rejects(promote(one));
  await one.restart({ keys: 1 });
  assert.deepEqual([await one.isEligible(), await two.isEligible()], [false, false]);
});

for (const renamed of [[], ["CONFIG"], ["FUNCTION"]]) {
  test(`a primary that restarts empty yields to its replica, and follows it (renamed: ${renamed})`, async () => {
    const { one, two, setPrimary, promote } = await replicating(renamed);
    setPrimary();
    await one.restart({ keys: 0, library: "" });
    assert.deepEqual([await one.isEligible(), await two.isEligible()], [false, true]);
    await assert.rejects(promote(one));
    await promote(two);
    await spec.monitor(one.context());
    assert.equal(one.redis.upstream, "192.0.2.2 6379");
  });
}

test("a primary that restarts from an old snapshot is not promoted, also while its replica is away", async () => {
  const { one, two, setPrimary, promote, replicate } = await replicating();
  const { replicationId, offset, library } = one.redis;
  for (const later of [600, 700]) await replicate(later);
  await spec.stop(two.context());
  setPrimary();
  await one.restart({ replicationId, offset, library });
  assert.equal(await one.isEligible(), false);
  await assert.rejects(promote(one));
  await spec.actions?.["accept-loss"]?.run(one.context());
  await promote(one);
  assert.equal(one.redis.upstream, undefined);
});

test("after a restart of all servers from their append-only files, the marker shows which one is stale", async () => {
  const { one, two, setPrimary } = await replicating();
  await spec.stop(two.context());
  one.world.instances.pop();
  Object.assign(one.redis, { offset: 900, replicas: {} });
  await spec.monitor(one.context());
  setPrimary();
  for (const { restart } of [one, two]) await restart();
  assert.deepEqual([await one.isEligible(), await two.isEligible()], [true, false]);
});

test("a switchover to a replica that lacks writes is vetoed; if it is forced, only the old primary qualifies", async () => {
  const { one, two, setPrimary } = await replicating();
  const veto = async () => await spec.promotion?.veto?.(one.context(), { target: two.node });
  assert.equal(await veto(), undefined);
  one.redis.offset = 510;
  assert.notEqual(await veto(), undefined);
  one.redis.commands.splice(0);
  await spec.promotion?.demote(one.context());
  const steps = one.redis.commands.map((command) => /^(CLIENT \w+|\w+)/.exec(command)?.[0]);
  assert.equal(steps.join(), "CLIENT PAUSE,CLIENT UNPAUSE,FUNCTION,CLIENT PAUSE,WAIT,REPLICAOF,CLIENT UNPAUSE");
  setPrimary();
  await one.restart();
  assert.deepEqual([await one.isEligible(), await two.isEligible()], [true, false]);
});

test("foreign keys are not overwritten, and reinit changes nothing unless it has kept them", async () => {
  const { one, two } = await replicating();
  await two.restart({ keys: 1, library: "" });
  const promoting = [{ instance: "resource1", node: one.node }];
  await spec.notify?.(two.context(), exampleNotification("post", "promote", { promoting }));
  assert.equal(await two.isEligible(), false);
  await assert.rejects(async () => await spec.actions?.["reinit"]?.run(two.context()), { code: "generic" });
  assert.equal(two.redis.upstream, NOBODY);
});

test("a long load does not hold up the start, and the monitor reports its progress", async () => {
  const { two } = await replicating();
  await two.restart({ isLoading: true });
  const report = await spec.monitor(two.context());
  assert.ok(typeof report === "object" && "state" in report);
  assert.deepEqual(report.figures, { loadedPercent: 42 });
  assert.equal(await two.isEligible(), false);
});

test("a monitor that cannot update the record reports that, and does not fail", async () => {
  const { one } = await replicating();
  one.world.record.fault = "no-quorum";
  one.redis.offset = 5_000;
  const report = await spec.monitor(one.context());
  assert.ok(typeof report === "object" && "state" in report && report.degraded !== undefined);
  assert.equal(report.state, "promoted");
});

test("a replica follows a primary of 5ee2072 that has dropped the record", async () => {
  const { one, two } = await replicating();
  one.world.attributes.delete("replication-resource1");
  one.world.record.value = undefined;
  await two.restart();
  assert.equal(two.redis.upstream, "192.0.2.1 6379");
});
