// Tests how the client collects the nodes' network links, and which state it gives each link.
import assert from "node:assert/strict";
import { test } from "node:test";
import { linksOf } from "../../../runtime/client/diagnostics/links.ts";
import { collectLinks, serveLinks } from "../../../runtime/node/rpc/links.ts";
import { PeerRpc } from "../../../runtime/node/rpc/peer-rpc.ts";

const NODES = [1, 2, 3].map((id) => ({ id, name: `n${id}`, links: [{ address: `192.0.2.${id}`, port: 7405 }] }));

/**
 * The links as n1 collects them. `silencesMs` has, for each link, the time since n1 last heard its peers (undefined:
 * never). `downLinks` has the indexes of the links that n1 could not bind.
 */
async function collect(silencesMs: readonly (number | undefined)[], downLinks: readonly number[] = []) {
  // n2 is silent, and n3 is no member.
  const rpc = new PeerRpc({ self: 1, send: () => assert.fail(), members: () => [], onError: () => assert.fail() });
  const call: PeerRpc["call"] = async (node, method, params) =>
    node === 1 ? await rpc.call(node, method, params) : undefined;
  const counters = { longestSilenceMs: 0, sent: 0, received: 0, dropped: {}, lastDrop: undefined };
  const links = silencesMs.map((silenceMs) => ({ address: "", silenceMs }));
  serveLinks(rpc, async () => ({
    downLinks,
    peers: [2, 3].map((number) => ({ number, name: `n${number}`, links, ...counters })),
  }));
  return collectLinks({ call, members: [1, 2] }, NODES);
}

/** The states of n1's links to the member n2, and to n3, which is no member. */
async function statesOf(...args: Parameters<typeof collect>) {
  const [own] = linksOf({ transport: "udp", nodes: await collect(...args) }).nodes;
  return own?.hears.map(({ links }) => links.map(({ state }) => state).join(" "));
}

test("the view of a silent or absent node is unknown", async () => {
  const { nodes } = linksOf({ transport: "udp", nodes: await collect([10]) });
  const answers = nodes.map(({ state, hears }) => `${state} ${hears.length}`);
  assert.deepEqual(answers, ["answered 2", "silent 0", "absent 0"]);
});

test("only the link to a member is up or lost", async () => {
  assert.deepEqual(await statesOf([10.5, 9_000]), ["up lost", "heard silent"]);
  assert.deepEqual(await statesOf([10, undefined]), ["up lost", "heard silent"]);
  assert.deepEqual(await statesOf([10, undefined], [1]), ["up unbound", "heard unbound"]);
});

test("the links of another backend are not rated", async () => {
  const { isMeasured, nodes } = linksOf({ transport: "corosync", nodes: await collect([60_000]) });
  assert.deepEqual([isMeasured, nodes[0]?.hears], [false, []]);
});
