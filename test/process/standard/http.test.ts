// `fetch`, `node:http` and `node:https` in the real sandbox, against servers on loopback.
//
// Each member of `steps` runs in the sandbox as one call. `agent.result` returns its value, and `agent.failure` its
// error. The parameters of a call fill the placeholders in the permissions.

import assert from "node:assert/strict";
import { createServer, type RequestListener } from "node:http";
import { createServer as createSecureServer } from "node:https";
import { join } from "node:path";
import { buffer } from "node:stream/consumers";
import { test } from "node:test";
import { TLSSocket } from "node:tls";
import { gzipSync } from "node:zlib";
import fc from "fast-check";
import { parseResponseHead } from "../../../sdk/standard/http/upgrade.ts";
import { listen, sandboxed, scratchDirectory, selfSigned } from "./sandboxed.ts";

const directory = scratchDirectory();
const [server, client] = [selfSigned(directory, "server"), selfSigned(directory, "client")];
const requested: string[] = [];

const answer: RequestListener = async (request, response) => {
  const { pathname, searchParams } = new URL(`${request.url}`, "http://server");
  requested.push(pathname);
  const { method, headers, socket } = request;
  if (pathname === "/api/silent") return;
  if (pathname === "/api/drip") return void response.write("first");
  if (pathname === "/api/broken") return void response.write("half", () => response.destroy());
  const body = await buffer(request).catch(() => Buffer.alloc(0));
  if (pathname === "/api/mirror") response.setHeader("content-type", headers["content-type"] ?? "").end(body);
  else if (pathname === "/api/gzip") response.setHeader("content-encoding", "gzip").end(gzipSync("unpacked"));
  else if (pathname === "/api/empty") response.writeHead(204).end();
  else if (pathname === "/api/loop") response.writeHead(302, { location: pathname }).end();
  else if (pathname === "/api/redirect")
    response.writeHead(Number(searchParams.get("status")), { location: `${searchParams.get("to")}` }).end();
  else {
    const peer = socket instanceof TLSSocket ? socket.getPeerCertificate().subject?.CN : undefined;
    response.setHeader("set-cookie", ["a=1", "b=2"]);
    response.end([method, body, headers.authorization, peer].filter((part) => part?.length).join(" "));
  }
};

const url = `http://127.0.0.1:${await listen(createServer(answer))}/api`;
const otherUrl = `http://127.0.0.1:${await listen(createServer(answer))}/api`;
const secure = createSecureServer({ ...server, ca: client.cert, requestCert: true, rejectUnauthorized: false }, answer);
const secureUrl = `https://127.0.0.1:${await listen(secure)}/api`;
const socketPath = join(directory, "api.sock");
createServer(answer).listen(socketPath).unref();

const upgradePort = await listen(
  createServer().on("upgrade", (_, socket) => {
    socket.write("HTTP/1.1 101 Switching Protocols\r\nUpgrade: echo\r\n\r\nhello ");
    socket.pipe(socket);
  }),
);

