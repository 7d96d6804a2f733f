// The handshake between a member and a remote node, on loopback.

import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { connect as connectTcp, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { type ConnectionOptions, connect, createServer, TLSSocket } from "node:tls";
import { acceptLinks, dial, MAX_CONNECTIONS, PROTOCOL, pskIdentity } from "../../../runtime/node/remote/tls.ts";
import { createCertificate } from "../../devices/certificate.ts";
import { eventually } from "../../eventually.ts";
import { freePort } from "../../free-port.ts";
import { requires } from "../../lab/requires.ts";

const server = "127.0.0.1";
const KEY = randomBytes(32);

async function startDaemon(t: TestContext) {
  const daemon = { port: await freePort(), key: KEY, links: [] as TLSSocket[], refusals: [] as string[] };
  const close = await acceptLinks({
    cluster: "lab",
    node: "r1",
    listen: { address: server, port: daemon.port },
    readKey: () => daemon.key,
    onLink: (socket) => daemon.links.push(socket.on("error", () => undefined)),
    onRefusal: (_, reason) => daemon.refusals.push(reason),
  });
  t.after(() => {
    close();
    for (const socket of daemon.links) socket.destroy();
  });
  return daemon;
}

async function dialAs(t: TestContext, port: number, { node = "r1", cluster = "lab", key = KEY } = {}) {
  const result = await dial({ node, server, port }, { cluster, key }, new AbortController().signal);
  if (typeof result !== "string") t.after(() => result.on("error", () => undefined).destroy());
  return result;
}

function connectWith(t: TestContext, port: number, options: ConnectionOptions): TLSSocket {
  const socket = connect({ host: server, port, ALPNProtocols: [PROTOCOL], rejectUnauthorized: false, ...options });
  t.after(() => socket.destroy());
  return socket;
}

const NEEDS_OPENSSL = { skip: requires({ openssl: "openssl" }) };

function newCertificate(t: TestContext) {
  const directory = mkdtempSync(join(tmpdir(), "remote-tls-"));
  t.after(() => rmSync(directory, { recursive: true }));
  const { cert, key } = createCertificate(directory, [server]);
  return { cert, key };
}

const withKey = { pskCallback: () => ({ psk: KEY, identity: pskIdentity("lab", "r1") }) };

test("with the node's key, the link is TLS 1.3 with an ephemeral key exchange", async (t) => {
  const daemon = await startDaemon(t);
  const socket = await dialAs(t, daemon.port);

  assert.ok(socket instanceof TLSSocket, `${socket}`);
  assert.equal(socket.getProtocol(), "TLSv1.3");
  assert.notDeepEqual(socket.getEphemeralKeyInfo(), {});
  await eventually(() => daemon.links.length === 1, "the daemon has the link");
});

test("another key, another node and a closed port each have their own reason", async (t) => {
  const daemon = await startDaemon(t);

  assert.match(`${await dialAs(t, daemon.port, { key: randomBytes(32) })}`, /another key/);
  assert.match(`${await dialAs(t, daemon.port, { node: "r2" })}`, /pacemaker-remoted/);
  assert.match(`${await dialAs(t, daemon.port, { cluster: "other" })}`, /pacemaker-remoted/);
  assert.match(`${await dialAs(t, await freePort())}`, /refused/);
  await eventually(() => daemon.refusals.length === 3, "the daemon has reported each");
  assert.deepEqual(daemon.links, []);
});

test("a server with a certificate instead of the key is refused", NEEDS_OPENSSL, async (t) => {
  const impostor = createServer({ ...newCertificate(t), ALPNProtocols: [PROTOCOL] }, (socket) =>
    socket.on("error", () => {}),
  );
  const port = await freePort();
  await once(impostor.listen(port, server), "listening");
  t.after(() => impostor.close());
  await once(connectWith(t, port, {}), "secureConnect");

  assert.equal(typeof (await dialAs(t, port)), "string");
});

test(
  "a client with a certificate, with TLS 1.2, or with the session of a former key is refused",
  NEEDS_OPENSSL,
  async (t) => {
    const daemon = await startDaemon(t);
    const ciphers = "TLS_AES_128_GCM_SHA256";
    const [session] = await once(connectWith(t, daemon.port, { ...withKey, ciphers }).resume(), "session");
    const tls12 = { ...withKey, maxVersion: "TLSv1.2", ciphers: "PSK" } as const;
    await assert.rejects(once(connectWith(t, daemon.port, tls12), "secureConnect"));

    daemon.key = randomBytes(32);
    for (const options of [newCertificate(t), { session, ciphers }])
      await assert.rejects(once(connectWith(t, daemon.port, options), "secureConnect"));

    assert.equal(daemon.links.length, 1);
    assert.ok((await dialAs(t, daemon.port, { key: daemon.key })) instanceof TLSSocket);
  },
);

test("idle connections neither keep a member out nor end its link", async (t) => {
  const daemon = await startDaemon(t);
  await dialAs(t, daemon.port);
  await eventually(() => daemon.links.length === 1, "the daemon has the link");

  const open = (): Socket => connectTcp(daemon.port, server).on("error", () => undefined);
  const idle = Array.from({ length: MAX_CONNECTIONS + 10 }, open);
  t.after(() => idle.map((socket) => socket.destroy()));

  // The link takes one slot, so 11 connections are too many.
  await eventually(() => idle.filter(({ destroyed }) => destroyed).length === 11, "the oldest are evicted");

  assert.ok((await dialAs(t, daemon.port)) instanceof TLSSocket);
  assert.equal(daemon.links[0]?.destroyed, false);
});
