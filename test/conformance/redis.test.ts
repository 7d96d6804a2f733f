// Promotion and resynchronisation rules of the Redis agent, on two nodes in memory.
//
// `one` and `two` are the nodes (redis-nodes.ts). After `replicating()`, `one` is the primary, and `two` is its
// replica, in sync at offset 500. `isEligible()` runs a monitor, and tells whether the node may be promoted.
// `setPrimary()` without a node makes the cluster list no primary. `restart()` loads the append-only file, and then
// applies the given changes to the server.
//
// The "marker" is a replication position that the agent stores in the data, as a Redis function (`library`). A server
// whose upstream is `NOBODY` follows no primary.

import assert from "node:assert/strict";
import { test } from "node:test";
import { exampleNotification } from "systole/sdk/testing";
import { newReplicationId } from "./redis-fake.ts";
import { NOBODY, replicating, spec, twoNodes, useClock } from "./redis-nodes.ts";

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
  const veto = async () => await spec.promotion?.veto?.(one.context(), { target: two.node, isPreview: false });
  assert.equal(await veto(), undefined);
  one.redis.offset = 510;
  assert.notEqual(await veto(), undefined);
  one.redis.commands.splice(0);
  await spec.promotion?.demote(one.context());
  const steps = one.redis.commands.map((command) => /^(CLIENT \w+|\w+)/.exec(command)?.[0]);
  const marker = "CLIENT PAUSE,CLIENT UNPAUSE,FUNCTION,CLIENT PAUSE";
  assert.equal(
    steps.join(),
    `${marker},CLIENT UNPAUSE,WAIT,CLIENT PAUSE,${marker},WAIT,CLIENT KILL,CLIENT KILL,REPLICAOF,CLIENT UNPAUSE`,
  );
  setPrimary();
  await one.restart();
  assert.deepEqual([await one.isEligible(), await two.isEligible()], [true, false]);
});