const agent = sandboxed(
  { net: ["{url}/*", "127.0.0.1:{port}/tcp", `${otherUrl}/*`], unix: ["{path}"] },
  `import { randomBytes } from "node:crypto";
import { once } from "node:events";
import http from "node:http";
import https from "node:https";
import net from "node:net";
import { text } from "node:stream/consumers";
import { setTimeout as wait } from "node:timers/promises";
const sharedAgent = new http.Agent({ keepAlive: true });
const answerOf = async (request) => { const [response] = await once(request, "response"); return await text(response); };
const codeOf = (promise) => promise.then(() => "no error", (error) => error.cause?.code === "generic" ? error.code : error.cause?.code ?? error.code ?? error.name);
const redirect = (url, status, to) => url + "/redirect?status=" + status + "&to=" + encodeURIComponent(to);
const steps = {
  async plain({ params: { url } }) {
    const response = await fetch(new Request(url + "/echo#part", { method: "PUT", body: "größe" }));
    const empty = await fetch(url + "/empty");
    return [response.status, response.clone().url, response.headers.getSetCookie(), await response.text(), empty.body, await (await fetch(url + "/gzip")).text()];
  },
  async bodies({ params: { url } }) {
    const mirror = (body) => fetch(url + "/mirror", { method: "POST", body, duplex: "half" });
    const bytes = randomBytes(3_000_000);
    const form = new FormData();
    form.set("file", new Blob(["content"]), "a.txt");
    return [bytes.equals(Buffer.from(await (await mirror(bytes)).arrayBuffer())),
      await (await (await mirror(form)).formData()).get("file").text(), await (await mirror(new Blob(["a", "b"]).stream())).text()];
  },
  async drip({ params: { url } }) {
    const reader = (await fetch(url + "/drip")).body.getReader();
    const { value } = await reader.read();
    await reader.cancel();
    return String(Buffer.from(value));
  },
  async redirects({ params: { url } }) {
    const post = async (status, to) => (await fetch(redirect(url, status, to), { method: "POST", body: "b", headers: { authorization: "s" } })).text();
    return [await post(307, "/api/echo"), await post(302, "/api/echo"), await post(307, "${otherUrl}/echo"),
      (await fetch(redirect(url, 302, "/secret"), { redirect: "manual" })).status, await codeOf(fetch(url + "/loop"))];
  },
  escape: ({ params: { url } }) => fetch(redirect(url, 302, "/secret")),
  get: async ({ params: { url } }) => (await fetch(url + "/echo")).text(),
  elsewhere: ({ params: { url } }) => fetch(new URL("/secret", url)),
  elsewhereByHttp: ({ params: { url } }) => answerOf(http.get(new URL("/secret", url))),
  raw: ({ params: { url } }) => once(net.connect(new URL(url).port, "127.0.0.1"), "connect"),
  failures: async ({ params: { url } }) => [
    await fetch(url + "/silent", { signal: AbortSignal.timeout(5) }).catch((error) => error.name),
    await fetch(url + "/broken").then((response) => response.text()).catch((error) => error.name)],
  silent: ({ params: { url } }) => fetch(url + "/silent"),
  secure: async ({ params: { url, ca, cert, key } }) => [
    await codeOf(fetch(url + "/echo")), await (await fetch(url + "/echo", { tls: { ca, cert, key } })).text(),
    await codeOf(answerOf(https.get(url + "/echo"))), await answerOf(https.get(url + "/echo", { rejectUnauthorized: false })),
    await answerOf(https.get(url + "/echo", { agent: new https.Agent({ ca: [Buffer.from(ca)], cert, key }) }))],
  async request({ params: { url } }) {
    const request = http.request(url + "/echo", { method: "post", auth: "a:b", agent: sharedAgent });
    request.write("one ");
    await wait(5);
    request.end("two");
    const [response] = await once(request, "response");
    return [response.statusCode, response.headers["set-cookie"], await text(response), response.complete];
  },
  async requestFailures({ params: { url } }) {
    const silent = http.get(url + "/silent", { timeout: 5 });
    await once(silent, "timeout");
    silent.destroy();
    return [(await once(silent, "error"))[0].code, await answerOf(http.get(url + "/broken")).then(() => "whole", () => "broken"),
      await answerOf(http.get(url + "/silent", { signal: AbortSignal.timeout(5) })).catch((error) => error.name)];
  },
  listener: ({ params: { url } }) => new Promise(() => http.get(url + "/echo", () => { throw new Error("in a listener"); })),
  async upgrade() {
    const createConnection = ({ hostname, port }) => net.connect(port, hostname);
    const request = http.get("http://127.0.0.1:${upgradePort}/", { headers: { connection: "upgrade", upgrade: "echo" }, createConnection });
    const [response, socket, rest] = await once(request, "upgrade");
    return [response.headers.upgrade, rest + (await text(socket.end("there")))];
  },
  unix: () => answerOf(http.get({ socketPath: "${socketPath}", path: "/api/echo" })),
};`,
);

