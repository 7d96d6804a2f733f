// The Redis agent with a server that is alive but does not serve it.
//
// `one` and `two` are the nodes (redis-nodes.ts). After `replicating()`, `one` is the primary, and `two` is its
// replica, in sync at offset 500. `isEligible()` runs a monitor, and tells whether the node may be promoted.

import assert from "node:assert/strict";
import { test } from "node:test";
import { parseMonitorResult } from "../../sdk/monitor-result.ts";
import { replicating, spec, useClock } from "./redis-nodes.ts";

type Ctx = Parameters<typeof spec.monitor>[0];

const stateOf = async (ctx: Ctx) => parseMonitorResult(await spec.monitor(ctx))?.state;

test("a replica that refuses the agent keeps running, and is not promoted until it accepts it again", async () => {
  const { two } = await replicating();
  two.redis.refusal = "WRONGPASS";
  assert.deepEqual([await stateOf(two.context()), await two.isEligible()], ["running", false]);
  two.redis.refusal = undefined;
  assert.deepEqual([await two.degraded(), await two.isEligible()], ["", true]);
});

for (const [refusal, isHeard, isEligible] of [
  ["ERR", true, true],
  ["ERR", false, false],
  ["BUSY", false, true],
] as const) {
  test(`a primary answers ${refusal} for a minute, its replica is ${isHeard ? "in contact" : "cut off"}: ${isEligible ? "failover" : "no failover"}`, async (t) => {
    const advanceSeconds = useClock(t);
    const { one, two, losePrimary } = await replicating();
    one.redis.refusal = refusal;
    for (let seconds = 10; seconds <= 60; seconds += 10) {
      advanceSeconds(10);
      two.redis.silenceSeconds = isHeard ? 0 : seconds;
      for (const { context } of [one, two]) await spec.monitor(context());
    }
    losePrimary();
    assert.equal(await two.isEligible(), isEligible);
  });
}

test("a silent server is busy while it computes, but not for ever; one that does not compute is frozen", async (t) => {
  const advanceSeconds = useClock(t);
  const { one } = await replicating();
  let ticks = 0;
  // A context in which the server never answers, and its CPU time in /proc rises by this much at each reading.
  const silent = (ticksPerReading: number): Ctx => {
    const ctx = one.context();
    const readText = async () => {
      ticks += ticksPerReading;
      return `1 (redis server) R ${"0 ".repeat(10)}${ticks} 0 0`;
    };
    const tcp = { ...ctx.tcp, connect: () => new Promise<never>(() => undefined) };
    return { ...ctx, tcp, fs: { ...ctx.fs, readText } };
  };
  assert.equal(await stateOf(silent(0)), "failed");
  assert.equal(await stateOf(silent(100)), "promoted");
  advanceSeconds(200);
  await spec.monitor(one.context());
  advanceSeconds(200);
  assert.equal(await stateOf(silent(100)), "promoted", "an answer restarts the count");
  advanceSeconds(400);
  assert.equal(await stateOf(silent(100)), "failed");

  await spec.promotion?.demote(one.context());
  assert.equal(await stateOf(one.context()), "stopped", "its demotion does not wait for an answer");
});
