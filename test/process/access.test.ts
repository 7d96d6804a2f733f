// Tests access control at the control socket of a real node: read-only users, users who may make changes, and denied
// users.

import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { chmodSync, readFileSync, renameSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { connectApi } from "../../runtime/client/connection.ts";
import { API_LIMITS } from "../../runtime/protocol/control/schema.ts";
import { Cluster, type ClusterNode, type CommandResult, PROGRAM, pairs } from "../lab/cluster.ts";

/** The read-only group, the group that may make changes, and a user. This machine uses none of these IDs. */
const [LOOK, CHANGE, ANN] = [54_321, 54_322, 54_001];
const PASSWORD = "kiwi-7fence";

const canBeOthers = spawnSync("setpriv", ["--reuid", `${ANN}`, "--clear-groups", "true"]).status === 0;
const skip = canBeOthers ? false : "missing: the right to run programs as other users (root)";

/** Runs a command as the user ANN, who is in these groups only. */
function as(groups: readonly number[], node: ClusterNode, ...words: readonly string[]): CommandResult {
  const who = ["--reuid", `${ANN}`, "--regid", `${ANN}`];
  const member = groups.length === 0 ? ["--clear-groups"] : ["--groups", groups.join()];
  const command = [...who, ...member, process.execPath, PROGRAM, ...words];
  const env = { ...process.env, SYSTOLE_SOCKET: node.socketPath, NO_COLOR: "1" };
  const { status, stdout, stderr } = spawnSync("setpriv", command, { cwd: "/", env, encoding: "utf8" });
  return { code: status, out: stdout, err: stderr };
}

/** Starts one node with both groups, an audit log, and a fence device that has PASSWORD. */
async function begin(
  t: TestContext,
): Promise<{ readonly cluster: Cluster; readonly node: ClusterNode; readonly audit: string }> {
  const cluster = await Cluster.create(t, { nodes: 1 });
  const [node] = cluster.nodes;
  assert.ok(node);
  // Otherwise no user can reach the socket.
  for (const directory of [cluster.directory, node.directory]) chmodSync(directory, 0o711);
  const audit = join(node.directory, "audit.log");
  cluster.configure(node, { access: { look: `${LOOK}`, change: `${CHANGE}` }, audit });
  cluster.start(node);
  await cluster.together(node);
  const fencing = `<primitive id="power" class="stonith" type="systole:http">
    <instance_attributes id="power-i">${pairs("power", { offUrl: "http://127.0.0.1:9/off", password: PASSWORD })}</instance_attributes></primitive>`;
  const resources = `<configuration><crm_config/><nodes/><resources>${fencing}</resources><constraints/></configuration>`;
  await cluster.give(node, resources);
  return { cluster, node, audit };
}

interface AuditLine {
  readonly call: string;
  readonly uid: number;
  readonly user: string;
  readonly object: string;
  readonly outcome: string;
}

/** Complete lines only: a call is logged after its response, so the file may still be empty. */
function linesOf(audit: string): AuditLine[] {
  return readFileSync(audit, "utf8")
    .split("\n")
    .slice(0, -1)
    .map((line): AuditLine => JSON.parse(line));
}

test("system groups grant read-only or write access", { skip }, async (t) => {
  const { cluster, node, audit } = await begin(t);
  assert.equal(statSync(node.socketPath).mode & 0o007, 0, "others cannot connect");

  const stranger = as([], node, "status");
  assert.equal(stranger.code, 77, stranger.out);
  assert.match(
    stranger.err,
    /^systole: uid 54001 may not use this node\. .*"usermod -aG 54321 uid 54001", and log in again\.\n$/,
  );

  const seen = as([LOOK], node, "cib", "query");
  assert.equal(seen.code, 0, seen.err);
  assert.match(seen.out, /name="password" value="\*{6}"/);
  assert.ok(!`${seen.out}${as([LOOK], node, "status", "--json").out}`.includes(PASSWORD));
  assert.equal(as([LOOK], node, "property", "set", "maintenance-mode", "true", "--plan").code, 0);

  const refused = as([LOOK], node, "property", "set", "maintenance-mode", "true");
  assert.equal(refused.code, 77);
  assert.match(
    refused.err,
    /^systole: uid 54001@\S+ has read-only access to this cluster, and this command changes something\. .*54322/,
  );
  assert.match(as([LOOK], node, "backup", "/tmp/none").err, /would show its secrets/);

  const changed = as([CHANGE], node, "property", "set", "maintenance-mode", "true");
  assert.equal(changed.code, 0, changed.err);
  assert.ok(as([CHANGE], node, "cib", "query").out.includes(PASSWORD));
  assert.match(as([LOOK], node, "cib", "history").out, /uid 54001@/);
  await cluster.event("who did it", 0, ({ text }) => /^uid 54001@\S+ has changed the configuration: /.test(text));

  const calls = linesOf(audit).filter(({ uid, call }) => uid === ANN && call === "cib-change");
  assert.deepEqual(
    calls.map(({ outcome }) => outcome),
    ["not-allowed", "done"],
  );
  assert.match(calls[0]?.user ?? "", /^uid 54001@/);
  assert.ok(!readFileSync(audit, "utf8").includes(PASSWORD));
});

test("a configuration without its secrets is not applied", { skip }, async (t) => {
  const { cluster, node } = await begin(t);
  const file = join(node.directory, "cib.xml");
  const seen = as([LOOK], node, "cib", "query").out;
  writeFileSync(file, seen);
  const { code, err } = await cluster.systole(node, "cib", "apply", file);
  assert.equal(code, 65);
  assert.match(err, /Nothing was changed: .* has "\*{6}" instead of secrets/);
});

test("SIGHUP reopens a renamed audit log", { skip }, async (t) => {
  const { cluster, node, audit } = await begin(t);
  renameSync(audit, `${audit}.1`);
  const { pid } = cluster.client(node).hello;
  process.kill(pid, "SIGHUP");
  await cluster.until("a new audit", () => statSync(audit, { throwIfNoEntry: false }));
  as([LOOK], node, "events");
  await cluster.until("a line in it", () => linesOf(audit).find(({ call }) => call === "events"));
});

test("read-only users who take all their connections leave those of root alone", { skip }, async (t) => {
  const { node } = await begin(t);
  const held = await connectApi(node.socketPath);
  t.after(() => held.close());

  // The script prints a line when it is refused. By then, its connection slots and its queue are full.
  const flood = `for (let i = 0; i < ${3 * API_LIMITS.readers}; i += 1) require("net").connect(process.argv[1])
    .on("error", () => {}).on("data", (line) => /too-many-clients/.test(line) && console.log("full"));`;
  for (const uid of [ANN, ANN + 1]) {
    const who = ["--reuid", `${uid}`, "--regid", `${uid}`, "--groups", `${LOOK}`];
    const reader = spawn("setpriv", [...who, process.execPath, "-e", flood, node.socketPath], { cwd: "/" });
    t.after(() => reader.kill());
    await once(reader.stdout, "data");
  }

  assert.equal((await held.call("member-list", {})).nodes.length, 1);
  assert.equal(as([CHANGE], node, "cib", "query").code, 0);
});
