// The control socket: valid requests are served, and a faulty, slow or greedy client affects only itself.

import assert from "node:assert/strict";
import { once } from "node:events";
import { chmodSync, existsSync, mkdtempSync, rmSync, statSync, writeFileSync } from "node:fs";
import { connect, createServer, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, type TestContext, test } from "node:test";
import fc from "fast-check";
import { openApiServer } from "../../../runtime/api/server.ts";
import { connectApi } from "../../../runtime/client/connection.ts";
import { EventLog } from "../../../runtime/node/events/event-log.ts";
import { type ErrorCode, SystoleError } from "../../../runtime/os/errors.ts";
import { API_LIMITS, API_VERSION, type ApiResult, type Push } from "../../../runtime/protocol/control/schema.ts";
import type { ClusterEvent } from "../../../runtime/services/messages.ts";
import { stubHandlers } from "./stub-handlers.ts";

const directory = mkdtempSync(join(tmpdir(), "systole-api-"));
after(() => rmSync(directory, { recursive: true }));
let created = 0;

const event = (text: string): ClusterEvent => ({ epochMs: 1, kind: "note", code: "x", text, severity: "info" });

const handlers = stubHandlers({
  status: () => {
    throw new SystoleError("stopping", "not now");
  },
  "cib-query": () => ({
    version: { adminEpoch: 0, epoch: 1, numUpdates: 2 },
    element: { name: "cib", attributes: { epoch: "1" }, children: [] },
  }),
  "cib-change": ({ change }) => ({ outcome: "refused", code: "no", reason: `${change.id} by ${change.who}` }),
  request: () => new Promise(() => {}),
});

async function serve(t: TestContext) {
  const path = join(directory, `${++created}.sock`);
  const events = new EventLog();
  const bugs: unknown[] = [];
  const hello = { version: "0.1.0", cluster: "c", node: "n1", pid: 1, startedEpochMs: 1 };
  const server = await openApiServer({ path, hello, handlers, events, onError: (bug) => bugs.push(bug) });
  t.after(() => server.close());
  return { path, events, bugs, server };
}

/** A client that sends arbitrary data. */
function raw(path: string): { readonly socket: Socket; readonly lines: () => Promise<unknown[]> } {
  const socket = connect({ path });
  let received = "";
  socket.on("data", (bytes) => {
    received += String(bytes);
  });
  socket.on("error", () => {});
  const ended = once(socket, "close");
  const parse = (line: string): unknown => JSON.parse(line);
  return { socket, lines: () => ended.then(() => received.trimEnd().split("\n").map(parse)) };
}

/** An error validator, for an error with this code and a matching message. */
const coded = (code: ErrorCode, words: RegExp) => (error: unknown) => {
  assert.ok(error instanceof SystoleError, String(error));
  assert.equal(error.code, code, error.message);
  assert.match(error.message, words);
  return true;
};
const change = { id: "c1", edits: [], who: "me", why: "test" };
/** The stub's handler never answers this request. */
const cleanup = { id: "r1", request: "cleanup", who: "me" } as const;

test("requests are served concurrently, and refusals keep their code and message", async (t) => {
  const { path } = await serve(t);
  assert.equal(statSync(path).mode & 0o777, 0o600);
  const client = await connectApi(path);
  t.after(() => client.close());
  assert.deepEqual([client.hello.node, client.hello.api], ["n1", API_VERSION]);
  const [cib, outcome, refusal] = await Promise.allSettled([
    client.call("cib-query", {}),
    client.call("cib-change", { change }),
    client.call("status", {}),
  ]);
  assert.equal(cib.status === "fulfilled" && cib.value.element.name, "cib");
  assert.deepEqual(outcome.status === "fulfilled" && outcome.value, {
    outcome: "refused",
    code: "no",
    reason: "c1 by me",
  });
  assert.ok(refusal.status === "rejected" && coded("stopping", /not now/)(refusal.reason));
});

test("an invalid request is refused with the error's location, and the connection stays open", async (t) => {
  const { path, bugs } = await serve(t);
  const { socket, lines } = raw(path);
  const send = (line: unknown) => socket.write(`${JSON.stringify(line)}\n`);
  send({ id: 1, method: "cib-change", params: { change: { ...change, edits: [{ edit: "put" }] } } });
  send({ id: 2, method: "sttaus" });
  send({ id: 3, method: "cib-query", params: { section: "secrets" } });
  send({ id: 4, method: "toString", params: {} });
  send({ id: 5, method: "plugin-list" });
  socket.end();
  const [, ...answers] = await lines();
  const text = answers.map((answer) => JSON.stringify(answer));
  assert.match(text[0] ?? "", /"id":1.*request-invalid.*\/change\/edits.*Nothing was done/);
  assert.match(text[1] ?? "", /"id":2.*request-unknown.*Did you mean \\"status\\"/);
  assert.match(text[2] ?? "", /"id":3.*request-invalid.*\/section/);
  assert.match(text[3] ?? "", /"id":4.*request-unknown/);
  assert.match(text[4] ?? "", /"id":5.*plugins/);
  assert.deepEqual(bugs, []);
});

