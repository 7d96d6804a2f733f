// `node:net` and `node:tls` in the real sandbox, against servers on loopback.
//
// Each member of `steps` runs in the sandbox as one call. `agent.result` returns its value, and `agent.failure` its
// error. The parameters of a call fill the placeholders in the permissions.

import assert from "node:assert/strict";
import { createServer, isIP as nodeIsIP } from "node:net";
import { join } from "node:path";
import { test } from "node:test";
import { createServer as createSecureServer, TLSSocket } from "node:tls";
import fc from "fast-check";
import { isIP } from "../../../sdk/standard/net/addresses.ts";
import { eventually } from "../../eventually.ts";
import { listen, sandboxed, scratchDirectory, selfSigned } from "./sandboxed.ts";

const directory = scratchDirectory();
const [server, client] = [selfSigned(directory, "server"), selfSigned(directory, "client")];
let received = "";
let open = 0;

const echoServer = () =>
  createServer((socket) => {
    open += 1;
    socket.on("data", (data) => {
      if (data.length < 100) received += data;
    });
    socket.on("close", () => {
      open -= 1;
    });
    socket.pipe(socket);
  });
const port = await listen(echoServer());
const path = join(directory, "echo.sock");
echoServer().listen(path).unref();
const securePort = await listen(
  createSecureServer({ ...server, ca: client.cert, requestCert: true, rejectUnauthorized: false }, (socket) =>
    socket.end(`hello ${socket.getPeerCertificate().subject?.CN ?? "stranger"}`),
  ),
);
const upgradePort = await listen(
  createServer((socket) =>
    socket.once("data", () => {
      socket.write("go");
      new TLSSocket(socket, { ...server, isServer: true }).on("error", () => undefined).end("encrypted");
    }),
  ),
);

const agent = sandboxed(
  { net: ["127.0.0.1:{port}/tcp"], unix: ["{path}"] },
  `import { randomBytes } from "node:crypto";
import { once } from "node:events";
import net from "node:net";
import { buffer, text } from "node:stream/consumers";
import tls from "node:tls";
const host = "127.0.0.1";
const echo = async (socket, word) => { socket.write(word); return String((await once(socket, "data"))[0]); };
let shared, release, events = [];
const steps = {
  async large({ params: { port } }) {
    const bytes = randomBytes(3_000_000);
    const socket = net.connect(port, host).end(bytes);
    return [bytes.equals(await buffer(socket)), socket.remotePort, socket.bytesRead];
  },
  tcp: () => text(net.connect(${port}, host).end("tcp")),
  unix: () => text(net.connect("${path}").end("unix")),
  listen: () => once(net.createServer().listen(0, host), "listening"),
  refused: () => new Promise((resolve) => {
    const seen = [];
    net.connect(1, host).on("error", ({ code }) => seen.push(code)).on("close", (hadError) => resolve([...seen, hadError]));
  }),
  hidden: () => new Promise((_, reject) => net.connect(1, host).on("error", () => reject(new Error("Connection is closed")))),
  idle: ({ params: { port } }) => once(net.connect({ port, host, timeout: 5 }), "timeout"),
  listener: ({ params: { port } }) => new Promise(() => net.connect(port, host).on("data", () => { throw new Error("in a listener"); }).write("x")),
  share({ params: { port } }) { shared = net.connect(port, host).on("close", () => events.push("close")); return echo(shared, "own"); },
  async hold(ctx) { await steps.share(ctx); ctx.log.info("holding"); await new Promise((resolve) => (release = resolve)); return echo(shared, "still"); },
  borrow: () => echo(shared, "foreign"),
  release: () => release(),
  events: () => events,
  async secure({ params: { port, ca, cert, key } }) {
    const dial = (options) => text(tls.connect({ host, port, ...options })).catch((error) => error.code);
    const socket = tls.connect(port, host, { ca });
    await once(socket, "secureConnect");
    return [socket.authorized, socket.getPeerCertificate().subject.CN, await dial({}), await dial({ rejectUnauthorized: false }),
      await dial({ secureContext: tls.createSecureContext({ ca, cert, key }) }), await dial({ ca, servername: "other" }),
      await dial({ ca, checkServerIdentity: () => Object.assign(new Error("no"), { code: "OWN" }) })];
  },
  async upgrade({ params: { port, ca } }) {
    const plain = net.connect(port, host);
    const greeting = await echo(plain, "starttls");
    const closed = once(plain, "close");
    return [greeting, await text(tls.connect({ socket: plain, ca })), (await closed).length];
  },
};`,
);

