// Tests `ctx.fetch` against a real server on loopback. The server's answer depends on the path, and `seen` has each
// request that it has got.

import assert from "node:assert/strict";
import { createServer, type IncomingMessage } from "node:http";
import type { AddressInfo } from "node:net";
import { after, before, test } from "node:test";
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
