// Follows docs/operate/backup.md on real nodes after the loss of all members.

import assert from "node:assert/strict";
import { mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { requestJoin } from "../../runtime/client/cluster/join-request.ts";
import { generationFile, readGeneration } from "../../runtime/node/config/generation.ts";
import { readToken } from "../../runtime/protocol/joining.ts";
import { allPages } from "../docs/pages.ts";
import { Cluster, type ClusterNode, configuration, dummy } from "../lab/cluster.ts";
import { LAMP, LAMP_AGENT } from "../lab/lamp.ts";
import { eraseMachine } from "../lab/lost-machine.ts";
import { RemoteNodes } from "../lab/remote-nodes.ts";
import { systole } from "../unit/cli/fake-node.ts";

const PAGE = allPages().find(({ path }) => path === "docs/operate/backup.md");

/** Runs the first line of a block of the manual for this node, and types the passphrase. */
async function follow(cluster: Cluster, node: ClusterNode, command: "backup" | "restore", ...flags: string[]) {
  const block = PAGE?.blocks.find(({ text }) => text.startsWith(`systole ${command} `)) ?? assert.fail(command);
  const local: Record<string, string> = {
    "shop.backup": join(cluster.directory, "shop.backup"),
    "/etc/systole/node.json": node.configPath,
    n1: node.name,
  };
  const words = (block.text.split("\n")[0] ?? "")
    .split(" ")
    .slice(1)
    .map((word) => local[word] ?? word);

  const options = { env: { SYSTOLE_SOCKET: node.socketPath }, answer: "correct horse battery" };
  const { code, out, err } = await systole([...words, ...flags, "--json"], options);
  assert.equal(code, 0, out + err);
  return JSON.parse(out);
}

/** Switches the nodes off, and erases their machines. */
async function lose(cluster: Cluster, ...nodes: readonly ClusterNode[]): Promise<void> {
  await Promise.all(nodes.map((node) => cluster.powerOff(node)));
  for (const node of nodes) {
    await cluster.ended(node);
    eraseMachine(node);
    rmSync(node.directory, { recursive: true });
    mkdirSync(node.directory, { mode: 0o700 });
  }
}

test("blank machines, a backup and its passphrase bring back a plugin, a secret and a replaced node", async (t) => {
  const cluster = await Cluster.create(t);
  const [one, two, three] = cluster.nodes;
  assert.ok(one && two && three);
  const plugin = join(cluster.directory, "lamp.ts");
  writeFileSync(plugin, LAMP_AGENT);
  await cluster.startAll();
  await cluster.sh(one, `systole plugin add ${plugin} --yes && echo kiwi-1 | systole secret set word`);
  await cluster.give(one, configuration(cluster, { resources: LAMP.replaceAll('"5s"', '"60s"') }));
  await cluster.runs(one, "lamp");

  const { links } = JSON.parse(readFileSync(three.configPath, "utf8")).nodes[2];
  await cluster.sh(three, "systole stop");
  await lose(cluster, three);
  await cluster.together(one, two);
  const { token } = JSON.parse(await cluster.sh(one, "systole member replace n3 --json"));
  const joined = await requestJoin(readToken(token) ?? assert.fail(token), { node: three.name, links });
  cluster.configure(three);
  writeFileSync(generationFile(three.configPath), `${joined.generation}\n`);
  cluster.start(three);
  await cluster.together(one, two, three);

  await follow(cluster, one, "backup");
  await lose(cluster, one, two, three);
  for (const path of [plugin, join(cluster.directory, "cluster.key")]) rmSync(path);

  for (const node of cluster.nodes) assert.deepEqual((await follow(cluster, node, "restore")).missing, []);
  assert.equal(readGeneration(three.configPath), joined.generation);
  await cluster.startAll();
  await cluster.runs(three, "lamp");
  assert.equal((await cluster.client(three).call("secret-get", { who: "test", name: "word" })).value, "kiwi-1");
});

test("a remote node keeps its service through a restore with its key, without it, and with an outdated one", async (t) => {
  const cluster = await Cluster.create(t, { nodes: 1 });
  const remotes = await RemoteNodes.create(cluster);
  const [[member], [remote]] = [cluster.nodes, remotes.nodes];
  assert.ok(member && remote);
  const constraints = '<rsc_location id="app-r1" rsc="app" node="r1" score="100"/>';
  await cluster.startAll();
  await cluster.give(member, configuration(cluster, { resources: remotes.connections() + dummy("app"), constraints }));
  await remotes.joinAll(member);
  await cluster.runs(member, "app", (on) => on === "r1");
  await follow(cluster, member, "backup");
  const since = cluster.watch.events.length;

  for (const key of ["current", "missing", "outdated"]) {
    await lose(cluster, member);
    const { missing } = await follow(cluster, member, "restore", ...(key === "missing" ? ["--without-keys"] : []));
    assert.equal(missing[0]?.command, key === "missing" ? "systole remote invite r1" : undefined);
    const started = cluster.watch.events.length;
    await cluster.startAll();

    if (key !== "current") {
      await cluster.event("the connection is given up", started, { code: "stop-done", resource: "r1" });
      await cluster.runs(member, "power");
      const { out } = await cluster.systole(member, "status");
      assert.match(out, /systole remote invite r1/);
      assert.equal(cluster.status(member)?.nodes.find(({ name }) => name === "r1")?.state, "unclean");
      await remotes.join(remote, member);
    }
    await cluster.runs(member, "app", (on) => on === "r1");
  }

  const disturbances = cluster.watch.events
    .slice(since)
    .filter(
      ({ kind, code, resource }) => kind === "fence" || (resource === "app" && /^(start|stop)-/.test(code ?? "")),
    );
  assert.deepEqual(disturbances, []);
});
