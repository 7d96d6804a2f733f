// Tests which node succeeds a Redis primary that has lost its network link, or has crashed with writes that only its
// append-only file has.
//
// `one` and `two` are the nodes (redis-nodes.ts). After `replicating()`, `one` is the primary, and `two` is its
// replica, in sync at offset 500. `isEligible()` runs a monitor, and tells whether the node may be promoted.

import assert from "node:assert/strict";
import { test } from "node:test";
import { exampleNotification } from "systole/sdk/testing";
import { PARAMS, replicating, spec, useClock } from "./redis-nodes.ts";

type Nodes = Awaited<ReturnType<typeof replicating>>;

const LINK_DOWN = { stdout: "192.0.2.0/24 dev eth0 linkdown" };

/**
 * Demotes node1 after it has written up to 900, while node2 has 500. `isLinkLost`: the cluster tells the agent that
 * node1 is cut off. `changes`: what `ip` says of the route to node2.
 */
async function demote({ one, two, route, setPrimary }: Nodes, isLinkLost: boolean, changes: object): Promise<void> {
  Object.assign(route, changes);
  one.redis.offset = 900;
  const demoting = [{ instance: "resource1", node: one.node }];
  const lists = { demoting, ...(isLinkLost && { cutOff: demoting }) };
  await spec.notify?.(one.context(), exampleNotification("pre", "demote", lists));
  await spec.promotion?.demote(one.context());

  setPrimary();
  two.redis.isStreaming = false;
}

test("a replica succeeds a primary without its last writes only if a lost carrier has cut the route to it", async () => {
  // Returns whether the replica, and whether the former primary, may be promoted.
  const eligibleAfter = async (isLinkLost: boolean, route: object) => {
    const nodes = await replicating();
    await demote(nodes, isLinkLost, route);
    return [await nodes.two.isEligible(), await nodes.one.isEligible()];
  };

  assert.deepEqual(await eligibleAfter(true, LINK_DOWN), [true, false]);
  assert.deepEqual(await eligibleAfter(true, { stdout: "", code: 2 }), [true, false]);
  assert.deepEqual(await eligibleAfter(false, LINK_DOWN), [false, true]);
  // The replica is only stalled.
  assert.deepEqual(await eligibleAfter(true, {}), [false, true]);
});

test("a cut-off primary waits for its replicas only briefly, and once it is back they cannot displace it again", async (t) => {
  const advance = useClock(t);
  const nodes = await replicating();
  const { one, two, promote } = nodes;
  await demote(nodes, true, LINK_DOWN);
  assert.deepEqual([await one.isEligible(), await two.isEligible()], [false, true]);

  advance(11);
  assert.equal(await one.isEligible(), true);
  await promote(one);
  assert.equal(await two.isEligible(), false);
});

test("a crashed primary counts what its file has gained since the marker, unless the file was rewritten", async (t) => {
  const advance = useClock(t);
  // Returns whether the replica may be promoted after the primary has restarted with a file of `fileBytes`. At offset
  // 600 the file had 2000 bytes, and the replica has 100 bytes more. Each timestamp takes 16 bytes of the file, and is
  // not replicated.
  const eligibleAfter = async (fileBytes: number, { isRewritten = false, timestamps = 0, isReadable = true } = {}) => {
    const { one, two, replicate, setPrimary, manifest } = await replicating();
    one.world.files.set(PARAMS.configuration, "dir /var/lib/redis");
    const parts = "/var/lib/redis/appendonlydir";
    one.world.files.set(`${parts}/appendonly.aof.manifest`, "file base.rdb seq 1 type b\nfile last.aof seq 1 type i\n");
    const timestamp = "#TS:1700000000\r\n";
    const tail = timestamp.repeat(timestamps).padEnd(fileBytes - 2_000, "x");
    if (isReadable) one.world.files.set(`${parts}/last.aof`, timestamp + tail);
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
  assert.equal(await eligibleAfter(2_101, { isRewritten: true }), true);
  assert.equal(await eligibleAfter(2_148, { timestamps: 3 }), true);
  assert.equal(await eligibleAfter(2_149, { timestamps: 3 }), false);
  assert.equal(await eligibleAfter(2_101, { isReadable: false }), true);
});

test("a replica that listens only on loopback takes over only when no other copy can", async () => {
  const { one, two, listeners, setPrimary, losePrimary } = await replicating();
  Object.assign(two.redis.settings, { bind: "127.0.0.1" });
  listeners.stdout = `LISTEN 0 511 127.0.0.1:${PARAMS.port} *:*`;
  assert.equal(await two.isEligible(), false);

  await spec.promotion?.demote(one.context());
  setPrimary();
  two.redis.offset += 1;
  assert.deepEqual([await one.isEligible(), await two.isEligible()], [true, false]);

  losePrimary();
  assert.equal(await two.isEligible(), true);
});
