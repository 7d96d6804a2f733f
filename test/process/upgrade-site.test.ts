// Upgrades a whole site of the previous release by the manual's steps, while clients write. The site has ACLs, a remote
// node, and a service whose plugin was bundled by that release. A node loses its power in the middle.

import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { get } from "node:http";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { type TestContext, test } from "node:test";
import { createSession, sendRequest } from "../../runtime/client/session.ts";
import { connectAs } from "../../runtime/web/feed/node-connection.ts";
import { Client } from "../lab/client.ts";
import { Cluster, type ClusterNode, configuration, dummy, PROGRAM } from "../lab/cluster.ts";
import { attempt, outputOf } from "../lab/command.ts";
import { RemoteNodes } from "../lab/remote-nodes.ts";
import { LATEST_RELEASE, releaseMissing, releaseProgram } from "../releases.ts";
import { SteadyChanges } from "./steady-changes.ts";

const LONG_TIMEOUTS = { detectionTimeoutMs: 2_500, mainSilenceMs: 30_000, persistTimeoutMs: 60_000 };
/** A user that every machine has. It may operate only the tag `shop`. */
const OPERATOR = "nobody";

/** Appends each request to the journal, and answers with its own pid. */
const SERVER = `const [socket, journal] = process.argv.slice(2), fs = require("node:fs");
fs.rmSync(socket, { force: true });
require("node:http").createServer(({ url }, response) => {
  fs.appendFileSync(journal, url.slice(1) + "\\n");
  response.end(String(process.pid));
}).listen(socket);`;

/** Not strict: a start succeeds only while the removal of a missing file does. */
const plugin = (directory: string) => `import { unlink } from "node:fs/promises";
import { defineDaemon, Type } from "systole/sdk";

export default defineDaemon({
  name: "journal",
  summary: "A journal on shared storage",
  strict: false,
  parameters: Type.Object({}),
  command: "${process.execPath} ${directory}/server.cjs ${directory}/{node}.sock ${directory}/journal",
  address: "${directory}/{node}.sock",
  permissions: { write: ["${directory}/missing"] },
  validate: () => unlink("${directory}/missing"),
});`;

function append(socketPath: string, number: number): Promise<string | undefined> {
  return new Promise<string | undefined>((resolve, reject) => {
    const options = { socketPath, path: `/${number}`, agent: false, signal: AbortSignal.timeout(5_000) };
    get(options, (response) => resolve(text(response))).on("error", reject);
  }).catch(() => undefined);
}

async function createSite(t: TestContext, earlier: string) {
  const cluster = await Cluster.create(t, { config: LONG_TIMEOUTS });
  const remotes = await RemoteNodes.create(cluster);
  const [n1, r1 = assert.fail()] = [cluster.node("n1"), ...remotes.nodes];
  const { directory } = cluster;
  const run = async (program: string, node: ClusterNode, line: string) =>
    outputOf(await attempt([process.execPath, program, ...line.split(" "), "--socket", node.socketPath]), line);

  await cluster.startAll(earlier);
  await cluster.give(n1, configuration(cluster, { resources: remotes.connections() + dummy("private") }));
  await remotes.start(r1, {}, earlier);
  await remotes.join(r1, n1);
  await remotes.online(n1, r1);

  writeFileSync(join(directory, "server.cjs"), SERVER);
  writeFileSync(join(directory, "journal.ts"), plugin(directory));
  for (const line of [
    `plugin add ${directory}/journal.ts --yes`,
    "resource create journal journal",
    "resource move journal n3 --wait",
    "tag add shop journal",
    `acl grant ${OPERATOR} shop`,
    "property set enable-acl true",
  ])
    await run(earlier, n1, line);

  const sockets = [...cluster.nodes, r1].map(({ name }) => join(directory, `${name}.sock`));
  const channels = sockets.map((socket) => ({ request: (number: number) => append(socket, number) }));
  const writer = new Client(channels, { pauseMs: 100 });
  t.after(() => writer.stop());
  return { cluster, remotes, r1, run, writer };
}

async function assertAclsHold(node: ClusterNode): Promise<void> {
  const connection = await connectAs(node.socketPath, OPERATOR);
  const cleanUp = (resource: string) =>
    sendRequest(createSession(connection, OPERATOR), { request: "cleanup", resource });
  try {
    await cleanUp("journal");
    await assert.rejects(cleanUp("private"), { code: "not-allowed" }, node.name);
  } finally {
    connection.close();
  }
}

test("a site is upgraded under its clients, with a power cut in the middle", {
  skip: releaseMissing(LATEST_RELEASE),
}, async (t) => {
  const earlier = releaseProgram(LATEST_RELEASE);
  const { cluster, remotes, r1, run, writer } = await createSite(t, earlier);
  const [n1, n2, n3] = [cluster.node("n1"), cluster.node("n2"), cluster.node("n3")];
  const changes = new SteadyChanges(cluster);
  const serverPid = async () => (await writer.served()).answer;

  const upgrade = async (node: ClusterNode): Promise<void> => {
    const before = await serverPid();
    outputOf(await cluster.systole(node, "upgrade", "check", "--config", node.configPath), "upgrade check");
    await run(PROGRAM, node, "stop --keep-services");
    await cluster.ended(node);
    cluster.start(node);
    await cluster.together(...cluster.nodes);
    await run(PROGRAM, node, "cluster wait");

    assert.equal(await serverPid(), before, `the service runs through the upgrade of ${node.name}`);
    await changes.goesOn(...cluster.nodes);
    for (const member of cluster.nodes) await assertAclsHold(member);
  };

  await upgrade(n3);

  const since = cluster.watch.events.length;
  await cluster.powerOff(n3);
  await cluster.event("n3 is fenced", since, { code: "fenced", node: "n3" });
  await cluster.runs(n1, "journal", (on) => on !== "n3");
  await writer.served("the service has failed over to a node of the previous release");
  cluster.start(n3);
  await cluster.together(...cluster.nodes);
  // The stored plugin starts its service on a node of this release.
  await cluster.runs(n1, "journal", (on) => on === "n3");

  await upgrade(n1);
  await run(earlier, n1, "resource move journal r1 --wait");
  await upgrade(n2);

  const onRemote = await serverPid();
  remotes.machine(r1).signal("SIGUSR2");
  await remotes.machine(r1).ended();
  await remotes.start(r1);
  await run(PROGRAM, n1, "cluster wait");
  assert.equal(await serverPid(), onRemote, "the service runs through the upgrade of r1");
  await run(PROGRAM, n1, "resource restart journal --wait");
  assert.notEqual(await serverPid(), onRemote);

  await changes.stop();
  await writer.stop();
  const journal = new Set(readFileSync(join(cluster.directory, "journal"), "utf8").split("\n"));
  assert.deepEqual(
    writer.acknowledged.filter(({ number }) => !journal.has(`${number}`)),
    [],
  );
  const fenced = cluster.watch.events.filter(({ code }) => code === "fenced").map(({ node }) => node);
  assert.deepEqual(new Set(fenced), new Set(["n3"]));
  assert.deepEqual(cluster.status(n1)?.failedOperations, []);
});
