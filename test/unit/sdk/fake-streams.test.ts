// The streaming capabilities of the fake world use the same scripts as the others.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { ByteReader } from "../../../sdk/mod.ts";
import { createFakeWorld, type ScriptedOutput } from "../../../sdk/testing/mod.ts";

const bytes = (written: string): Uint8Array => new TextEncoder().encode(written);

async function text(reader: ByteReader | undefined): Promise<string> {
  const chunk = await reader?.read();
  return chunk === undefined ? "" : Buffer.from(chunk).toString() + (await text(reader));
}

test("each stage of a pipeline gets its input, and an open stdin does not hang", async () => {
  const world = createFakeWorld({
    commands: {
      list: () => ({ stdout: "a\nb\n" }),
      upper: (_, { input = "" }) => ({ stdout: input.toUpperCase() }),
      no: () => ({ code: 3 }),
    },
  });
  const { $, spawn } = world.context({});
  assert.deepEqual(await $`list | upper | upper`.lines(), ["A", "B"]);
  assert.equal(await $`list`.pipe($`upper`).text(), "A\nB\n");
  assert.deepEqual(await (await spawn("no", ["x"])).wait(), { code: 3 });
  assert.equal(world.commands.at(-1), "no x");
  await assert.rejects(spawn("other"), { code: "not-installed", systemCode: "ENOENT" });
});

test("a streamed request reaches the scripted URL", async () => {
  const { http } = createFakeWorld({
    urls: { "http://h": ({ method, body, headers }) => ({ status: 201, text: `${method} ${body} ${headers?.["x"]}` }) },
  }).context({});
  const response = await http.request("http://h/", {
    method: "PUT",
    body: bytes("on"),
    headers: [
      ["X", "1"],
      ["X", "2"],
    ],
  });
  assert.deepEqual([response.status, await text(response)], [201, "PUT on 1, 2"]);
  await assert.rejects(http.request("http://other/"), { systemCode: "ECONNREFUSED" });
});

test("files have bytes, modes and directories", async () => {
  const world = createFakeWorld({ files: { "/a/given": "text" } });
  const { fs } = world.context({});
  await fs.writeBytes("/a/b/new", Uint8Array.of(255), { mode: 0o640 });
  await fs.writeBytes("/a/b/new", Uint8Array.of(0), { append: true });
  await fs.rename("/a/b/new", "/a/b/old");
  assert.deepEqual([await fs.readBytes("/a/b/old"), (await fs.stat("/a/b/old"))?.mode], [Uint8Array.of(255, 0), 0o640]);
  assert.deepEqual(await fs.list("/a"), [
    { name: "b", type: "directory" },
    { name: "given", type: "file" },
  ]);
  world.files.set("/a/b/old", "changed");
  assert.deepEqual(await fs.readBytes("/a/b/old"), bytes("changed"));
  await fs.writeText("/a/b/old", "kept", { preserve: true, mode: 0o666 });
  assert.deepEqual([await fs.readText("/a/b/old"), (await fs.stat("/a/b/old"))?.mode], ["kept", 0o640]);
  await assert.rejects(fs.removeDirectory("/a"), { systemCode: "ENOTEMPTY" });
  await assert.rejects(fs.writeText("/a/given", "", { exclusive: true }), { systemCode: "EEXIST" });
  await assert.rejects(fs.chmod("/a/given", 0o4755), { systemCode: "EPERM" });
});

test("scripted servers, and the plugin's own listener", async () => {
  const world = createFakeWorld({
    servers: { "/run/s": async (connection) => connection.write(bytes(`got ${await text(connection)}`)) },
    streams: { "h:1": (heard) => (heard.length === 0 ? [] : [heard]) },
  });
  const { tcp, unix } = world.context({});
  const local = await unix.connect("/run/s");
  await local.write(bytes("it")).then(local.end);
  assert.equal(await text(local), "got it");
  const echo = await tcp.connect({ host: "h", port: 1 });
  const [answer] = await Promise.all([text(echo), echo.write(bytes("late"))]);
  assert.equal(answer, "late");
  const listener = await tcp.listen({ address: "127.0.0.1", port: 0 });
  const peer = { host: "127.0.0.1", port: listener.port };
  const client = await world.context({}).tcp.connect(peer);
  await client.write(bytes("hello")).then(client.close);
  assert.equal(await text(await listener.accept()), "hello");
  await listener.close();
  await assert.rejects(tcp.connect(peer), { systemCode: "ECONNREFUSED" });
});

test("an interactive program answers each input, and exits by itself or at the end of its input", async () => {
  const onInput = (line: string): ScriptedOutput => (line === "quit" ? { code: 3 } : { stdout: `${line}?`, onInput });
  const { spawn } = createFakeWorld({ commands: { talk: () => ({ stdout: ">", onInput }) } }).context({});

  for (const code of [3, 0]) {
    const { stdin, stdout, wait } = await spawn("talk");
    assert.deepEqual(await stdout.read(), bytes(">"));
    await stdin.write(bytes("a"));
    assert.deepEqual(await stdout.read(), bytes("a?"));
    await (code === 0 ? stdin.end() : stdin.write(bytes("quit")));
    assert.deepEqual([await text(stdout), await wait()], ["", { code }]);
  }
});
