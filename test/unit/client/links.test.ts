import assert from "node:assert/strict";
import { test } from "node:test";
import { linksOf } from "../../../runtime/client/diagnostics/links.ts";
import { collectLinks, serveLinks } from "../../../runtime/node/rpc/links.ts";
import { PeerRpc } from "../../../runtime/node/rpc/peer-rpc.ts";

const NODES = [1, 2, 3].map((id) => ({ id, name: `n${id}`, links: [{ address: `192.0.2.${id}`, port: 7405 }] }));
/** n2 runs an older release, and n3 is no member. */
const MEMBERS = [
  { id: 1, featureLevel: 5 },
  { id: 2, featureLevel: 4 },
];

/** What n1 collects, when it has heard each peer these times ago. */
async function collect(silencesMs: readonly (number | undefined)[], downLinks: readonly number[] = []) {
  const send = () => assert.fail("an older node is not asked");
  const rpc = new PeerRpc({ self: 1, send, members: () => MEMBERS, onError: send });
  const counters = { longestSilenceMs: 0, sent: 0, received: 0, dropped: {}, lastDrop: undefined };
  const links = silencesMs.map((silenceMs) => ({ address: "", silenceMs }));
  serveLinks(rpc, async () => ({
    downLinks,
    peers: [2, 3].map((number) => ({ number, name: `n${number}`, links, ...counters })),
  }));
  return collectLinks(rpc, NODES, MEMBERS);
}

async function statesOf(...args: Parameters<typeof collect>) {
  const [own] = linksOf({ transport: "udp", nodes: await collect(...args) }).nodes;
  return own?.hears.map(({ links }) => links.map(({ state }) => state).join(" "));
}

test("the view of an older or absent node is unknown", async () => {
  const { nodes } = linksOf({ transport: "udp", nodes: await collect([10]) });
  const answers = nodes.map(({ state, hears }) => `${state} ${hears.length}`);
  assert.deepEqual(answers, ["answered 2", "older 0", "absent 0"]);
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
