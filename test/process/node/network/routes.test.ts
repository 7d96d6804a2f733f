// A change of addresses reopens the transport. Whatever fails then, the node must not stay cut off.
//
// Node N has the address 127.0.0.N, and the node under test is 1. `node(1, 9)` is node 1 at 127.0.0.9.

import assert from "node:assert/strict";
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { Routes } from "../../../../runtime/node/network/routes.ts";
import { openTransport } from "../../../../runtime/plugin-host/transports.ts";
import { eventually } from "../../../eventually.ts";
import { freePort } from "../../../free-port.ts";

async function setUp(t) {
  const port = await freePort();
  const stateDirectory = mkdtempSync(join(tmpdir(), "systole-routes-"));
  const node = (number, host = number) => ({ number, id: `n${number}`, addresses: [`127.0.0.${host}:${port}`] });
  const bind = async (host) => {
    const socket = createSocket("udp4").bind(port, `127.0.0.${host}`).unref();
    await once(socket, "listening");
    return socket;
  };

  const beforeOpen = [];
  const open = async (self, peers, datagram, signal) => {
    await beforeOpen.shift()?.();
    const settings = { name: "udp", parameters: {}, plugins: [], pluginsBase: stateDirectory, stateDirectory };
    return await openTransport({ ...settings, self, peers, signal, sink: { datagram, view() {} }, log() {} });
  };
  const routes = await new Routes({ open, receive() {}, warn() {} }, node(1), [node(2)]).open();
  t.after(() => routes.close().then(() => rmSync(stateDirectory, { recursive: true })));

  /** Occupies the node's port between the next close and the reopening. Resolves to the socket that holds it. */
  const takePort = () => new Promise((resolve) => beforeOpen.push(() => bind(1).then(resolve)));
  /** Sends a datagram to that peer, and returns the source address that the peer sees. */
  const sourceSeenBy = async (number) => {
    await eventually(() => routes.downLinks().length === 0, "the link is up");
    const peer = await bind(number);
    t.after(() => peer.close());
    routes.send(number, 0, () => new Uint8Array(1), false);
    return (await once(peer, "message"))[1].address;
  };
  return { routes, node, bind, takePort, sourceSeenBy };
}

test("a new peer is reached although the node's port was still held when it was reopened", async (t) => {
  const { routes, node, takePort, sourceSeenBy } = await setUp(t);
  const holder = takePort();

  await routes.change(node(1), [node(2), node(3)]);
  assert.deepEqual(routes.downLinks(), [0]);

  (await holder).close();
  assert.equal(await sourceSeenBy(3), "127.0.0.1");
});

test("an unusable address is refused, and the former one returns as soon as it can", async (t) => {
  const { routes, node, bind, takePort, sourceSeenBy } = await setUp(t);
  const other = await bind(9);
  t.after(() => other.close());
  const holder = takePort();

  await assert.rejects(routes.change(node(1, 9), [node(2)]), { systemCode: "EADDRINUSE" });

  (await holder).close();
  assert.equal(await sourceSeenBy(2), "127.0.0.1");
});
