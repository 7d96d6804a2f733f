// Runs the commands of each released build against a current node, and vice versa.
//
// Releases are named by their commits (test/releases.ts). ebed24a is the first, and 5ee2072 the second.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, writeFileSync } from "node:fs";
import { connect } from "node:net";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { test } from "node:test";
import { connectReadOnly } from "../../runtime/web/feed/node-connection.ts";
import { answerQuery } from "../../runtime/web/queries/table.ts";
import { readSnapshot } from "../../runtime/web/snapshot.ts";
import { Cluster, type ClusterNode, type CommandResult, configuration, PROGRAM, WAIT_MS } from "../lab/cluster.ts";
import { RELEASES, releaseMissing, releaseProgram } from "../releases.ts";

/** Nodes of ebed24a mistake a busy machine for a slow disk, and exit. */
const LONG_TIMEOUTS = { detectionTimeoutMs: 6_000, mainSilenceMs: 30_000, persistTimeoutMs: 60_000 };

/** The commands of all releases that talk to a node, in an order in which each can succeed. */
const COMMON = [
  "status",
  "status --json",
  "resource list",
  "resource why app",
  "explain --live",
  "plugin list",
  "plugin describe process",
  "plugin verify",
  "attribute set n1 rack 3",
  "attribute set n1 load 3 --transient",
  "attribute get n1",
  "property set batch-limit 7",
  "cib query",
  "cib history",
  "cib show 1",
  "resource cleanup app",
  "resource stop app",
  "resource start app",
  "maintenance on",
  "maintenance off",
  "cib apply edited.xml",
  "standby n1",
  "status",
  "online n1",
  "backup cluster.backup",
];
const SINCE_5EE2072 = [
  "events",
  "fencing",
  "member list",
  "plugin describe ocf:trial:agent",
  "resource create more dummy",
  "resource restart more",
  "report report.tar.gz",
];

function run(program: string, node: ClusterNode, line: string): Promise<CommandResult> {
  // The first releases have no code cache of their own.
  const env = { NODE_COMPILE_CACHE: join(node.directory, "cache"), ...process.env, SYSTOLE_SOCKET: node.socketPath };
  const options = { cwd: node.directory, env, timeout: WAIT_MS };
  return new Promise((resolve) => {
    const child = execFile(process.execPath, [program, ...line.split(" ")], options, (_, out, err) =>
      resolve({ code: child.exitCode, out, err }),
    );
  });
}

async function allSucceed(program: string, node: ClusterNode, lines: readonly string[]): Promise<void> {
  for (const line of lines) {
    const { code, out, err } = await run(program, node, line);
    assert.equal(code, 0, `systole ${line}: ${out}${err}`);
  }
}

/** A cluster of one node of that build, with a running resource and an installed OCF agent. */
async function startedNode(cluster: Cluster, program: string, release: string): Promise<ClusterNode> {
  const node = cluster.node("n1");
  if (program === PROGRAM || release !== "ebed24a") {
    mkdirSync(join(cluster.directory, "agents/trial"), { recursive: true });
    const agent = `#!/bin/sh\necho '<resource-agent name="agent"><version>1.0</version></resource-agent>'\n`;
    writeFileSync(join(cluster.directory, "agents/trial/agent"), agent, { mode: 0o755 });
    cluster.configure(node, { agentFolders: [join(cluster.directory, "agents")] });
  }
  cluster.start(node, {}, program);
  await cluster.together(node);
  await cluster.give(node, configuration(cluster));
  await cluster.runs(node, "app");
  writeFileSync(join(node.directory, "edited.xml"), configuration(cluster, { options: { "batch-limit": "9" } }));
  return node;
}

/** Sends a request as a client that declares no feature level. */
async function requestWithoutLevel(
  node: ClusterNode,
  method: string,
  params: object = {},
): Promise<Record<string, unknown>> {
  const socket = connect(node.socketPath);
  const lines = createInterface({ input: socket });
  await once(lines, "line");
  socket.write(`${JSON.stringify({ id: 1, method, params })}\n`);
  const [line] = await once(lines, "line");
  socket.destroy();
  return JSON.parse(line).result;
}

for (const { name: release, featureLevel } of RELEASES) {
  const skip = releaseMissing(release);
  const lines = release === "ebed24a" ? COMMON : [...COMMON, ...SINCE_5EE2072];

  test(`the commands of ${release} work against a node of this release`, { skip }, async (t) => {
    const cluster = await Cluster.create(t, { nodes: 1, config: LONG_TIMEOUTS });
    const [old, node] = [releaseProgram(release), await startedNode(cluster, PROGRAM, release)];
    await allSucceed(old, node, lines);
    assert.match((await run(old, node, "resource why app --json")).out, /"placements":\[\{"resource":"app"/);
    if (release !== "ebed24a") {
      // Its exit code and other findings depend on the state of this machine.
      const { out } = await run(old, node, "doctor --json");
      assert.ok("findings" in JSON.parse(out));
      assert.doesNotMatch(out, /"topic":"version"/);
    }
    const status = await requestWithoutLevel(node, "status");
    assert.ok("fencingProblems" in status && "changedAt" in status, "a program keeps the members of 5ee2072");
    await allSucceed(old, node, ["stop"]);
    assert.equal(await cluster.ended(node), 0);
  });

  test(`the commands of this release work against a node of ${release}`, { skip }, async (t) => {
    const cluster = await Cluster.create(t, { nodes: 1, config: LONG_TIMEOUTS });
    const node = await startedNode(cluster, releaseProgram(release), release);
    await allSucceed(PROGRAM, node, lines);
    if (release === "ebed24a") await refusesWhatItCannotDo(cluster, node);
    else await servesTheConsole(node, featureLevel);
    await allSucceed(PROGRAM, node, ["stop"]);
  });
}

/** The console is upgraded with the package, before its node is restarted. */
async function servesTheConsole(node: ClusterNode, featureLevel: number): Promise<void> {
  const reader = await connectReadOnly(node.socketPath);
  try {
    assert.equal((await readSnapshot(reader)).states.nodes["n1"], "online");
    for (const name of ["changes", "events", "fencingReadiness", "links", "plugins", "topology", "whatIf"])
      await answerQuery(reader, name, {});
    await answerQuery(reader, "resource", { id: "app" });
    const incidents = answerQuery(reader, "incidents", {});
    if (featureLevel < 5) await assert.rejects(incidents, { code: "node-too-old" });
    else await incidents;
  } finally {
    reader.close();
  }
}

async function refusesWhatItCannotDo(cluster: Cluster, node: ClusterNode): Promise<void> {
  const configured = async () => (await cluster.client(node).call("cib-query", { section: "configuration" })).element;
  const before = await configured();
  await assert.rejects(connectReadOnly(node.socketPath), { code: "node-too-old" });
  const tooNew = ["events", "fencing", "report r.tar.gz", "key change", "cluster stop --yes", "stop --keep-services"];
  for (const line of tooNew) assert.match((await run(PROGRAM, node, `${line} --json`)).out, /"node-too-old"/, line);
  assert.match((await run(PROGRAM, node, "resource create mail lsb:postfix --json")).out, /"agent-unsupported"/);
  assert.deepEqual(await configured(), before);
  const { nodes } = JSON.parse((await run(PROGRAM, node, "status --json")).out);
  assert.deepEqual([nodes[0].state, nodes[0].maintenance], ["online", false]);
}
