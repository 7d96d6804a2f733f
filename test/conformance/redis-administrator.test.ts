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
  assert.doesNotMatch(await two.degraded(), /reinit/, "a full copy could not be saved either");

  two.redis.onCommand = (name) => {
    if (name === "BGSAVE") two.redis.hasSaveFailed = false;
  };
  advanceClock(20);
  await spec.monitor(two.context());
  assert.deepEqual([two.redis.upstream, two.hasKeptData()], [NODE1, true]);
});

test("the former primary of a failover is kept, unless its file shows that it has no writes of its own", async (t) => {
  useClock(t);
  for (const [before, after, isAccepted, isKept] of [
    [undefined, undefined, false, true],
    [2_000, 2_030, false, true],
    [2_000, 2_030, true, true],
    [2_000, 2_000, false, false],
  ] as const) {
    const { one, two, replicate, losePrimary, promote } = await replicating();
    one.redis.fileBytes = before;
    await replicate(600);
    await one.context().daemon.stop();
    losePrimary();
    if (isAccepted) await spec.actions?.["accept-loss"]?.run(two.context());
    await promote(two);

    await one.restart({ fileBytes: after });
    assert.deepEqual([one.redis.upstream, one.hasKeptData()], [NODE2, isKept]);
  }
});

test("a replica is kept if its file may have writes that a restarted primary has lost", async (t) => {
  useClock(t);
  for (const [fileBytes, isKept] of [
    [2_000, false],
    [2_030, true],
  ] as const) {
    const { one, two, replicate, setPrimary, promote } = await replicating();
    for (const { redis } of [one, two]) redis.fileBytes = 2_000;
    await replicate(600);
    await spec.stop(two.context());
    setPrimary();
    await one.restart();
    await promote(one);

    await two.restart({ fileBytes });
    assert.deepEqual([two.redis.upstream, two.hasKeptData()], [NODE1, isKept]);
  }
});

test("without room for the new data, a replica waits until `reinit` discards its own", async () => {
  const { one, two, disk, losePrimary, promote } = await replicating();
  await one.context().daemon.stop();
  losePrimary();
  await promote(two);
  disk.freeBytes = 2_000_000;
  await one.restart();
  assert.deepEqual([one.redis.upstream, one.hasKeptData()], [NOBODY, false]);
  assert.match(await one.degraded(), /systole resource reinit resource1 --node node1/);

  await spec.actions?.["reinit"]?.run(one.context());
  assert.deepEqual([one.redis.upstream, one.hasKeptData()], [NODE2, false]);
});

test("`reinit` discards nothing of a replica that does not wait for room", async () => {
  const { two, disk } = await replicating();
  disk.freeBytes = 2_000_000;
  two.redis.commands.push("BGSAVE");
  await assert.rejects(async () => await spec.actions?.["reinit"]?.run(two.context()), { code: "generic" });
  assert.equal(two.redis.isStreaming, true);
});

for (const first of ["former primary", "successor"])
  test(`after FAILOVER, the successor is promoted without a restart if the ${first} is monitored first`, async () => {
    const { one, two, setPrimary, promote } = await replicating();
    promoteByHand(two.redis, 30);
    const { replicationId, formerId, forkOffset, offset } = two.redis;
    two.redis.replicas = { "192.0.2.1": offset };
    Object.assign(one.redis, { upstream: NODE2, isStreaming: true, replicationId, formerId, forkOffset, offset });

    if (first === "former primary") await spec.monitor(one.context());
    const answer = await spec.monitor(two.context());
    assert.equal(typeof answer === "object" && "state" in answer && answer.state, "running");
    setPrimary();
    await spec.monitor(one.context());
    assert.equal(await two.isEligible(), true);

    await promote(two);
    await spec.monitor(one.context());
    assert.deepEqual([one.redis.upstream, one.hasKeptData()], [NODE2, false]);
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

test("a failover by hand is adopted if it has lost nothing or ends a maintenance, and otherwise waits for the operator", async () => {
  for (const [wasUnmanaged, isBehind, isAdopted] of [
    [true, true, true],
    [false, false, true],
    [false, true, false],
  ] as const) {
    const { one, two, setPrimary } = await replicating();
    promoteByHand(two.redis, 30);
    if (isBehind) Object.assign(one.redis, { offset: 520, fileBytes: 20 });
    if (isBehind) await spec.promotion?.demote(one.context());
    await spec.stop(one.context());
    await spec.monitor({ ...two.context(), ...(wasUnmanaged && { placement: AFTER_MAINTENANCE }) });
    await spec.promotion?.demote(two.context());
    setPrimary();
    await one.restart();
    assert.deepEqual([await two.isEligible(), await one.isEligible()], [isAdopted, false]);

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
