// Tests the Redis agent with data that an administrator has promoted or chosen: its effect on an election, and which
// copies are "kept", that is, saved to a file before replication overwrites them.
//
// `one` and `two` are the nodes (redis-nodes.ts). After `replicating()`, `one` is the primary, and `two` is its
// replica, in sync at offset 500. `isEligible()` runs a monitor, and tells whether the node may be promoted. A server
// whose upstream is `NOBODY` follows no primary.

import assert from "node:assert/strict";
import { test } from "node:test";
import { exampleNotification } from "systole/sdk/testing";
import { type FakeRedis, newReplicationId } from "./redis-fake.ts";
import { NOBODY, PARAMS, replicating, spec, useClock } from "./redis-nodes.ts";

const NODE1 = "192.0.2.1 6379";
const NODE2 = "192.0.2.2 6379";
const AFTER_MAINTENANCE = { isExcluded: false, isUnmanaged: false, wasUnmanaged: true, virtualIps: [] } as const;

/** As after `REPLICAOF NO ONE` by hand, and `bytes` of writes. */
function promoteByHand(redis: FakeRedis, bytes: number): void {
  const { replicationId: formerId, offset: forkOffset } = redis;
  Object.assign(redis, { upstream: undefined, isStreaming: false, formerId, forkOffset });
  Object.assign(redis, { replicationId: newReplicationId(), offset: forkOffset + bytes });
}

test("a replica that took writes by hand is not promoted when the primary is lost", async () => {
  for (const isNotified of [true, false]) {
    const { two, losePrimary, promote } = await replicating();
    promoteByHand(two.redis, 30);
    losePrimary();
    if (isNotified) await spec.notify?.(two.context(), exampleNotification("pre", "promote"));
    else await assert.rejects(promote(two), { code: "generic" });
    assert.equal(two.redis.upstream, NOBODY);
    assert.equal(await two.isEligible(), false);
  }
});

test("a replica that was detached by hand follows again, and is kept first if it has taken writes", async () => {
  for (const bytes of [0, 30]) {
    const { two } = await replicating();
    promoteByHand(two.redis, bytes);
    await spec.promotion?.demote(two.context());
    await two.restart();
    assert.deepEqual([two.redis.upstream, two.hasKeptData()], [NODE1, bytes > 0]);

    await two.restart();
    assert.equal(two.redis.commands.filter((name) => name === "BGSAVE").length, Math.min(bytes, 1), "it is kept once");
  }
});

test("a copy that cannot be kept is not replaced, and is once it can", async (t) => {
  const advanceClock = useClock(t);
  const { two } = await replicating();
  promoteByHand(two.redis, 30);
  await spec.promotion?.demote(two.context());
  await two.restart({ hasSaveFailed: true });
  assert.deepEqual([two.redis.upstream, two.hasKeptData(), await two.isEligible()], [NOBODY, false, false]);

  two.redis.onCommand = (name) => {
    if (name === "BGSAVE") two.redis.hasSaveFailed = false;
  };
  advanceClock(20);
  await spec.monitor(two.context());
  assert.deepEqual([two.redis.upstream, two.hasKeptData()], [NODE1, true]);
});

test("the former primary is overwritten after an automatic failover, and kept after an accepted loss", async () => {
  for (const isAccepted of [false, true]) {
    const { one, two, losePrimary, promote } = await replicating();
    await one.context().daemon.stop();
    losePrimary();
    if (isAccepted) await spec.actions?.["accept-loss"]?.run(two.context());
    await promote(two);

    await one.restart();
    assert.deepEqual([one.redis.upstream, one.hasKeptData()], [NODE2, isAccepted]);
  }
});

test("a switchover keeps nothing", async () => {
  const { one, two, setPrimary, promote } = await replicating();
  await spec.promotion?.demote(one.context());
  Object.assign(two.redis, { library: one.redis.library, offset: 501 });
  setPrimary();
  await promote(two);

  await one.restart();
  assert.deepEqual([one.redis.upstream, one.hasKeptData()], [NODE2, false]);
});

test("under Pacemaker, a probe adopts the only primary, and the former one is kept even after the next promotion", async () => {
  const { one, two, setPrimary, promote } = await replicating();
  await spec.stop(one.context());
  promoteByHand(two.redis, 30);
  await spec.monitor(two.world.context(PARAMS));
  setPrimary(two.node);
  await spec.monitor(two.context());
  await spec.promotion?.demote(two.context());
  setPrimary();
  await promote(two);

  await one.restart();
  assert.deepEqual([one.redis.upstream, one.hasKeptData()], [NODE2, true]);
});

test("a failover by hand is adopted at the end of maintenance, and otherwise waits for the operator", async () => {
  for (const wasUnmanaged of [true, false]) {
    const { one, two, setPrimary } = await replicating();
    await spec.stop(one.context());
    promoteByHand(two.redis, 30);
    await spec.monitor({ ...two.context(), ...(wasUnmanaged && { placement: AFTER_MAINTENANCE }) });
    await spec.promotion?.demote(two.context());
    setPrimary();
    await one.restart();
    assert.deepEqual([await two.isEligible(), await one.isEligible()], [wasUnmanaged, false]);

    await spec.actions?.["accept-loss"]?.run(two.context());
    assert.equal(await two.isEligible(), true);
  }
});

test("a replica that has ended during maintenance is kept, since it may have been a primary meanwhile", async () => {
  for (const wasUnmanaged of [true, false]) {
    const { two } = await replicating();
    await two.context().daemon.stop();
    await spec.monitor({ ...two.context(), ...(wasUnmanaged && { placement: AFTER_MAINTENANCE }) });
    await two.restart();
    assert.deepEqual([two.redis.upstream, two.hasKeptData()], [NODE1, wasUnmanaged]);
  }
});