test("fetch: status, headers, URL, text and compressed bodies", async () => {
  const expected = [200, `${url}/echo`, ["a=1", "b=2"], "PUT größe", null, "unpacked"];
  assert.deepEqual(await agent.result("plain", { url }), expected);
});

test("fetch: binary, multipart and streamed bodies, in both directions", async () => {
  assert.deepEqual(await agent.result("bodies", { url }), [true, "content", "ab"]);
  assert.equal(await agent.result("drip", { url }), "first");
});

test("fetch follows redirects, and keeps credentials from another origin", async () => {
  assert.deepEqual(await agent.result("redirects", { url }), ["POST b s", "GET s", "POST b", 302, "TypeError"]);
});

test("a request without a grant is denied with the line to add, also after a redirect", async () => {
  const line = /Allowed by: permissions: \{ net: \["http:\/\/127\.0\.0\.1:\d+\/secret"\] \}/;
  for (const step of ["elsewhere", "elsewhereByHttp", "escape"]) assert.match(await agent.failure(step, { url }), line);
  assert.ok(!requested.includes("/secret"));
});

test("a grant for a URL opens no raw socket", async () => {
  assert.match(await agent.failure("raw", { url }), /Allowed by: permissions: \{ net: \["127\.0\.0\.1:\d+\/tcp"\] \}/);
});

test("an abort, a broken response and the call's deadline are errors", async () => {
  assert.deepEqual(await agent.result("failures", { url }), ["TimeoutError", "TypeError"]);
  assert.deepEqual(await agent.result("requestFailures", { url }), ["ECONNRESET", "broken", "AbortError"]);
  await agent.failure("silent", { url }, 200);
  assert.equal(await agent.result("get", { url }), "GET");
});

test("TLS: the server is verified unless that is disabled, and a client certificate is sent", async () => {
  const unknown = "DEPTH_ZERO_SELF_SIGNED_CERT";
  assert.deepEqual(await agent.result("secure", { url: secureUrl, ca: server.cert, ...client }), [
    ...[unknown, "GET client"],
    ...[unknown, "GET", "GET client"],
  ]);
});

test("http.request streams its body, and its agent may be shared between calls", async () => {
  for (const _ of [1, 2])
    assert.deepEqual(await agent.result("request", { url }), [200, ["a=1", "b=2"], "POST one two Basic YTpi", true]);
});

test("an exception in a listener fails its call", async () => {
  assert.match(await agent.failure("listener", { url }), /in a listener/);
});

test("HTTP over a Unix socket needs the permission for that socket", async () => {
  assert.equal(await agent.result("unix", { path: socketPath }), "GET");
  assert.match(await agent.failure("unix", { url: "http://localhost" }), /Allowed by: permissions: \{ unix: \[/);
});

test("an upgrade hands over the connection, and needs a grant for TCP", async () => {
  assert.deepEqual(await agent.result("upgrade", { port: upgradePort }), ["echo", "hello there"]);
  assert.match(await agent.failure("upgrade", { url: `http://127.0.0.1:${upgradePort}` }), /net: \[".*\/tcp"\]/);
});

test("the head of an upgrade is parsed, awaited or refused, whatever arrives", () => {
  const pieces = fc.constantFrom("HTTP/1.1 101", " OK", "\r\n", "\r\n\r\n", "a: b", ":", "\0", "\xff", "\n");
  const check = (parts: string[]) => {
    const received = Buffer.from(parts.join(""), "latin1");
    try {
      const head = parseResponseHead(received);
      assert.equal(head === undefined, !received.includes("\r\n\r\n"));
      if (head !== undefined)
        assert.ok(head.status === 101 && received.includes(`\r\n\r\n${head.rest.toString("latin1")}`, "latin1"));
    } catch (error) {
      assert.equal(Object(error).code, "HPE_INVALID_CONSTANT");
    }
  };
  fc.assert(fc.property(fc.array(pieces), check), { seed: 1, numRuns: 2_000 });
  assert.throws(() => parseResponseHead(Buffer.alloc(100_000, "a")), { code: "HPE_INVALID_CONSTANT" });
});