test("a demotion asks for acknowledgements, and its final offset covers a write that slips in meanwhile", async () => {
  const floorAfter = async (addedBytes: number) => {
    const { one } = await replicating();
    one.redis.offset = 600;
    one.redis.onCommand = (name) => {
      const offset = 600 + addedBytes;
      if (name === "WAIT") Object.assign(one.redis, { offset, replicas: { "192.0.2.2": offset } });
    };
    await spec.promotion?.demote(one.context());
    return JSON.parse(one.world.record.value ?? "").floor;
  };

  // The request for acknowledgements itself adds 37 bytes to the stream, which are not a write.
  assert.deepEqual([await floorAfter(37), await floorAfter(100)], [600, 700]);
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

test("takeDataOf promotes a copy that lacks writes, and counts once", async () => {
  const { one, two, params, setPrimary, losePrimary, promote } = await replicating();
  one.redis.offset = 5_000;
  await spec.monitor(one.context());
  losePrimary();
  params.takeDataOf = one.node;
  assert.equal(await two.isEligible(), false);
  params.takeDataOf = two.node;
  assert.equal(await two.isEligible(), true);
  await promote(two);
  await spec.monitor(two.context());
  setPrimary();
  await two.restart({ keys: 0, library: "" });
  assert.equal(await two.isEligible(), false);
});

test("an out-of-sync copy reports what it lacks; accepting a loss is advised only when no copy can qualify", async (t) => {
  const advanceSeconds = useClock(t);
  const { one, two, setPrimary, losePrimary } = await replicating();
  advanceSeconds(10);
  Object.assign(one.redis, { offset: 800, replicas: {} });
  await spec.monitor(one.context());
  setPrimary();
  const lastingAdvice = async (): Promise<string> => {
    assert.doesNotMatch(await two.degraded(), /accept-loss/);
    advanceSeconds(60);
    return await two.degraded();
  };
  await one.restart({ isLoading: true });
  assert.doesNotMatch(await lastingAdvice(), /accept-loss/, "while the primary's data is loading");
  one.redis.isLoading = false;
  assert.equal(await one.isEligible(), true);
  assert.doesNotMatch(await lastingAdvice(), /accept-loss/, "while another copy qualifies");
  losePrimary();
  assert.match(await lastingAdvice(), /\b300 bytes.*2030-01-01T00:00:00Z.*accept-loss --node node2/);
});

test("nobody waits for a copy that has restarted from an old snapshot", async (t) => {
  const advanceSeconds = useClock(t);
  const { one, two, setPrimary, replicate } = await replicating();
  const { replicationId, offset, library } = one.redis;
  for (const later of [600, 700]) await replicate(later);
  setPrimary();
  for (const { restart } of [one, two]) await restart({ replicationId, offset, library });
  await two.degraded();
  advanceSeconds(60);
  assert.match(await two.degraded(), /accept-loss/);
});

for (const [situation, isInMaintenance, isMonitored, isHeard, isEligible] of [
  ["fencing takes a minute", false, true, false, true],
  ["its node is in maintenance, and it is heard to the end", true, true, true, true],
  ["its node is in maintenance, and the link is silent", true, true, false, false],
  ["no monitor runs anywhere", false, false, false, false],
] as const) {
  test(`the primary's last monitor is a minute old, ${situation}: ${isEligible ? "failover" : "no failover"}`, async (t) => {
    const advanceSeconds = useClock(t);
    const { one, two, inMaintenance, losePrimary, promote } = await replicating();
    if (isInMaintenance) inMaintenance.add(one.node);
    for (let seconds = 10; seconds <= 60; seconds += 10) {
      advanceSeconds(10);
      two.redis.silenceSeconds = isHeard ? 0 : seconds;
      if (isMonitored) await spec.monitor(two.context());
    }
    losePrimary();
    assert.equal(await two.isEligible(), isEligible);
    advanceSeconds(60);
    await (isEligible ? promote(two) : assert.rejects(promote(two)));
  });
}

test("a monitor that is cancelled for a slow fence does not count as maintenance; one that was late before does", async (t) => {
  const advanceSeconds = useClock(t);
  for (const [secondsUntilLoss, isEligible] of [
    [10, true],
    [60, false],
  ] as const) {
    const { one, two, lostAtMs, losePrimary } = await replicating();
    advanceSeconds(secondsUntilLoss);
    losePrimary();
    lostAtMs.set(one.node, Date.now());
    advanceSeconds(60);
    assert.equal(await two.isEligible(), isEligible);
  }
});

test("a slow fence of a primary in maintenance is no lag; a link that was silent before is", async (t) => {
  const advanceSeconds = useClock(t);
  for (const [silenceSeconds, isEligible] of [
    [0, true],
    [18, false],
  ] as const) {
    const { one, two, inMaintenance, lostAtMs, losePrimary } = await replicating();
    inMaintenance.add(one.node);
    two.redis.silenceSeconds = silenceSeconds;
    await spec.monitor(two.context());

    advanceSeconds(5);
    losePrimary();
    lostAtMs.set(one.node, Date.now());
    advanceSeconds(60);
    assert.equal(await two.isEligible(), isEligible);
  }
});

test("the time without power does not count as maintenance", async (t) => {
  const advanceSeconds = useClock(t);
  const { two, losePrimary } = await replicating();
  losePrimary();
  advanceSeconds(3_600);
  await two.restart();
  assert.equal(await two.isEligible(), true);
});

test("a primary at its memory limit is promoted again after a clean restart, and keeps the limit", async () => {
  const { one, setPrimary, replicate } = await replicating();
  one.redis.maxMemory = "8000";
  await replicate(900);
  await spec.promotion?.demote(one.context());
  assert.equal(one.redis.maxMemory, "8000");
  setPrimary();
  await one.restart();
  assert.equal(await one.isEligible(), true);
});

test("a primary is unavailable while it refuses writes", async () => {
  const { one } = await replicating();
  const unavailable = async () => {
    const report = await spec.monitor(one.context());
    return typeof report === "object" && "state" in report ? report.unavailable : assert.fail("no report");
  };
  assert.equal(await unavailable(), undefined);
  one.redis.maxMemory = "8000";
  assert.match((await unavailable()) ?? "", /maxmemory/);
});

test("a replica stays eligible when its primary was restarted by hand", async () => {
  const { two, losePrimary } = await replicating();
  Object.assign(two.redis, { replicationId: newReplicationId(), offset: 70 });
  await spec.monitor(two.context());
  losePrimary();
  assert.equal(await two.isEligible(), true);
});

test("a promotion that loses data is undone, and no replica follows it", async () => {
  const { one, two, setPrimary } = await replicating();
  await spec.promotion?.demote(one.context());
  setPrimary();
  await spec.monitor(one.context());
  const { library, offset } = two.redis;
  // The replica loses its marker at the moment of its promotion.
  Object.defineProperty(two.redis, "library", {
    get: () => (two.redis.upstream === undefined ? "" : library),
    set() {},
  });
  Object.assign(two.redis, { offset: offset + 1 });
  await assert.rejects(async () => await spec.promotion?.promote(two.context()), /undone/);
  assert.equal(two.redis.upstream, NOBODY);

  // Until its demotion, the cluster lists it as promoted.
  setPrimary(two.node);
  await spec.monitor(one.context());
  assert.equal(one.redis.upstream, NOBODY);
  await assert.rejects(async () => await spec.actions?.["reinit"]?.run(one.context()), /No other node/);
});

// The agent's parameters, the server's own settings, and the user and password that result.
for (const [what, params, configured, expected] of [
  ["the agent's password", {}, { masterauth: "old" }, [undefined, "secret"]],
  ["the agent's ACL user", { aclUser: "agent" }, {}, ["agent", "secret"]],
  ["the configured user", {}, { masteruser: "copy", masterauth: "own" }, ["copy", "own"]],
  [
    "the configured password, if the agent is another user",
    { aclUser: "agent" },
    { masterauth: "own" },
    [undefined, "own"],
  ],
  [
    "the parameters for replication",
    { replicationUser: "r", replicationPassword: "p" },
    { masteruser: "copy" },
    ["r", "p"],
  ],
] as const) {
  test(`a replica logs in with ${what}`, async () => {
    const nodes = twoNodes();
    Object.assign(nodes.params, params);
    Object.assign(nodes.two.redis.settings, configured);
    for (const { context } of [nodes.one, nodes.two]) await spec.start(context());
    await nodes.promote(nodes.one);
    await spec.monitor(nodes.two.context());
    const { masteruser, masterauth } = nodes.two.redis.settings;
    assert.deepEqual([masteruser, masterauth], expected);
  });
}

test("a replica whose link is down gets a changed password", async () => {
  const { two, params } = await replicating();
  params.password = "rotated";
  two.redis.isStreaming = false;
  await spec.monitor(two.context());
  assert.equal(two.redis.settings["masterauth"], "rotated");
});

test("the primary's forecast is the same under load, and agrees with the election", async (t) => {
  const advanceSeconds = useClock(t);
  for (const isCutOff of [false, true]) {
    const { one, two, replicate, losePrimary } = await replicating();
    const forecast = async () => {
      const report = await spec.monitor(one.context());
      assert.ok(typeof report === "object" && "state" in report);
      return report.failover;
    };
    for (const offset of [600, 700]) {
      await replicate(offset);
      assert.deepEqual(await forecast(), { candidates: [two.node], isAsynchronous: true });
    }

    Object.assign(one.redis, { offset: 800, replicas: isCutOff ? {} : { "192.0.2.2": 800 } });
    advanceSeconds(10);
    const { candidates = [], cause } = (await forecast()) ?? {};
    assert.equal(cause, isCutOff ? "out-of-sync" : undefined);

    losePrimary();
    assert.deepEqual([candidates.includes(two.node), await two.isEligible()], [!isCutOff, !isCutOff]);
  }
});

test("a replica that is still in sync, but has stopped answering, is not forecast to take over", async () => {
  const { one, replicate } = await replicating();
  await replicate(600);
  one.redis.offset = 700;

  const report = await spec.monitor(one.context());
  assert.ok(typeof report === "object" && "state" in report);
  assert.deepEqual([report.figures, report.failover], [{ replicasInSync: 1 }, undefined]);
});

test("the forecast has the replicas that min-replicas-to-write needs", async () => {
  const { one, two } = await replicating();
  for (const [maxLag, writeQuorum] of [
    ["10", { count: 1, nodes: [two.node] }],
    ["0", undefined],
  ] as const) {
    Object.assign(one.redis.settings, { "min-replicas-to-write": "1", "min-replicas-max-lag": maxLag });
    const report = await spec.monitor(one.context());
    assert.ok(typeof report === "object" && "state" in report);
    assert.deepEqual(report.failover?.writeQuorum, writeQuorum);
  }
});

test("a replica that hears nothing from the primary is not shown as catching up", async (t) => {
  const advanceSeconds = useClock(t);
  const { one, two } = await replicating();
  const detail = async (silenceSeconds: number) => {
    Object.assign(two.redis, { silenceSeconds });
    const report = await spec.monitor(two.context());
    return typeof report === "object" && "state" in report ? report.detail : undefined;
  };
  assert.equal(await detail(9), "streaming", "an idle primary pings only every 10 s");

  advanceSeconds(10);
  Object.assign(one.redis, { offset: 800, replicas: {} });
  await spec.monitor(one.context());
  assert.deepEqual([await detail(1), await detail(9)], ["catching up", "not replicating"]);
});

test("a server with the same configuration path is stopped, unless it has other mounts", async () => {
  const { one } = twoNodes();
  await spec.start(one.context());
  one.world.disownDaemon();

  const ctx = one.context();
  const { findCopies: find = assert.fail() } = ctx.daemon;
  const findCopies: typeof find = async (...search) =>
    (await find(...search)).map((copy) => ({ ...copy, match: "possible", doubt: "mounts" }));
  const doubting = { ...ctx, daemon: { ...ctx.daemon, findCopies } };
  assert.equal(await spec.monitor(doubting), "stopped");
  await spec.stop(doubting);
  assert.equal(one.world.processes.length, 1);

  await spec.stop(one.context());
  assert.equal(one.world.processes.length, 0);
});
