// Tests that the TLS of old devices needs the permission legacyTls, in each API.
//
// Each member of `steps` connects through one API, in the sandbox. The parameter `key` carries TLS options as JSON.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { createServer, type ServerOptions } from "node:https";
import { createServer as createTcpServer } from "node:net";
import { join } from "node:path";
import { test } from "node:test";
import { TLSSocket } from "node:tls";
import { releaseMissing, releaseProgram } from "../../releases.ts";
import { listen, sandboxed, scratchDirectory } from "./sandboxed.ts";

const directory = scratchDirectory();
const LEVEL_0 = "DEFAULT@SECLEVEL=0";

/** Starts an HTTPS server that responds with the TLS version of the session. */
async function serve(keyBits: number, options: ServerOptions): Promise<{ port: number; ca: string }> {
  const words = `req -x509 -newkey rsa:${keyBits} -nodes -subj /CN=old -addext subjectAltName=IP:127.0.0.1 -keyout k -out c`;
  execFileSync("openssl", words.split(" "), { cwd: directory, stdio: "ignore" });
  const [key, ca] = [readFileSync(join(directory, "k")), readFileSync(join(directory, "c"), "utf8")];
  const server = createServer({ key, cert: ca, ciphers: LEVEL_0, ...options }, ({ socket }, response) =>
    response.end(socket instanceof TLSSocket ? socket.getProtocol() : ""),
  );
  return { port: await listen(server), ca };
}

const old = await serve(1_024, { minVersion: "TLSv1", maxVersion: "TLSv1" });
const smallKey = await serve(768, { maxVersion: "TLSv1.2" });
const modern = await serve(2_048, {});

const SOURCE = `import { once } from "node:events";
import https from "node:https";
import { text } from "node:stream/consumers";
import tls from "node:tls";
const settings = ({ params }) => ({ ca: params.ca, ...JSON.parse(params.key ?? "{}") });
const peer = ({ params }) => ({ host: "127.0.0.1", port: Number(params.port) });
const url = ({ params }) => "https://127.0.0.1:" + params.port;
const steps = {
  fetch: async (ctx) => (await fetch(url(ctx), { tls: settings(ctx) })).text(),
  "ctx.fetch": async (ctx) => (await ctx.fetch(url(ctx), { tls: settings(ctx) })).text,
  "ctx.tcp": async (ctx) => (await ctx.tcp.connect({ ...peer(ctx), tls: settings(ctx) })).tls.protocol,
  startTls: async (ctx) => (await (await ctx.tcp.connect(peer(ctx))).startTls(settings(ctx))).protocol,
  https: async (ctx) => text((await once(https.get(url(ctx), settings(ctx)), "response"))[0]),
  async tls(ctx) {
    const socket = tls.connect({ ...peer(ctx), ...settings(ctx) });
    await once(socket, "secureConnect");
    return socket.getProtocol();
  },
};`;

const net = ["127.0.0.1:{port}/tcp"];
const granted = sandboxed({ net, legacyTls: true }, SOURCE);
const plain = sandboxed({ net }, SOURCE);

const LEGACY = { key: '{ "legacy": true }' };
/** The options of Node.js for legacy TLS. 4 is SSL_OP_LEGACY_SERVER_CONNECT. */
const AS_IN_NODE = { key: JSON.stringify({ minVersion: "TLSv1", ciphers: LEVEL_0, secureOptions: 4 }) };
const STEPS = {
  fetch: LEGACY,
  "ctx.fetch": LEGACY,
  "ctx.tcp": LEGACY,
  startTls: LEGACY,
  https: AS_IN_NODE,
  tls: AS_IN_NODE,
};
const NAMES_PERMISSION = /Allowed by: permissions: \{ legacyTls: true \}/;

test("an old device is reached with the permission and the option, and otherwise the error names the permission", async () => {
  for (const [step, options] of Object.entries(STEPS)) {
    assert.equal(await granted.result(step, { ...old, ...options }), "TLSv1", step);
    assert.equal(await granted.result(step, { ...smallKey, ...options }), "TLSv1.2", step);
    assert.equal(await granted.result(step, { ...modern, ...options }), "TLSv1.3", step);

    assert.match(await granted.failure(step, old), NAMES_PERMISSION, step);
    assert.match(await plain.failure(step, smallKey), NAMES_PERMISSION, step);
    assert.match(await plain.failure(step, { ...old, ...options }), /may not use legacy TLS/, step);
  }
  assert.ok(plain.log.includes("permission-denied"));
});

test("a server without secure renegotiation passes the first step of the handshake only with legacy TLS", async () => {
  // A ServerHello of TLS 1.2 without extensions. The server then disconnects.
  const hello = Buffer.from(`160303002a020000260303${"01".repeat(32)}00c02f00`, "hex");
  const port = await listen(createTcpServer((socket) => socket.once("data", () => socket.end(hello))));

  assert.match(await granted.failure("ctx.tcp", { port }), /UNSAFE_LEGACY_RENEGOTIATION.*legacyTls/);
  assert.match(await granted.failure("ctx.tcp", { port, ...LEGACY }), /ECONNRESET/);
  assert.match(await granted.failure("tls", { port, key: '{ "secureOptions": 4 }' }), /ECONNRESET/);
});

test("legacy TLS still verifies the server", async () => {
  assert.match(await granted.failure("fetch", { ...old, ...LEGACY, ca: modern.ca }), /SELF_SIGNED/);
});

test("each weaker option needs the permission", async () => {
  const weaker = [
    { minVersion: "TLSv1.1" },
    { ciphers: "HIGH:@SECLEVEL=1" },
    { ciphers: "HIGH:eNULL" },
    { minDHSize: 768 },
  ];
  for (const options of [...weaker, { unsafeRenegotiation: true }])
    assert.match(await plain.failure("fetch", { ...modern, key: JSON.stringify(options) }), /may not use legacy TLS/);

  const stronger = { minVersion: "TLSv1.3", ciphers: "TLS_AES_256_GCM_SHA384:HIGH:!RC4:!eNULL:@SECLEVEL=2" };
  assert.equal(await plain.result("fetch", { ...modern, key: JSON.stringify(stronger) }), "TLSv1.3");
});

test("a lax bundle ignores such options, with a warning", { skip: releaseMissing("ab93ead") }, async () => {
  const earlier = sandboxed({ net }, SOURCE, { bundledBy: releaseProgram("ab93ead") });

  assert.equal(await earlier.result("https", { ...modern, ...AS_IN_NODE }), "TLSv1.3");
  assert.match(await earlier.failure("https", { ...old, ...AS_IN_NODE }), NAMES_PERMISSION);
  assert.ok(earlier.log.some((line) => line.includes("legacyTls") && line.includes("strict")));
});
