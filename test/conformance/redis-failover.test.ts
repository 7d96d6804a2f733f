// Who follows a Redis primary that has lost its cable, or has crashed with writes that only its append-only file has.

import assert from "node:assert/strict";
import { test } from "node:test";
import { exampleNotification } from "systole/sdk/testing";
import { PARAMS, replicating, spec, useClock } from "./redis-nodes.ts";

type Nodes = Awaited<ReturnType<typeof replicating>>;

/** node1 has written up to 900, and node2 has confirmed up to `confirmed`. */
async function demote({ one, two, setPrimary }: Nodes, isLinkLost: boolean, confirmed = 500): Promise<void> {
  Object.assign(one.redis, { offset: 900, replicas: { "192.0.2.2": confirmed } });
  const demoting = [{ instance: "resource1", node: one.node }];
  const lists = { demoting, ...(isLinkLost && { cutOff: demoting }) };
  await spec.notify?.(one.context(), exampleNotification("pre", "demote", lists));
  await spec.promotion?.demote(one.context());

  setPrimary();
  two.redis.isStreaming = false;
}

test("a replica succeeds a primary that it cannot reach only after a lost carrier", async () => {
  const eligibleAfter = async (isLinkLost: boolean, confirmed?: number) => {
    const nodes = await replicating();
    await demote(nodes, isLinkLost, confirmed);
    return [await nodes.two.isEligible(), await nodes.one.isEligible()];
  };

  assert.deepEqual(await eligibleAfter(true), [true, false]);
  assert.deepEqual(await eligibleAfter(false), [false, true]);
  // The link for replication works, so the record demands all writes.
  assert.deepEqual(await eligibleAfter(true, 900), [false, true]);
});

test("a cut-off primary waits for its replicas only briefly, and once it is back they cannot displace it again", async (t) => {
  const advance = useClock(t);
  const nodes = await replicating();
  const { one, two, promote } = nodes;
  await demote(nodes, true);
  assert.deepEqual([await one.isEligible(), await two.isEligible()], [false, true]);

  advance(11);
  assert.equal(await one.isEligible(), true);
  await promote(one);
  assert.equal(await two.isEligible(), false);
});

test("a crashed primary counts what its file has gained since the marker, unless the file was rewritten", async (t) => {
  const advance = useClock(t);
  const eligibleAfter = async (fileBytes: number, isRewritten = false) => {
    const { one, two, replicate, setPrimary, manifest } = await replicating();
    one.world.files.set(PARAMS.configuration, "dir /var/lib/redis");
    one.redis.fileBytes = 2_000;
    await replicate(600);

    advance(5);
    if (isRewritten) manifest.changedAtMs = Date.now();
    Object.assign(two.redis, { offset: 700, isStreaming: false });
    setPrimary();
    await one.restart({ fileBytes });
    return await two.isEligible();
  };

  assert.equal(await eligibleAfter(2_100), true);
  assert.equal(await eligibleAfter(2_101), false);
  assert.equal(await eligibleAfter(2_101, true), true);
});
