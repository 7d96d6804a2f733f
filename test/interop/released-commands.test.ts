// Runs the commands of the previous release against a current node, and vice versa.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { connectReadOnly } from "../../runtime/web/feed/node-connection.ts";
import { answerQuery } from "../../runtime/web/queries/table.ts";
import { readSnapshot } from "../../runtime/web/snapshot.ts";
import { Cluster, type ClusterNode, type CommandResult, configuration, PROGRAM, WAIT_MS } from "../lab/cluster.ts";
import { LATEST_RELEASE, releaseMissing, releaseProgram } from "../releases.ts";

/** The commands that talk to a node, in an order in which each can succeed. */
const COMMANDS = [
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
  "events",
  "incident",
  "fencing",
  "member list",
  "plugin describe ocf:trial:agent",
  "resource create more dummy",
  "resource restart more",
  "report report.tar.gz",
];

function run(program: string, node: ClusterNode, line: string): Promise<CommandResult> {
  const env = { ...process.env, SYSTOLE_SOCKET: node.socketPath };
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
async function startedNode(cluster: Cluster, program: string): Promise<ClusterNode> {
  const node = cluster.node("n1");
  mkdirSync(join(cluster.directory, "agents/trial"), { recursive: true });
  const agent = `#!/bin/sh\necho '<resource-agent name="agent"><version>1.0</version></resource-agent>'\n`;
  writeFileSync(join(cluster.directory, "agents/trial/agent"), agent, { mode: 0o755 });
  cluster.configure(node, { agentFolders: [join(cluster.directory, "agents")] });
  cluster.start(node, {}, program);
  await cluster.together(node);
  await cluster.give(node, configuration(cluster));
  await cluster.runs(node, "app");
  writeFileSync(join(node.directory, "edited.xml"), configuration(cluster, { options: { "batch-limit": "9" } }));
  return node;
}

const skip = releaseMissing(LATEST_RELEASE);

test("the commands of the previous release work against a node of this release", { skip }, async (t) => {
  const cluster = await Cluster.create(t, { nodes: 1 });
  const [old, node] = [releaseProgram(LATEST_RELEASE), await startedNode(cluster, PROGRAM)];
  await allSucceed(old, node, COMMANDS);
  assert.match((await run(old, node, "resource why app --json")).out, /"placements":\[\{"resource":"app"/);

  // Its exit code and other findings depend on the state of this machine.
  const { out } = await run(old, node, "doctor --json");
  assert.ok("findings" in JSON.parse(out));
  assert.doesNotMatch(out, /"topic":"version"/);

  await allSucceed(old, node, ["stop"]);
  assert.equal(await cluster.ended(node), 0);
});

test("the commands of this release work against a node of the previous release", { skip }, async (t) => {
  const cluster = await Cluster.create(t, { nodes: 1 });
  const node = await startedNode(cluster, releaseProgram(LATEST_RELEASE));
  await allSucceed(PROGRAM, node, COMMANDS);
  await servesTheConsole(node);
  await allSucceed(PROGRAM, node, ["stop"]);
});

/** The console is upgraded with the package, before its node is restarted. */
async function servesTheConsole(node: ClusterNode): Promise<void> {
  const reader = await connectReadOnly(node.socketPath);
  try {
    assert.equal((await readSnapshot(reader)).states.nodes["n1"], "online");
    const queries = ["changes", "events", "fencingReadiness", "incidents", "links", "plugins", "topology", "whatIf"];
    for (const name of queries) await answerQuery(reader, name, {});
    await answerQuery(reader, "resource", { id: "app" });
  } finally {
    reader.close();
  }
}
