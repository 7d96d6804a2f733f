// Tests third-party backends in real clusters: the TCP template over `ctx`, and a full-trust one that uses node:net directly.

import assert from "node:assert/strict";
import { once } from "node:events";
import { existsSync, mkdirSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { join } from "node:path";
import { test } from "node:test";
import { eventually } from "../eventually.ts";
import { configuration, dummy, Field, type FieldNode } from "./field.ts";

/** Reconnects only on the next send, which suffices while no node leaves. */
const DIRECT = `import { once } from "node:events";
import { connect, createServer } from "node:net";
import { createInterface } from "node:readline";
import { defineTransport, Type } from "systole/sdk";
const at = ({ addresses: [one] }) => ({ host: one.split(":")[0], port: Number(one.split(":")[1]) });
export default defineTransport({
  name: "direct", summary: "Lines over node:net", parameters: Type.Object({}), provides: { maxBytes: 1400, ordered: false, views: false },
  async open(sink, { self, peers }) {
    const server = createServer((socket) => createInterface(socket.on("error", () => {})).on("error", () => {}).on("line", (line) => {
      const [from, bytes] = line.split(" ");
      sink.datagram(from, 0, Buffer.from(bytes, "base64"));
    }));
    await once(server.listen(at(self)), "listening");
    const sockets = new Map();
    return {
      links: 1,
      send(to, _link, bytes) {
        if (sockets.get(to)?.destroyed !== false) sockets.set(to, connect(at(peers.find(({ id }) => id === to))).setNoDelay().on("error", () => {}));
        sockets.get(to).write(self.id + " " + Buffer.from(bytes).toString("base64") + "\\n");
      },
      async close() { server.close(); for (const socket of sockets.values()) socket.destroy(); },
    };
  },
});
`;

async function carries(field: Field, node: FieldNode, resource: string): Promise<void> {
  await field.give(node, configuration(field, { resources: dummy(resource) }));
  for (const one of field.nodes) await field.runs(one, resource);
}

test("a project of the TCP template carries a cluster through a restart and a frozen node", async (t) => {
  const field = await Field.create(t, { config: { plugins: ["../my-tcp"], transport: { name: "my-tcp" } } });
  const [one, two, three] = field.nodes;
  assert.ok(one && two && three);
  assert.equal((await field.systole(undefined, "new", "transport", "my-tcp", "--template", "tcp")).code, 0);
  for (const node of field.nodes) field.start(node);
  await field.together(...field.nodes);
  await carries(field, one, "first");
  assert.match((await field.systole(one, "plugin", "describe", "my-tcp")).out, /^runs +inside the node/m);
  assert.equal((await field.systole(one, "node", "--check", one.configPath)).code, 0, "beside the running node");

  field.signal(two, "SIGTERM");
  assert.equal(await field.ended(two), 0, field.log(two));
  field.start(two);
  await field.together(...field.nodes);
  await carries(field, two, "second");

  // Frozen until its peers drop their connections, but not long enough to be evicted.
  const givenUp = (): number => field.log(one, 1_000).split("no acknowledgement").length;
  const before = givenUp();
  field.signal(three, "SIGSTOP");
  await eventually(() => givenUp() > before, "n1 gives up its connection");
  field.signal(three, "SIGCONT");
  await carries(field, three, "thawed");

  const since = field.watch.events.length;
  await field.freeze(three);
  await field.event("n3 is fenced", since, { code: "fenced", node: three.name });
  await field.together(one, two);
  await field.ended(three);
  field.start(three);
  await field.together(...field.nodes);
  await carries(field, three, "third");
  assert.equal(field.watch.events.filter(({ code, node }) => code === "fenced" && node !== three.name).length, 0);
});

test("a transport with full trust carries a cluster over node:net, and is refused without the grant", async (t) => {
  const field = await Field.create(t, { config: { trustedPlugins: ["../direct"], transport: { name: "direct" } } });
  const [one] = field.nodes;
  assert.ok(one);
  mkdirSync(join(field.directory, "direct"));
  writeFileSync(join(field.directory, "direct/package.json"), '{ "systole": { "fullTrust": true } }');
  writeFileSync(join(field.directory, "direct/index.js"), DIRECT);

  field.configure(one, { trustedPlugins: [], plugins: ["../direct"] });
  for (const words of [["--check"], []]) {
    const said = await field.systole(undefined, "node", one.configPath, ...words);
    assert.notEqual(said.code, 0);
    assert.match(said.err, /"trustedPlugins": \["\.\.\/direct"\]/);
  }
  field.configure(one);
  for (const node of field.nodes) field.start(node);
  await field.together(...field.nodes);
  await carries(field, one, "app");
  assert.match(
    (await field.systole(one, "plugin", "describe", "direct")).out,
    /^trust +full trust\nruns +inside the node/m,
  );
  assert.deepEqual(JSON.parse((await field.systole(one, "status", "--json")).out).plugins.fullTrust, ["direct"]);
});

test("--check loads the transport and its parameters, and opens neither a socket nor the state directory", async (t) => {
  const field = await Field.create(t, { nodes: 1 });
  const [node] = field.nodes;
  assert.ok(node);
  const template = join(import.meta.dirname, "../../templates/transport-tcp/example-tcp.ts");
  const check = async (transport: object, plugins = [template]) => {
    field.configure(node, { plugins, transport });
    return JSON.parse((await field.systole(undefined, "node", "--check", node.configPath, "--json")).out);
  };
  const taken = createServer().listen(field.port, "127.30.0.1");
  t.after(() => taken.close());
  await once(taken, "listening");
  assert.equal((await check({ name: "example-tcp" })).ok, true);
  assert.match((await check({ name: "example-tpc" })).error.message, /example-tcp/);
  assert.match((await check({ name: "example-tcp", parameters: { timeoutMs: 1 } })).error.message, /timeoutMs/);
  assert.match((await check({ name: "udp" }, ["./missing.ts"])).error.message, /missing\.ts/);
  assert.equal(existsSync(join(node.directory, "state")), false);
});

test("a transport in `plugins` keeps the globals of Node.js", async (t) => {
  const field = await Field.create(t, { nodes: 1, config: { plugins: ["../old.ts"], transport: { name: "old" } } });
  const [node] = field.nodes;
  assert.ok(node);
  const open = `async open(_, { log }) { log.info("pid " + process.pid + " " + process.env.OF_THE_TEST); return { links: 1, send() {}, async close() {} }; }`;
  writeFileSync(
    join(field.directory, "old.ts"),
    `import { defineTransport, Type } from "systole/sdk";
    export default defineTransport({ name: "old", summary: "Old", parameters: Type.Object({}), provides: { maxBytes: 1400, ordered: false, views: false }, ${open} });`,
  );
  field.start(node, { OF_THE_TEST: "seen" });
  await field.together(node);
  assert.ok(field.log(node, 100).includes(`pid ${field.watch.reports()[0]?.report.node.pid} seen`), field.log(node));
});
