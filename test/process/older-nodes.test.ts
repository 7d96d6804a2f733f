// Tests real nodes of earlier releases: a plugin that needs this one, and a ticket that only such a node has.

import assert from "node:assert/strict";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { ticketsOf } from "../../runtime/model/edits/ticket.ts";
import { eventually } from "../eventually.ts";
import { Cluster, configuration } from "../lab/cluster.ts";
import { releaseMissing, releaseProgram } from "../releases.ts";

const agent = (name: string, stop: string): string => `import { defineResourceAgent, Type } from "systole/sdk";
export default defineResourceAgent({
  name: "${name}",
  summary: "Does nothing",
  parameters: Type.Object({}),
  permissions: { run: ["true"], read: ["/none"], write: ["/none"], net: ["127.0.0.1:1/tcp"] },
  exclusive: { reason: "It is one." },
  monitor: async () => "stopped",
  start: async () => {},
  stop: ${stop},
});
`;

const skip = releaseMissing("5ee2072");

test("a plugin that uses newer members of ctx is refused until the older nodes are gone", { skip }, async (t) => {
  const cluster = await Cluster.create(t, { nodes: 2 });
  const [fresh, old] = cluster.nodes;
  assert.ok(fresh && old);
  cluster.start(fresh);
  cluster.start(old, {}, releaseProgram("5ee2072"));
  await cluster.together(fresh, old);
  const install = async (verb: string, name: string, stop: string, ...flags: string[]) => {
    writeFileSync(join(cluster.directory, `${name}.ts`), agent(name, stop));
    return JSON.parse((await cluster.systole(fresh, "plugin", verb, `./${name}.ts`, "--yes", "--json", ...flags)).out);
  };

  for (const stop of [
    'async (ctx) => void (await ctx.fs.stat("/none"))',
    'async ({ spawn }) => void (await spawn("true"))',
    'async ({ fs }) => fs.writeText("/none", "", { append: true })',
  ]) {
    assert.equal((await install("add", "newer", stop)).error?.code, "node-too-old", stop);
  }
  const plain = 'async ({ run }) => void (await run("true"))';
  const newer = 'async ({ fs }) => void (await fs.list("/none"))';
  assert.equal((await install("add", "plain", plain)).ok, true);
  assert.equal((await install("update", "plain", newer)).error?.code, "node-too-old");
  assert.match((await cluster.systole(fresh, "dev", "./plain.ts", "--yes", "--json")).out, /node-too-old/);
  assert.equal((await install("add", "allowed", newer, "--allow-older-nodes")).ok, true);

  mkdirSync(join(fresh.directory, "plugins.d"));
  writeFileSync(join(fresh.directory, "plugins.d/dropped.ts"), agent("dropped", plain));
  assert.equal((await cluster.systole(fresh, "plugin", "approve", "dropped", "--yes")).code, 0);
  await eventually(async () => (await cluster.systole(old, "plugin", "verify", "dropped")).code === 0, "n2 can run it");
  assert.equal((await cluster.systole(old, "plugin", "list")).code, 0);

  cluster.signal(old, "SIGTERM");
  await cluster.ended(old);
  cluster.start(old);
  await cluster.together(fresh, old);
  assert.equal((await install("add", "newer", newer)).ok, true);
});

test("DNS and newer TLS options are refused beside a node of level 5", {
  skip: releaseMissing("7e4af94"),
}, async (t) => {
  const cluster = await Cluster.create(t, { nodes: 2 });
  const [fresh, old] = cluster.nodes;
  assert.ok(fresh && old);
  cluster.start(fresh);
  cluster.start(old, {}, releaseProgram("7e4af94"));
  await cluster.together(fresh, old);
  const add = async (name: string, source: string, ...flags: string[]) => {
    writeFileSync(join(cluster.directory, `${name}.ts`), source);
    return JSON.parse((await cluster.systole(fresh, "plugin", "add", `./${name}.ts`, "--yes", "--json", ...flags)).out);
  };
  const using = (name: string, module: string, use: string): string =>
    `import api from "node:${module}";\n${agent(name, `async () => void api.${use}`)}`;

  const legacy = agent("newer", "async () => {}").replace("permissions: {", "permissions: { legacyTls: true,");
  for (const source of [
    using("newer", "dns/promises", 'lookup("localhost")'),
    using("newer", "tls", 'connect({ port: 1, minVersion: "TLSv1.3" })'),
    legacy,
  ])
    assert.equal((await add("newer", source)).error?.code, "node-too-old", source);
  // The older node does not know the permission, so it runs no plugin that asks for it.
  assert.equal((await add("newer", legacy, "--allow-older-nodes")).ok, true);
  const verified = async () => Object.values(await cluster.systole(old, "plugin", "verify", "newer")).join(" ");
  await eventually(async () => /legacyTls is unknown/.test(await verified()), "n2 refuses it");

  assert.equal((await add("plain", using("plain", "tls", "connect({ port: 1 })"))).ok, true);
  assert.equal((await add("udp", using("udp", "dgram", 'createSocket("udp4").send(WebSocket.name, 1)'))).ok, true);

  cluster.signal(old, "SIGTERM");
  await cluster.ended(old);
  cluster.start(old);
  await cluster.together(fresh, old);
  const isShown = async () =>
    /Permissions.*legacyTls/s.test((await cluster.systole(old, "plugin", "describe", "newer")).out);
  await eventually(isShown, "n2 grants the permission");

  const { out } = await cluster.systole(fresh, "plugin", "approve", "newer", "--yes", "--without", "legacyTls");
  assert.match(out, /denied its other requests:\s+- +legacyTls +use obsolete TLS/);
  await eventually(async () => !(await isShown()), "n2 has withdrawn the permission");
});

test("a site of one node keeps its ticket through an upgrade", { skip: releaseMissing("7e4af94") }, async (t) => {
  const cluster = await Cluster.create(t, { nodes: 1 });
  const node = cluster.node("n1");
  await cluster.startAll(releaseProgram("7e4af94"));
  const constraints = '<rsc_ticket id="needs" rsc="app" ticket="paris"/>';
  const options = { "stonith-enabled": "false" };
  await cluster.give(node, configuration(cluster, { fencing: "", options, constraints }));
  assert.equal((await cluster.systole(node, "ticket", "grant", "paris", "--yes")).code, 0);
  await cluster.runs(node, "app");

  assert.equal((await cluster.systole(node, "stop", "--keep-services")).code, 0);
  await cluster.ended(node);
  await cluster.startAll();

  const { element } = await cluster.client(node).call("cib-query", {});
  assert.equal(ticketsOf(element)[0]?.granted, true);
  await cluster.runs(node, "app");
});