test("arbitrary bytes from one client do not affect the others", async (t) => {
  const { path, bugs } = await serve(t);
  const client = await connectApi(path);
  t.after(() => client.close());
  const garbage = fc.oneof(fc.string(), fc.json({ maxDepth: 6 }));
  await fc.assert(
    fc.asyncProperty(fc.array(garbage, { maxLength: 5 }), async (lines) => {
      const { socket } = raw(path);
      socket.end(`${lines.join("\n")}\n`);
      await once(socket, "close");
    }),
    { numRuns: 50, seed: 8 },
  );
  const deep = raw(path);
  deep.socket.end(`{"id":1,"method":"plugin-list","params":${"[".repeat(100_000)}${"]".repeat(100_000)}}\n`);
  assert.match(JSON.stringify((await deep.lines())[1]), /request-invalid/);
  assert.deepEqual(await client.call("plugin-list", {}), { plugins: [] });
  assert.deepEqual(bugs, []);
});

test("line length and the number of requests are limited", async (t) => {
  const { path } = await serve(t);
  const greedy = raw(path);
  const piece = Buffer.alloc(1 << 20, "x");
  for (let sent = 0; sent <= API_LIMITS.requestBytes && !greedy.socket.destroyed; sent += piece.length) {
    await new Promise<void>((resolve) => greedy.socket.write(piece, () => resolve()));
  }
  greedy.socket.end();
  assert.match(JSON.stringify(await greedy.lines()), /request-too-large/);

  const client = await connectApi(path);
  for (let i = 0; i < API_LIMITS.requestsInFlight; i += 1) client.call("request", { request: cleanup }).catch(() => {});
  await assert.rejects(client.call("request", { request: cleanup }), coded("too-many-requests", /Wait for a response/));
  client.close();
});

test("500 clients are served at once, and one beyond the limit waits instead of displacing another", async (t) => {
  const { path } = await serve(t);
  const clients = await Promise.all(Array.from({ length: API_LIMITS.clientsPerProcess }, () => connectApi(path)));
  assert.ok(clients.length >= 500);
  const late = await connectApi(path);
  t.after(() => {
    for (const client of [...clients, late]) client.close();
  });

  let isAnswered = false;
  const waiting = late.call("plugin-list", {}).finally(() => {
    isAnswered = true;
  });
  await Promise.all(clients.map((client) => client.call("cluster-tool", { name: "crm_node", words: [] })));
  assert.equal(isAnswered, false);

  clients[0]?.close();
  assert.deepEqual(await waiting, { plugins: [] });
});

test("long requests that exceed the memory limit together all complete", async (t) => {
  const { path } = await serve(t);
  const line = `{"id":1,"method":"plugin-list"}${" ".repeat(API_LIMITS.requestBytes - 100)}\n`;
  const senders = Array.from({ length: 3 }, () => raw(path));
  for (const { socket } of senders) socket.end(line);
  for (const [, reply] of await Promise.all(senders.map(({ lines }) => lines())))
    assert.deepEqual(reply, { id: 1, result: { plugins: [] } });
});

test("a refused client that does not read is disconnected", async (t) => {
  const { path, server } = await serve(t);
  const stalled = connect({ path, allowHalfOpen: true });
  stalled.on("error", () => {});
  await once(stalled, "connect");
  stalled.pause();
  stalled.write("nonsense\n");
  await server.close();
  stalled.destroy();
});

test("a subscriber gets recent and all further events; change notifications are coalesced", async (t) => {
  const { path, events } = await serve(t);
  for (let i = 0; i < 1_100; i += 1) events.add(event(`${i}`));
  const client = await connectApi(path);
  t.after(() => client.close());
  const pushes: Push[] = [];
  let onReceived: () => void = () => {};
  const changed = new Promise<void>((resolve) => {
    onReceived = resolve;
  });
  const recent = await client.subscribe(3, (push) => {
    pushes.push(push);
    if (push.push === "changed") onReceived();
  });
  assert.deepEqual(
    recent.map(({ text }) => text),
    ["1097", "1098", "1099"],
  );
  for (let i = 0; i < 20; i += 1) events.changed();
  events.add(event("new"));
  await changed;
  assert.deepEqual(
    pushes.map((push) => (push.push === "event" ? push.event.text : push.push)),
    ["new", "changed"],
  );
});

