// The default certificate authorities of plugins, and requests through a proxy, against servers on loopback.

import assert from "node:assert/strict";
import { X509Certificate } from "node:crypto";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createServer, type RequestListener } from "node:http";
import { createServer as createSecureServer } from "node:https";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { connect } from "node:tls";
import { createGrants } from "../../../runtime/plugin-host/capabilities/grants.ts";
import { TrustStore } from "../../../runtime/plugin-host/capabilities/network/trust-store.ts";
import type { FetchOptions } from "../../../sdk/mod.ts";
import { createCertificate } from "../../devices/certificate.ts";
import { listenDuring, startProxy } from "../../devices/proxy.ts";

const directory = mkdtempSync(join(tmpdir(), "systole-trust-"));
after(() => rmSync(directory, { recursive: true }));

const certificateFor = (...hosts: string[]) => createCertificate(mkdtempSync(join(directory, "ca-")), hosts);
const device = certificateFor("device.invalid", "127.0.0.1");
const trusted = certificateFor("localhost", "127.0.0.1");

// Node.js has read this variable already, so only the trust store can know this authority.
process.env["NODE_EXTRA_CA_CERTS"] = trusted.file;
const { fetchBuffered } = await import("../../../runtime/plugin-host/capabilities/network/fetch.ts");

const LOGIN = "ann:p@ss/word";
const ENCODED_LOGIN = "ann:p%40ss%2Fword";
const UNTRUSTED = { systemCode: "DEPTH_ZERO_SELF_SIGNED_CERT" };
const NO_TUNNEL = { systemCode: "ERR_PROXY_TUNNEL" };

const respond: RequestListener = ({ headers }, response) => response.end(headers["proxy-authorization"] ?? "ok");

async function fetchText(url: string, options: FetchOptions = {}): Promise<string> {
  const grants = createGrants("test", "test", { net: [url, "proxy {proxy}"] }, { ...options }, () => undefined);
  return (await fetchBuffered(url, options, new AbortController().signal, grants)).text;
}

async function trusts(store: TrustStore, port: number): Promise<boolean> {
  const socket = connect({ host: "127.0.0.1", port, secureContext: store.contextFor({}), rejectUnauthorized: false });
  await once(socket, "secureConnect");
  socket.destroy();
  return socket.authorized;
}

test("an authority counts while it is in a bundle, also after a damaged one or a failed read", async (t) => {
  const port = await listenDuring(t, createSecureServer(device));
  const bundle = join(directory, "bundle.pem");
  const store = new TrustStore([join(directory, "missing.pem"), bundle], "");
  assert.equal(await trusts(store, port), false);

  writeFileSync(bundle, `# A comment\n-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n${device.cert}`);
  assert.equal(await trusts(store, port), true);
  assert.equal(await trusts(new TrustStore([], ""), port), false, "the defaults of the process are unchanged");

  rmSync(bundle);
  mkdirSync(bundle);
  assert.equal(await trusts(store, port), true);

  rmSync(bundle, { recursive: true });
  writeFileSync(bundle, "");
  assert.equal(await trusts(store, port), false);
});

test("a context is reused only for the same options", () => {
  const store = new TrustStore([device.file]);
  assert.equal(store.contextFor({}), store.contextFor({}));
  assert.notEqual(store.contextFor({}), store.contextFor({ cert: device.cert, key: device.key }));
});

test("a ca or a pin replaces the default authorities", async (t) => {
  const url = `https://127.0.0.1:${await listenDuring(t, createSecureServer(trusted, respond))}/`;
  assert.equal(await fetchText(url), "ok");
  await assert.rejects(fetchText(url, { tls: { ca: device.cert } }), UNTRUSTED);
  await assert.rejects(fetchText(url, { tls: { pinSha256: "00" } }), { systemCode: "ERR_TLS_CERT_PIN_MISMATCH" });
});

for (const [scheme, host] of [
  ["http", "127.0.0.1"],
  ["https", "127.0.0.1"],
  ["https", "localhost"],
]) {
  test(`through ${scheme}://${host}, the target is verified and gets no password of the proxy`, async (t) => {
    const { port, targets } = await startProxy(t, LOGIN, scheme === "https" ? createSecureServer(trusted) : undefined);
    const proxy = `${scheme}://${ENCODED_LOGIN}@${host}:${port}`;
    const plain = `127.0.0.1:${await listenDuring(t, createServer(respond))}`;
    assert.deepEqual([await fetchText(`http://${plain}/`, { proxy }), targets], ["ok", [plain]]);

    const securePort = await listenDuring(t, createSecureServer(device, respond));
    const request = (tls = {}, name = "device.invalid") => fetchText(`https://${name}:${securePort}/`, { proxy, tls });
    assert.equal(await request({ ca: device.cert }), "ok");
    assert.equal(await request({ pinSha256: new X509Certificate(device.cert).fingerprint256 }), "ok");
    await assert.rejects(request(), UNTRUSTED);
    await assert.rejects(request({ pinSha256: "00" }), { systemCode: "ERR_TLS_CERT_PIN_MISMATCH" });
    for (const name of ["other.invalid", "127.0.0.2"])
      await assert.rejects(request({ ca: device.cert }, name), { systemCode: "ERR_TLS_CERT_ALTNAME_INVALID" });
  });
}

test("a proxy that fails is not bypassed, and the error has no password", async (t) => {
  const url = `http://127.0.0.1:${await listenDuring(t, createServer(respond))}/`;
  const refusing = await startProxy(t, LOGIN);
  const untrusted = await startProxy(t, "ann:hunter2", createSecureServer(device));
  const closingPort = await listenDuring(t, createServer());
  const message = /^(?!.*hunter2)/;

  for (const [scheme, port] of [
    ["http", refusing.port],
    ["https", untrusted.port],
    ["http", closingPort],
    ["http", 1],
  ]) {
    const proxy = `${scheme}://ann:hunter2@127.0.0.1:${port}`;
    await assert.rejects(fetchText(url, { proxy, tls: { verify: false } }), { ...NO_TUNNEL, message });
  }
  for (const proxy of ["", "ann:hunter2@127.0.0.1", "http://localhost:1/hunter2@127.0.0.1", "socks5://127.0.0.1"])
    await assert.rejects(fetchText(url, { proxy }), { code: "arguments", message });
});

for (const answer of ["", "HTTP/1.1 200 OK\r\n\r\n"]) {
  test(`a timeout closes the connection to a proxy that hangs ${answer ? "after" : "before"} its answer`, async (t) => {
    const server = createServer().on("connect", (_, client) =>
      client
        .resume()
        .once("end", () => client.end())
        .write(answer),
    );
    const proxy = `http://127.0.0.1:${await listenDuring(t, server)}`;
    await assert.rejects(fetchText("https://device.invalid/", { proxy, timeoutMs: 200 }), { systemCode: "ETIMEDOUT" });
    await once(server.close(), "close");
  });
}

test("a tunnel that breaks at once fails the request, and is not opened again", async (t) => {
  for (const url of ["http://device.invalid/", "https://device.invalid/"]) {
    for (const rest of ["", "garbage"]) {
      let tunnels = 0;
      const server = createServer().on("connect", (_, client) => {
        tunnels += 1;
        client.on("error", () => undefined).resume();
        client.end(`HTTP/1.1 200 OK\r\n\r\n${rest}`);
      });

      const proxy = `http://127.0.0.1:${await listenDuring(t, server)}`;
      await assert.rejects(fetchText(url, { proxy }), { code: "generic", message: /cannot be reached/ });
      assert.equal(tunnels, 1);
    }
  }
});
