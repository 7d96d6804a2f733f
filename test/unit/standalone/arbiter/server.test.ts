// The server of `systole arbiter`: conditional requests, the token, and the durability of acknowledged writes.

import assert from "node:assert/strict";
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { connect } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { realFiles } from "../../../../runtime/node/store/files.ts";
import { ConnectionLimit } from "../../../../runtime/os/http/connections.ts";
import { RegisterStore } from "../../../../runtime/standalone/arbiter/register-store.ts";
import { openArbiterServer } from "../../../../runtime/standalone/arbiter/server.ts";

const TOKEN = "f".repeat(64);

function makeDirectory(t: TestContext): string {
  const directory = mkdtempSync(join(tmpdir(), "systole-arbiter-"));
  t.after(() => rmSync(directory, { recursive: true, force: true }));
  return directory;
}

async function serve(t: TestContext, store: RegisterStore) {
  const log: string[] = [];
  const broken: unknown[] = [];
  const server = await openArbiterServer({
    address: "127.0.0.1",
    port: 0,
    store,
    token: TOKEN,
    log: (text) => log.push(text),
    onBroken: (error) => broken.push(error),
  });
  t.after(() => server.close());
  const ask = async (method: string, path: string, headers: Record<string, string> = {}, body?: string) => {
    const all = { authorization: `Bearer ${TOKEN}`, connection: "close", ...headers };
    const url = `http://127.0.0.1:${server.port}${path}`;
    const response = await fetch(url, {
      method,
      headers: all,
      ...(body === undefined ? {} : { body }),
    });
    return { status: response.status, etag: response.headers.get("etag") ?? "", text: await response.text() };
  };
  return { ask, log, broken, port: server.port };
}

test("idle connections lock no node out", async (t) => {
  const { ask, port } = await serve(t, new RegisterStore(makeDirectory(t)));
  const silent = Array.from({ length: 400 }, () => connect(port, "127.0.0.1").on("error", () => {}));
  t.after(() => {
    for (const socket of silent) socket.destroy();
  });
  const [oldest] = silent;
  const ended = new Promise((resolve) => oldest?.once("close", resolve));
  await Promise.all(silent.map((socket) => new Promise((resolve) => socket.once("connect", resolve))));
  assert.equal((await ask("GET", "/registers/shop")).status, 404);
  await ended;
});

test("eviction takes the oldest unauthenticated connection of the address that has the most", () => {
  const ended: string[] = [];
  const connections = new ConnectionLimit(5);
  const enter = (remoteAddress: string, remotePort: number): void =>
    connections.add({ remoteAddress, remotePort }, () => ended.push(`${remoteAddress} ${remotePort}`));
  enter("node", 1);
  connections.markAuthenticated({ remoteAddress: "node", remotePort: 1 });
  enter("other", 1);
  for (let port = 1; port <= 6; port += 1) enter("flood", port);
  assert.deepEqual(ended, ["flood 1", "flood 2", "flood 3"]);
  connections.remove({ remoteAddress: "flood", remotePort: 4 });
  enter("node", 2);
  assert.equal(ended.length, 3, "a place was free");
  assert.equal(connections.count, 5);
});

test("a register is created once, read with its entity tag, and replaced only with the current tag", async (t) => {
  const directory = makeDirectory(t);
  const { ask } = await serve(t, new RegisterStore(directory));
  const at = "/registers/shop";
  assert.equal((await ask("GET", at)).status, 404);
  const created = await ask("PUT", at, { "if-none-match": "*" }, "one");
  assert.equal(created.status, 204);
  assert.equal((await ask("PUT", at, { "if-none-match": "*" }, "two")).status, 412);
  const first = await ask("GET", at);
  assert.deepEqual([first.status, first.text, first.etag], [200, "one", created.etag]);
  const second = await ask("PUT", at, { "if-match": first.etag }, "two");
  assert.equal(second.status, 204);
  assert.equal((await ask("PUT", at, { "if-match": first.etag }, "three")).status, 412);
  // Writing the same text again gives a new entity tag.
  const again = await ask("PUT", at, { "if-match": second.etag }, "one");
  assert.notEqual(again.etag, first.etag);
  assert.equal((await ask("PUT", at, { "if-match": first.etag }, "four")).status, 412);
  assert.equal((await ask("GET", "/registers/other")).status, 404, "each its own");
  const later = await serve(t, new RegisterStore(directory));
  assert.deepEqual(await later.ask("GET", at), { status: 200, text: "one", etag: again.etag });
});

test("exactly one of many concurrent replacements succeeds", async (t) => {
  const { ask } = await serve(t, new RegisterStore(makeDirectory(t)));
  const at = "/registers/shop";
  const { etag } = await ask("PUT", at, { "if-none-match": "*" }, "0");
  const tries = await Promise.all(
    Array.from({ length: 20 }, (_, index) => ask("PUT", at, { "if-match": etag }, `${index + 1}`)),
  );
  assert.deepEqual(tries.map(({ status }) => status).sort(), [204, ...Array(19).fill(412)]);
  const winner = tries.findIndex(({ status }) => status === 204);
  assert.equal((await ask("GET", at)).text, `${winner + 1}`);
});

test("a request without token or condition, or with a wrong name, method or size, has no effect", async (t) => {
  const directory = makeDirectory(t);
  const { ask } = await serve(t, new RegisterStore(directory));
  const at = "/registers/shop";
  const create = { "if-none-match": "*" };
  for (const authorization of ["", "Bearer x", `Basic ${TOKEN}`, `Bearer ${TOKEN}f`]) {
    assert.equal((await ask("PUT", at, { ...create, authorization }, "x")).status, 401, authorization);
    assert.equal((await ask("GET", at, { authorization })).status, 401, authorization);
  }
  assert.equal((await ask("PUT", at, {}, "x")).status, 428);
  for (const wrong of ["*", "x", 'W/"x"', '"a", "b"']) {
    assert.equal((await ask("PUT", at, { "if-match": wrong }, "x")).status, 400, wrong);
  }
  assert.equal((await ask("PUT", at, { "if-match": '"x"', ...create }, "x")).status, 400);
  for (const path of ["/", "/registers/", "/registers/../token", "/registers/a/b", "/registers/.hidden", "/token"]) {
    assert.equal((await ask("PUT", path, create, "x")).status, 404, path);
  }
  assert.equal((await ask("DELETE", at)).status, 405);
  assert.equal((await ask("PUT", at, create, "x".repeat(70_000))).status, 413);
  assert.deepEqual(readdirSync(directory), []);
});

test("a damaged register is not reported as empty, and a disk failure terminates the server", async (t) => {
  const directory = makeDirectory(t);
  writeFileSync(join(directory, "torn.register"), '{"text":"on');
  const { ask, broken } = await serve(t, new RegisterStore(directory));
  const torn = await ask("GET", "/registers/torn");
  assert.equal(torn.status, 500);
  assert.match(torn.text, /damaged.*Remove it/);
  assert.equal((await ask("PUT", "/registers/torn", { "if-none-match": "*" }, "x")).status, 500);
  assert.equal(broken.length, 0, "other registers are well");
  const failing = { ...realFiles, syncDirectory: () => Promise.reject(new Error("EIO")) };
  const other = await serve(t, new RegisterStore(directory, failing));
  assert.equal((await other.ask("PUT", "/registers/shop", { "if-none-match": "*" }, "x")).status, 500);
  assert.equal(other.broken.length, 1);
});