test("a subscriber that does not read loses events, learns how many, and uses bounded memory", async (t) => {
  const { path, events } = await serve(t);
  const slow = connect({ path });
  t.after(() => slow.destroy());
  slow.write(`${JSON.stringify({ id: 1, method: "subscribe", params: { recent: 0 } })}\n`);
  let answered = "";
  while (!answered.includes('"id":1')) answered += String(await once(slow, "data"));
  slow.pause();
  const long = "x".repeat(10_000);
  for (let i = 0; i < 1_000; i += 1) events.add(event(long));
  let received = "";
  slow.on("data", (bytes) => {
    received += String(bytes);
  });
  slow.resume();
  while (!received.includes('"push":"dropped"')) await once(slow, "data");
  assert.match(received, /"push":"dropped","count":\d+/);
  assert.ok(received.length < 4 * API_LIMITS.pushBacklogBytes);
});

test("a client reports why it cannot connect", async (t) => {
  await assert.rejects(connectApi(join(directory, "none.sock")), coded("not-running", /systole node/));
  const file = join(directory, "regular-file");
  writeFileSync(file, "");
  await assert.rejects(connectApi(file), coded("not-running", /is not a socket/));
  const { path, server } = await serve(t);
  const client = await connectApi(path);
  const waiting = client.call("request", { request: cleanup });
  await server.close();
  await assert.rejects(waiting, coded("connection-lost", /stopped or crashed/));
  assert.ok(!existsSync(path));
  const mute = createServer();
  t.after(() => mute.close());
  const mutePath = join(directory, "mute.sock");
  mute.listen(mutePath);
  await once(mute, "listening");
  mute.on("connection", (socket) => t.after(() => socket.destroy()));
  await assert.rejects(connectApi(mutePath, { timeoutMs: 50 }), coded("no-answer", /hangs or is stopped/));
});

test("another API version is distinguished from a server that is not Systole", async (t) => {
  const exchange = async (line: string) => {
    const path = join(directory, `${++created}.sock`);
    const server = createServer((socket) => socket.write(`${line}\n`));
    t.after(() => server.close());
    server.listen(path);
    await once(server, "listening");
    return connectApi(path, { timeoutMs: 5_000 });
  };
  const hello = { push: "hello", api: 99, version: "9.0", cluster: "c", node: "n", pid: 1, startedEpochMs: 1, more: 1 };
  await assert.rejects(exchange(JSON.stringify(hello)), coded("api-version", /9\.0.*version 99/));
  await assert.rejects(exchange("220 smtp.example ESMTP"), coded("connection-lost", /does not implement/));
});

test("a stale socket is replaced; a socket in use or another kind of file is not", async (t) => {
  const { path } = await serve(t);
  const options = {
    hello: { version: "", cluster: "", node: "", pid: 1, startedEpochMs: 1 },
    handlers,
    events: new EventLog(),
    onError: () => {},
  };
  await assert.rejects(openApiServer({ ...options, path }), coded("already-running", /Another process listens/));
  // A regular file is in the way.
  const file = join(directory, "file.sock");
  writeFileSync(file, "");
  await assert.rejects(openApiServer({ ...options, path: file }), coded("socket-path", /not a socket/));
  const folder = mkdtempSync(join(directory, "ro-"));
  chmodSync(directory, 0o755);
  chmodSync(folder, 0o500);
  // root could write to the directory despite its mode.
  const root = process.getuid?.() === 0;
  if (root) process.seteuid?.("nobody");
  try {
    await assert.rejects(
      openApiServer({ ...options, path: join(folder, "x.sock") }),
      coded("directory-permission", /"socket"/),
    );
  } finally {
    if (root) process.seteuid?.(0);
  }
});

test("an unrecognised response does not crash the client", async (t) => {
  const path = join(directory, `${++created}.sock`);
  const hello = { push: "hello", api: API_VERSION, version: "x", cluster: "c", node: "n", pid: 1, startedEpochMs: 1 };
  const server = createServer((socket) => {
    socket.write(`${JSON.stringify(hello)}\n`);
    socket.on("data", () => socket.write(`${JSON.stringify({ id: 1, result: { plugins: 5 } })}\n`));
  });
  t.after(() => server.close());
  server.listen(path);
  await once(server, "listening");
  const client = await connectApi(path);
  t.after(() => client.close());
  const answer: Promise<ApiResult<"plugin-list">> = client.call("plugin-list", {});
  await assert.rejects(answer, coded("reply-invalid", /plugin-list/));
});

test("an unexpected error is reported, and fails only its request", async (t) => {
  const path = join(directory, `${++created}.sock`);
  const reported: string[] = [];
  const server = await openApiServer({
    path,
    hello: { version: "0.1.0", cluster: "c", node: "n1", pid: 1, startedEpochMs: 1 },
    handlers: { ...handlers, checkup: () => Promise.reject(new TypeError("kiwi")) },
    events: new EventLog(),
    onError: (_, method) => reported.push(method),
  });
  t.after(() => server.close());
  const client = await connectApi(path);
  t.after(() => client.close());
  await assert.rejects(client.call("checkup", {}), { code: "internal-error", message: /^(?!.*kiwi)/ });
  assert.deepEqual(reported, ["checkup"]);
  assert.deepEqual(await client.call("plugin-list", {}), { plugins: [] });
});
