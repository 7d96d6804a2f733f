// Tests `systole upgrade check` and the steps of docs/operate/upgrade.md, with real nodes of the previous release.

import assert from "node:assert/strict";
import { generateKeyPairSync } from "node:crypto";
import { mkdirSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { queryCib } from "../../runtime/client/session.ts";
import type { UpgradeReport } from "../../runtime/client/upgrade/types.ts";
import { readPage } from "../docs/pages.ts";
import { eventually } from "../eventually.ts";
import { Cluster, type ClusterNode, configuration, dummy, PROGRAM } from "../lab/cluster.ts";
import { RemoteNodes } from "../lab/remote-nodes.ts";
import { LATEST_RELEASE, releaseMissing, releaseProgram } from "../releases.ts";

const skip = releaseMissing(LATEST_RELEASE);

const PLUGIN = `import { defineResourceAgent, Type } from "systole/sdk";
export default defineResourceAgent({
  name: "added",
  summary: "Does nothing",
  parameters: Type.Object({}),
  permissions: {},
  monitor: async () => "stopped",
  start: async () => {},
  stop: async () => {},
});
`;

const scriptFor = (marker: string) => `#!/bin/sh
case $1 in
  meta-data) echo '<resource-agent name="marker"/>' ;;
  start) touch ${marker} ;;
  stop) rm -f ${marker} ;;
  monitor) test -e ${marker} || exit 7 ;;
esac
`;

/** Runs `systole upgrade check`. Repeats it while the cluster is working, as the command advises. */
function check(cluster: Cluster, node: ClusterNode, file = node.configPath): Promise<UpgradeReport> {
  return eventually(async () => {
    const { code, out, err } = await cluster.systole(node, "upgrade", "check", "--json", "--config", file);
    const report: UpgradeReport = JSON.parse(out);
    assert.equal(code, report.ok ? 0 : 1, out + err);
    return blockersOf(report).includes("still-working") ? undefined : report;
  }, "the cluster is idle");
}

function blockersOf({ findings }: UpgradeReport): string[] {
  return findings.filter(({ severity }) => severity === "blocker").map(({ code }) => code);
}

function writeConfig(node: ClusterNode, changes: object, file = `${node.configPath}.edited`): string {
  writeFileSync(file, JSON.stringify({ ...JSON.parse(readFileSync(node.configPath, "utf8")), ...changes }));
  return file;
}

/**
 * Runs the manual's steps for one node, with `program` as the installed release. The test starts the node instead of
 * systemd, and has its own path for the node's file.
 */
async function followPage(cluster: Cluster, node: ClusterNode, { program = PROGRAM, whileDown = async () => {} } = {}) {
  const blocks = readPage("docs/operate/upgrade.md").blocks.filter(
    ({ note }) => note?.value === "upgrade, on one node",
  );
  for (const command of blocks.flatMap(({ text }) => text.trim().split(" && "))) {
    if (command === "systemctl start systole") {
      assert.equal(await cluster.ended(node), 0);
      await whileDown();
      cluster.start(node, {}, program);
    } else {
      const words = command.replace(/^systole /, "").replace(/ check$/, ` check --config ${node.configPath}`);
      await cluster.sh(node, `${process.execPath} ${program} ${words}`);
    }
  }
}

test("the check refuses a node that the others need, or that would return without its agents", { skip }, async (t) => {
  const cluster = await Cluster.create(t, { nodes: 2 });
  const [n1, n2] = [cluster.node("n1"), cluster.node("n2")];
  const agentsOf = ({ name }: ClusterNode) => join(cluster.directory, `agents-${name}`);
  for (const node of cluster.nodes) {
    mkdirSync(join(agentsOf(node), "site"), { recursive: true });
    writeFileSync(join(agentsOf(node), "site/marker"), scriptFor(`${agentsOf(node)}.runs`), { mode: 0o755 });
    writeConfig(node, { agentFolders: [agentsOf(node)] }, node.configPath);
  }

  const earlier = releaseProgram(LATEST_RELEASE);
  await cluster.startAll(earlier);
  await cluster.give(
    n1,
    configuration(cluster, {
      resources: '<clone id="apps"><primitive id="app" class="ocf" provider="site" type="marker"/></clone>',
    }),
  );
  const plugin = join(cluster.directory, "added.ts");
  writeFileSync(plugin, PLUGIN);
  await cluster.sh(n1, `${process.execPath} ${earlier} plugin add ${plugin} --yes && systole cluster wait`);

  const report = await check(cluster, n1);
  assert.deepEqual(blockersOf(report), ["quorum-loss"]);
  await cluster.sh(n1, report.findings[0]?.command ?? assert.fail());
  assert.deepEqual(blockersOf(await check(cluster, n1)), []);
  assert.deepEqual(blockersOf(await check(cluster, n1, n2.configPath)), ["config-of-other-node"]);

  const key = join(cluster.directory, "signer.pem");
  writeFileSync(key, generateKeyPairSync("ed25519").publicKey.export({ type: "spki", format: "pem" }));
  renameSync(agentsOf(n1), `${agentsOf(n1)}.gone`);
  const strict = writeConfig(n1, { pluginSignatures: { policy: "require", keys: [key] } });
  assert.deepEqual(blockersOf(await check(cluster, n1, strict)), ["plugin-missing", "plugin-invalid"]);
});

test("after the commands of the check, the page's steps stop nothing, nor does going back", { skip }, async (t) => {
  const cluster = await Cluster.create(t, { nodes: 2, config: { quorum: { twoNode: true } } });
  const remotes = await RemoteNodes.create(cluster);
  const [n1, n2] = [cluster.node("n1"), cluster.node("n2")];
  const resources = `${remotes.connections()}<group id="site">${dummy("ip")}${dummy("web")}</group>`;
  const constraints = '<rsc_location id="place" rsc="site" node="n1" score="100"/>';

  await cluster.startAll(releaseProgram(LATEST_RELEASE));
  await cluster.give(n1, configuration(cluster, { resources, constraints }));
  await remotes.joinAll(n1);
  await cluster.runs(n1, "web", (on) => on === "n1");
  await cluster.sh(n1, "systole cluster wait");
  const since = cluster.watch.events.length;

  const { epoch } = (await queryCib(cluster.client(n1))).version;
  const report = await check(cluster, n1);
  assert.deepEqual([blockersOf(report), report.remaining], [[], ["n1", "n2"]]);
  assert.equal((await queryCib(cluster.client(n1))).version.epoch, epoch);
  await cluster.sh(n1, report.findings.find(({ code }) => code === "no-stickiness")?.command ?? assert.fail());

  await followPage(cluster, n1, {
    whileDown: async () => assert.ok(blockersOf(await check(cluster, n2)).includes("node-left-running")),
  });
  const mixed = await check(cluster, n2);
  assert.deepEqual([blockersOf(mixed), mixed.remaining], [[], ["n2"]]);

  await followPage(cluster, n2);
  const done = await check(cluster, n1);
  assert.deepEqual([blockersOf(done), done.remaining], [[], []]);

  for (const node of [n1, n2]) await followPage(cluster, node, { program: releaseProgram(LATEST_RELEASE) });
  assert.deepEqual((await check(cluster, n1)).remaining, ["n1", "n2"]);
  await cluster.runs(n1, "web", (on) => on === "n1");

  const harm = cluster.watch.events
    .slice(since)
    .filter(({ kind, code, resource }) => kind === "fence" || (code === "stop" && resource === "web"));
  assert.deepEqual(harm, []);
});

test("a changed default is a warning until all nodes are upgraded, and its way out works", { skip }, async (t) => {
  const cluster = await Cluster.create(t, { nodes: 1 });
  const n1 = cluster.node("n1");
  const warnings = async () => (await check(cluster, n1)).findings.filter(({ code }) => code === "default-changed");
  await cluster.startAll(releaseProgram(LATEST_RELEASE));
  await cluster.give(n1, configuration(cluster, { resources: "" }));
  await cluster.sh(
    n1,
    "systole resource create db postgresql --promotable --disabled --param dataDirectory=/nonexistent",
  );

  const [synchronous, ...others] = await warnings();
  assert.deepEqual([synchronous?.severity, others.length], ["warning", 1]);
  await cluster.sh(n1, /systole .*/.exec(synchronous?.text ?? "")?.[0] ?? assert.fail());
  assert.deepEqual(await warnings(), others);

  await cluster.systole(n1, "stop");
  await cluster.ended(n1);
  await cluster.startAll();
  assert.deepEqual(await warnings(), []);
});

test("the check refuses to skip a release", { skip: releaseMissing("ed5e587") }, async (t) => {
  const cluster = await Cluster.create(t, { nodes: 1 });
  await cluster.startAll(releaseProgram("ed5e587"));

  const { out } = await cluster.systole(cluster.node("n1"), "upgrade", "check", "--json");
  assert.equal(JSON.parse(out).error?.code, "node-too-old");
});
