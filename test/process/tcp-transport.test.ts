// Tests third-party backends in real clusters: the TCP template over `ctx`, and a full-trust one that uses node:net
// directly.

import assert from "node:assert/strict";
import { once } from "node:events";
import { existsSync, mkdirSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { join } from "node:path";
import { test } from "node:test";
import { eventually } from "../eventually.ts";
import { Cluster, type ClusterNode, configuration, dummy } from "../lab/cluster.ts";

/** The full-trust transport. It reconnects only on the next send, which suffices while no node leaves. */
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

/** Shows that the transport works: configures a resource through this node, and waits until all nodes see it run. */
async function carries(cluster: Cluster, node: ClusterNode, resource: string): Promise<void> {
  await cluster.give(node, configuration(cluster, { resources: dummy(resource, "10s") }));
  for (const one of cluster.nodes) await cluster.runs(one, resource);
}

test("a project of the TCP template carries a cluster through a restart and a frozen node", async (t) => {
  const cluster = await Cluster.create(t, { config: { plugins: ["../my-tcp"], transport: { name: "my-tcp" } } });
  const [one, two, three] = cluster.nodes;
  assert.ok(one && two && three);
  assert.equal((await cluster.systole(undefined, "new", "transport", "my-tcp", "--template", "tcp")).code, 0);
  for (const node of cluster.nodes) cluster.start(node);
  await cluster.together(...cluster.nodes);
  await carries(cluster, one, "first");
  assert.match((await cluster.systole(one, "plugin", "describe", "my-tcp")).out, /^runs +inside the node/m);
  assert.equal((await cluster.systole(one, "node", "--check", one.configPath)).code, 0, "beside the running node");

  cluster.signal(two, "SIGTERM");
  assert.equal(await cluster.ended(two), 0, cluster.log(two));
  cluster.start(two);
  await cluster.together(...cluster.nodes);
  await carries(cluster, two, "second");

  // Frozen until its peers drop their connections, but not long enough to be evicted.
  const givenUp = (): number => cluster.log(one, 1_000).split("no acknowledgement").length;
  const before = givenUp();
  cluster.signal(three, "SIGSTOP");
  await eventually(() => givenUp() > before, "n1 gives up its connection");
  cluster.signal(three, "SIGCONT");
  await carries(cluster, three, "thawed");

  const since = cluster.watch.events.length;
  await cluster.freeze(three);
  await cluster.event("n3 is fenced", since, { code: "fenced", node: three.name });
  await cluster.together(one, two);
  await cluster.ended(three);
  cluster.start(three);
  await cluster.together(...cluster.nodes);
  await carries(cluster, three, "third");
  assert.equal(cluster.watch.events.filter(({ code, node }) => code === "fenced" && node !== three.name).length, 0);
});

test("a transport with full trust carries a cluster over node:net, and is refused without the grant", async (t) => {
  const cluster = await Cluster.create(t, {
    nodes: 2,
    config: { trustedPlugins: ["../direct"], transport: { name: "direct" } },
  });
  const [one] = cluster.nodes;
  assert.ok(one);
  mkdirSync(join(cluster.directory, "direct"));
  writeFileSync(join(cluster.directory, "direct/package.json"), '{ "systole": { "fullTrust": true } }');
  writeFileSync(join(cluster.directory, "direct/index.js"), DIRECT);

  cluster.configure(one, { trustedPlugins: [], plugins: ["../direct"] });
  for (const args of [["--check"], []]) {
    const output = await cluster.systole(undefined, "node", one.configPath, ...args);
    assert.notEqual(output.code, 0);
    assert.match(output.err, /"trustedPlugins": \["\.\.\/direct"\]/);
  }
  cluster.configure(one);
  for (const node of cluster.nodes) cluster.start(node);
  await cluster.together(...cluster.nodes);
  await carries(cluster, one, "app");
  assert.match(
    (await cluster.systole(one, "plugin", "describe", "direct")).out,
    /^trust +full trust\nruns +inside the node/m,
  );
  assert.deepEqual(JSON.parse((await cluster.systole(one, "status", "--json")).out).plugins.fullTrust, ["direct"]);
});

test("--check loads the transport and its parameters, and opens neither a socket nor the state directory", async (t) => {
  const cluster = await Cluster.create(t, { nodes: 1 });
  const [node] = cluster.nodes;
  assert.ok(node);
  const template = join(import.meta.dirname, "../../templates/transport-tcp/example-tcp.ts");
  const check = async (transport: object, plugins = [template]) => {
    cluster.configure(node, { plugins, transport });
    return JSON.parse((await cluster.systole(undefined, "node", "--check", node.configPath, "--json")).out);
  };
  const taken = createServer().listen(cluster.port, "127.30.0.1");
  t.after(() => taken.close());
  await once(taken, "listening");
  assert.equal((await check({ name: "example-tcp" })).ok, true);
  assert.match((await check({ name: "example-tpc" })).error.message, /example-tcp/);
  assert.match((await check({ name: "example-tcp", parameters: { timeoutMs: 1 } })).error.message, /timeoutMs/);
  assert.match((await check({ name: "udp" }, ["./missing.ts"])).error.message, /missing\.ts/);
  assert.equal(existsSync(join(node.directory, "state")), false);
});

test("a transport in `plugins` keeps the globals of Node.js", async (t) => {
  const cluster = await Cluster.create(t, {
    nodes: 1,
    config: { plugins: ["../old.ts"], transport: { name: "old" } },
  });
  const [node] = cluster.nodes;
  assert.ok(node);
  const open = `async open(_, { log }) { log.info("pid " + process.pid + " " + process.env.OF_THE_TEST); return { links: 1, send() {}, async close() {} }; }`;
  writeFileSync(
    join(cluster.directory, "old.ts"),
    `import { defineTransport, Type } from "systole/sdk";
    export default defineTransport({ name: "old", summary: "Old", parameters: Type.Object({}), provides: { maxBytes: 1400, ordered: false, views: false }, ${open} });`,
  );
  cluster.start(node, { OF_THE_TEST: "seen" });
  await cluster.together(node);
  assert.ok(
    cluster.log(node, 100).includes(`pid ${cluster.watch.reports()[0]?.report.node.pid} seen`),
    cluster.log(node),
  );
});