test("megabytes pass in order, and the response arrives after a half close", async () => {
  assert.deepEqual(await agent.result("large", { port }), [true, port, 3_000_000]);
});

test("TCP, Unix sockets and listening each need their own permission", async () => {
  assert.equal(await agent.result("tcp", { port }), "tcp");
  assert.equal(await agent.result("unix", { path }), "unix");
  assert.match(await agent.failure("tcp", { path }), /Allowed by: permissions: \{ net: \["127\.0\.0\.1:\d+\/tcp"\]/);
  assert.match(await agent.failure("unix", { port }), /Allowed by: permissions: \{ unix: \[/);
  assert.match(await agent.failure("listen", { port: 0 }), /Allowed by: permissions: \{ listen: \[/);
});

test("errors have Node's codes, and a denial that a library hides is still named", async () => {
  assert.deepEqual(await agent.result("refused", { port: 1 }), ["ECONNREFUSED", true]);
  assert.deepEqual(await agent.result("refused", { port }), ["EACCES", true]);
  assert.match(await agent.failure("hidden", { port }), /Connection is closed .*Allowed by: permissions/);
});

test("an idle socket times out, and an exception in a listener fails the call", async () => {
  await agent.result("idle", { port });
  assert.match(await agent.failure("listener", { port }), /in a listener/);
});

test("a connection ends silently with its call, and serves no later one", async () => {
  assert.equal(await agent.result("share", { port }), "own");
  await eventually(() => open === 0, "the connection is closed");
  for (const _ of [1, 2]) assert.match(await agent.failure("borrow", { port }), /A client is shared between calls/);
  assert.deepEqual(await agent.result("events"), []);
});

test("a connection serves no concurrent call, and its owner is not disturbed", async () => {
  const holding = agent.result("hold", { port });
  await eventually(() => agent.log.includes("holding"), "the first call has its connection");
  assert.match(await agent.failure("borrow"), /A client is shared between calls/);
  await agent.result("release");
  assert.equal(await holding, "still");
  assert.ok(!received.includes("foreign"));
});

test("TLS verifies the server, and sends a client certificate", async () => {
  assert.deepEqual(await agent.result("secure", { port: securePort, ca: server.cert, ...client }), [
    ...[true, "server", "DEPTH_ZERO_SELF_SIGNED_CERT", "hello stranger"],
    ...["hello client", "ERR_TLS_CERT_ALTNAME_INVALID", "OWN"],
  ]);
});

test("STARTTLS continues on the same connection, and closes the plain socket, too", async () => {
  assert.deepEqual(await agent.result("upgrade", { port: upgradePort, ca: server.cert }), ["go", "encrypted", 1]);
});

const listener = sandboxed(
  { listen: ["127.0.0.1:0/tcp"], net: ["127.0.0.1:*/tcp"] },
  `import { once } from "node:events";
import net from "node:net";
import { text } from "node:stream/consumers";
const steps = {
  async serve() {
    const server = net.createServer((socket) => socket.pipe(socket)).listen(0, "127.0.0.1");
    await once(server, "listening");
    const answer = await text(net.connect(server.address().port, "127.0.0.1").end("served"));
    await once(server.close(), "close");
    return answer;
  },
};`,
);

test("a server accepts connections until it is closed", async () => {
  assert.equal(await listener.result("serve"), "served");
});

test("isIP agrees with Node", () => {
  const pieces = fc.array(fc.constantFrom("", "0", "01", "1", "255", "256", "ffff", "g", "1.2.3.4", "%eth0"));
  const joined = fc.tuple(pieces, fc.constantFrom(".", ":")).map(([parts, separator]) => parts.join(separator));
  const agrees = (text: string) => assert.equal(isIP(text), nodeIsIP(text), text);
  fc.assert(fc.property(fc.oneof(joined, fc.ipV4(), fc.ipV6()), agrees), { seed: 1, numRuns: 2_000 });
});
