// Tests `ctx.fetch` against a real server on loopback. The server's answer depends on the path, and `seen` has each
// request that it has got.

import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer, type IncomingMessage } from "node:http";
import { type AddressInfo, createServer as createTcpServer, type Socket } from "node:net";
import { after, before, type TestContext, test } from "node:test";
import { fetchBuffered } from "../../../../../runtime/plugin-host/capabilities/network/fetch.ts";

const never = new AbortController().signal;
/** Allows every request. */
const everything = { check: () => undefined, allows: () => true, isParameterHost: () => false };
const seen: string[] = [];
let base = "";

async function bodyOf(request: IncomingMessage): Promise<string> {
  let body = "";
  for await (const chunk of request) body += String(chunk);
  return body;
}

const server = createServer(async (request, response) => {
  seen.push(`${request.method} ${request.url} ${request.headers["x-login"] ?? ""} ${await bodyOf(request)}`.trim());
  if (request.url === "/silent") return;
  if (request.url === "/large") response.end("x".repeat(1024 * 1024 + 1));
  else if (request.url === "/elsewhere") response.writeHead(302, { location: "/secret" }).end();
  else response.writeHead(201, { "x-a": "b" }).end("hello");
});

before(async () => {
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const address = server.address() satisfies string | AddressInfo | null;
  assert.ok(address !== null && typeof address === "object");
  base = `http://127.0.0.1:${address.port}`;
});
after(() => {
  server.closeAllConnections();
  server.close();
});

test("the whole response is returned as plain data", async () => {
  const { status, headers, text } = await fetchBuffered(
    `${base}/a?b=c`,
    { method: "PUT", body: "on", headers: { "x-login": "me" } },
    never,
    everything,
  );
  assert.deepEqual({ status, a: headers["x-a"], text }, { status: 201, a: "b", text: "hello" });
  assert.equal(seen.at(-1), "PUT /a?b=c me on");
});

test("a redirect is returned, and cannot bypass the grant", async () => {
  const { status, headers } = await fetchBuffered(`${base}/elsewhere`, {}, never, everything);
  assert.deepEqual([status, headers["location"]], [302, "/secret"]);
  assert.equal(seen.at(-1), "GET /elsewhere");
});

test("unreachable, timed out, too large, aborted: each has its own error", async () => {
  await assert.rejects(fetchBuffered("http://127.0.0.1:1/", {}, never, everything), {
    code: "generic",
    message: "http://127.0.0.1:1/ cannot be reached (ECONNREFUSED).",
  });
  await assert.rejects(fetchBuffered(`${base}/silent`, { timeoutMs: 20 }, never, everything), {
    code: "generic",
    message: /\/silent did not answer within 20 ms/,
  });
  await assert.rejects(fetchBuffered(`${base}/large`, {}, never, everything), {
    code: "generic",
    message: /more than 1048576 bytes/,
  });
  const controller = new AbortController();
  const pending = fetchBuffered(`${base}/silent`, {}, controller.signal, everything);
  setImmediate(() => controller.abort(new Error("enough")));
  await assert.rejects(pending, { message: "enough" });
});

/** A server that calls `answer` at the first bytes of a request. Returns its URL. */
async function scripted(t: TestContext, answer: (socket: Socket, request: string) => void): Promise<string> {
  const tcp = createTcpServer((socket) => {
    socket.on("error", () => undefined).once("data", (bytes) => answer(socket, String(bytes)));
  });
  await once(tcp.listen(0, "127.0.0.1"), "listening");
  t.after(() => tcp.close());
  const address = tcp.address();
  assert.ok(address !== null && typeof address === "object");
  return `http://127.0.0.1:${address.port}/`;
}

test("the host frames the request, and sends the plugin's fields as they are written", async (t) => {
  const url = await scripted(t, (socket, request) => socket.end(`HTTP/1.0 200 OK\r\nA: 1\r\na: 2\r\n\r\n${request}`));
  const options = { method: "POST", headers: { "X-Login": "me", Host: "bmc", Connection: "keep-alive" } };
  const { headers, text } = await fetchBuffered(url, options, never, everything);
  assert.equal(text, "POST / HTTP/1.1\r\nhost: bmc\r\nconnection: close\r\nX-Login: me\r\ncontent-length: 0\r\n\r\n");
  assert.deepEqual(headers, { a: "1, 2" });

  for (const refused of [{ "Transfer-Encoding": "chunked" }, { Upgrade: "h2c" }, { a: "b\r\nc: d" }])
    await assert.rejects(fetchBuffered(url, { headers: refused }, never, everything), {
      code: "generic",
      systemCode: "UND_ERR_INVALID_ARG",
    });
});

test("a close, a reset and a cut response have the system codes that stored plugins know", async (t) => {
  const cases: readonly (readonly [(socket: Socket) => void, string])[] = [
    [(socket) => socket.end(), "UND_ERR_SOCKET"],
    [(socket) => socket.resetAndDestroy(), "ECONNRESET"],
    [(socket) => socket.end("HTTP/1.1 200 OK\r\nContent-Length: 3\r\n\r\nof"), "UND_ERR_SOCKET"],
    [(socket) => socket.end("HTTP/1.0 200 OK\r\nContent-Length: 3\r\n\r\nof"), "UND_ERR_RES_CONTENT_LENGTH_MISMATCH"],
  ];
  for (const [answer, systemCode] of cases)
    await assert.rejects(fetchBuffered(await scripted(t, answer), {}, never, everything), { systemCode });
});

test("a tunnel that the proxy closes at once fails the request", async (t) => {
  const proxy = await scripted(t, (socket) => socket.end("HTTP/1.1 200 OK\r\n\r\n"));
  await assert.rejects(fetchBuffered(base, { proxy }, never, everything), { systemCode: "UND_ERR_SOCKET" });
});
