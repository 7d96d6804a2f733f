// Transfer of plugin bundles between nodes.

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { bundleFetcher, serveBundles } from "../../../../runtime/node/rpc/bundles.ts";
import { rpcNetwork } from "./network.ts";

const sha512 = `sha512-${"a".repeat(86)}==`;
const bytes = Uint8Array.of(1, 2, 3);

/** `has` lists the ids of the nodes that have the bundle. A negated id is a node that fails to read it. */
function nodes(count: number, has: readonly number[], dead: readonly number[] = []) {
  const network = rpcNetwork(count, { dead });
  for (let id = 1; id <= count; id += 1) {
    const read = (): Uint8Array | undefined => {
      if (has.includes(-id)) throw new Error("EIO");
      return has.includes(id) ? bytes : undefined;
    };
    serveBundles(network.node(id), read, () => {});
  }
  return { ...network, fetch: bundleFetcher(network.node(1)) };
}

test("peers are tried in turn, and concurrent fetches share their requests", async () => {
  const { fetch, sent } = nodes(4, [3]);
  assert.deepEqual(await Promise.all([fetch(sha512), fetch(sha512)]), [bytes, bytes]);
  assert.deepEqual(sent, [
    { from: 1, to: 2, message: { type: "bundle-wanted", sha512 } },
    { from: 2, to: 1, message: { type: "bundle-missing", sha512 } },
    { from: 1, to: 3, message: { type: "bundle-wanted", sha512 } },
    { from: 3, to: 1, message: { type: "bundle-given", sha512, bytes } },
  ]);
});

test("resolves with undefined if no peer can supply the bundle", async () => {
  assert.equal(await nodes(3, []).fetch(sha512), undefined);
  assert.equal(await nodes(3, [-2, -3]).fetch(sha512), undefined);
  assert.equal(await nodes(1, []).fetch(sha512), undefined);
});

test("a silent peer times out, and unsolicited bundles are dropped", async (t) => {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const { fetch, node } = nodes(3, [3], [2]);
  const fetched = fetch(sha512);
  await nextTurn();
  await node(1).receive(3, { type: "bundle-given", sha512, bytes: Uint8Array.of(6) });
  await node(1).receive(2, { type: "bundle-given", sha512: sha512.replace("aa", "bb"), bytes: Uint8Array.of(6) });
  t.mock.timers.tick(5_000);
  assert.deepEqual(await fetched, bytes);
});

/** Node 2 is silent, and node 3 lacks the bundle. Resolves after a first fetch has given up its wait. */
async function slowPeer(t: TestContext) {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const { fetch, node, sent } = nodes(3, [], [2]);
  const fetchFor = async (durationMs: number) => {
    const fetched = fetch(sha512);
    await nextTurn();
    t.mock.timers.tick(durationMs);
    return await fetched;
  };

  assert.equal(await fetchFor(5_000), "fetching");
  return { node, fetchFor, requests: () => sent.filter(({ to }) => to === 2).length };
}

test("a slow peer is asked once, and its response between two fetches is kept", async (t) => {
  const { node, fetchFor, requests } = await slowPeer(t);
  assert.equal(await fetchFor(5_000), "fetching");

  await node(1).receive(2, { type: "bundle-given", sha512, bytes });
  t.mock.timers.tick(3_000);
  assert.deepEqual(await fetchFor(5_000), bytes);
  assert.equal(requests(), 1);
});

test("a lost request is sent again, and the bundle is missing only when every peer has said so", async (t) => {
  const { node, fetchFor, requests } = await slowPeer(t);
  t.mock.timers.tick(25_000);
  assert.equal(await fetchFor(0), "fetching");
  assert.equal(await fetchFor(5_000), "fetching");
  assert.equal(requests(), 2);

  await node(1).receive(2, { type: "bundle-missing", sha512 });
  assert.equal(await fetchFor(0), undefined);
});
