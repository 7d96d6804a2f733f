// Tests that every argument that names a node, in `systole` and in Pacemaker's tools, accepts a remote node or says
// what to use instead. The test finds the arguments in the commands' definitions, so a new argument needs a row in
// COMMANDS, TOOL_CALLS or EXEMPT.

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import type { Command } from "commander";
import { withMembers } from "../../../runtime/cli/definition.ts";
import { processIo } from "../../../runtime/cli/io.ts";
import { createProgram } from "../../../runtime/cli/program.ts";
import { simulateCommand } from "../../../runtime/cli/simulate/command.ts";
import { formatXml } from "../../../runtime/formats/xml.ts";
import { memberOnlyText } from "../../../runtime/model/cib/member-only.ts";
import { TOOLS } from "../../../runtime/pacemaker-tools/tools.ts";
import { BUNDLE, GUEST, member, power, R1, remote, remoteCib, resource } from "../model/status/remote-cibs.ts";
import { callTool } from "../pacemaker-tools/call-tool.ts";
import { FakeNode, NOON_EPOCH_MS } from "./fake-node.ts";

const PLUGIN = `<primitive id="db" class="ocf" provider="systole" type="dummy"/>`;
/** r1 has no entry in <nodes>, as after `remote add`. */
const CIB = remoteCib({
  resources: [power("n1 n2 n3 r1"), R1, resource("web"), PLUGIN, GUEST, BUNDLE],
  states: [member(1, ["r1"]), member(2, ["power"]), remote("r1", ["web"])],
});

/** A command line that succeeds, or one with the output that it must have. */
type Row = string | readonly [line: string, output: RegExp];

const selecting = (verb: string) => [`resource ${verb} --node`, `resource ${verb} --node r1 --plan`];

const COMMANDS: Readonly<Record<string, Row>> = {
  ...Object.fromEntries(["delete", "start", "stop", "restart", "unmanage", "manage"].map(selecting)),
  "resource logs --node": ["resource logs web --node r1", /"no-output"/],
  "resource create --on": "resource create new ocf:systole:dummy --on r1 --plan",
  "resource move node": "resource move web r1 --plan",
  "resource move --from": "resource move web --from r1 --plan",
  "resource ban node": "resource ban web r1 --plan",
  "resource clear --node": "resource clear web --node r1 --plan",
  "resource cleanup --node": "resource cleanup web --node r1",
  "resource release --node": "resource release web --node r1",
  "resource action --node": "resource action db reinit --node r1 --yes",
  "resource reload --node": "resource reload web --node r1",
  "resource reinit --node": "resource reinit db --node r1 --yes",
  "standby node": "standby r1 --plan",
  "online node": "online r1 --plan",
  "maintenance --node": "maintenance on --node r1 --plan",
  "events --node": "events --node r1",
  "explain --node": "explain --live --node r1",
  "drill --to": ["drill web --to r1 --plan", /is on r1 already/],
  "what-if node": "what-if r1",
  "simulate --node-up": ["simulate --xml-pipe --node-up r1", /systole what-if r1/],
  "simulate --node-down": ["simulate --xml-pipe --node-down r1", /systole what-if r1/],
  "simulate --node-fail": ["simulate --xml-pipe --node-fail r1", /systole what-if r1/],
  "constraint add words": "constraint add web avoids r1 --plan",
  "attribute get node": "attribute get r1",
  "attribute set node": "attribute set r1 rack 7",
  "attribute delete node": "attribute delete r1 rack --transient",
  "fence node": "fence r1 --yes",
  "fence confirm node": "fence confirm r1 --yes",
  "fence level add node": "fence level add r1 1 power",
  "fence level remove node": ["fence level remove r1 1", /r1 has no/],
  "cluster start --without": "cluster start --without r1 --plan",
};

const TOOL_CALLS: Readonly<Record<string, Row>> = {
  "attrd_updater --node": "attrd_updater --node r1 -n rack -B 7 -d 5",
  "crm_attribute --node": "crm_attribute --node r1 -n rack -v 7",
  "crm_failcount --node": "crm_failcount --node r1 -r web -G",
  "crm_master --node": "crm_master --node r1 -r web -l forever -v 7",
  "crm_mon --node": ["crm_mon -1 --node r1", /Started r1/],
  "crm_node --remove": ["crm_node --force --remove r1", /systole remote remove r1/],
  "crm_resource --node": "crm_resource --ban -r web --node r1",
  "crm_simulate --node-up": ["crm_simulate --node-up r1", /systole what-if r1/],
  "crm_simulate --node-down": ["crm_simulate --node-down r1", /systole what-if r1/],
  "crm_simulate --node-fail": ["crm_simulate --node-fail r1", /systole what-if r1/],
  "crm_standby --node": "crm_standby --node r1 -v on",
  "crmadmin --status": ["crmadmin --status r1", /systole remote list/],
  "stonith_admin --fence": "stonith_admin --fence r1",
  "stonith_admin --reboot": "stonith_admin --reboot r1",
  "stonith_admin --unfence": "stonith_admin --unfence r1",
  "stonith_admin --confirm": "stonith_admin --confirm r1",
  "stonith_admin --history": ["stonith_admin --history r1", /r1/],
  "stonith_admin --last": ["stonith_admin --as-node-id --last r1", /last fenced/],
  "stonith_admin --list": ["stonith_admin --list r1", /power/],
  "stonith_admin --register-level": "stonith_admin --register-level r1 -i 1 -v power",
  "stonith_admin --deregister-level": ["stonith_admin --deregister-level r1 -i 1", /r1 has no/],
};

const EXEMPT = [
  // The daemon or a backup decides these: test/process/remote-administration.test.ts.
  ...["add", "invite", "revoke", "remove"].map((verb) => `remote ${verb} node`),
  ...["add", "address", "replace", "remove"].map((verb) => `member ${verb} node`),
  "restore --node",
  // These name a machine that is becoming a member, or ceasing to be one.
  ...["cluster init", "cluster join", "migrate", "migrate check", "import"].map((command) => `${command} --node`),
  ...["migrate", "migrate check", "import"].map((command) => `${command} --address`),
  ...["migrate --without", "migrate back --without", "import --peer"],
  // The daemon of a remote node takes its level from its file.
  ...["get", "set", "reset"].map((verb) => `log-level ${verb} --node`),
  // A number.
  "cluster wait --nodes",
  // A simulated node, or Node.js.
  ...["agent run --node", "agent run --on", "export fence --node", "export ocf --node"],
];

function pathOf(command: Command): string {
  return command.parent?.parent ? `${pathOf(command.parent)} ${command.name()}` : command.name();
}

function nodeArguments(command: Command): string[] {
  const names = command.registeredArguments.map((argument) => argument.name()).filter((name) => /node/.test(name));
  const options = command.options.filter(
    ({ flags, required, optional }) => (required || optional) && /node/.test(flags),
  );
  return [...names, ...options.map(({ long }) => long)].map((name) => `${pathOf(command)} ${name}`);
}

async function startNode(t: TestContext): Promise<FakeNode> {
  const node = await FakeNode.start();
  t.after(() => node.stop());

  node.cib = CIB;
  node.described = node.described.map((plugin) => ({ ...plugin, actions: [{ name: "reinit", summary: "Rebuilds" }] }));
  node.fences = [{ target: "r1", action: "off", state: "done", epochMs: NOON_EPOCH_MS - 1_000 }];
  node.onRequest = () => {
    const epochMs = NOON_EPOCH_MS + node.fences.length;
    const done = (["off", "on"] as const).map((action) => ({ target: "r1", action, state: "done", epochMs }) as const);
    node.fences = [...node.fences, ...done];
  };
  return node;
}

/** The lines that do not behave as their row says, each with its output. */
async function failuresOf(node: FakeNode, rows: readonly Row[], run: FakeNode["run"]): Promise<string[]> {
  const failures: string[] = [];
  for (const row of rows) {
    const [line, output] = typeof row === "string" ? [row] : row;
    node.cib = CIB;
    const { code, out, err } = await run(line);
    if (!(output?.test(out + err) ?? code === 0)) failures.push(`${line}: ${out}${err}`);
  }
  return failures;
}

function runTool(node: FakeNode, line: string) {
  const [name = "", ...words] = line.split(" ");
  return callTool(name, words, { env: { SYSTOLE_SOCKET: node.socket } });
}

test("every command that takes a node takes a remote one", async (t) => {
  const io = processIo();
  const found = [...withMembers(await createProgram(io)), simulateCommand(io)].flatMap(nodeArguments);
  assert.deepEqual([...found, "constraint add words"].sort(), [...Object.keys(COMMANDS), ...EXEMPT].sort());

  const node = await startNode(t);
  const run = (line: string) => node.run(`${line} --json`, { stdin: formatXml(CIB) });
  assert.deepEqual(await failuresOf(node, Object.values(COMMANDS), run), []);
});

test("so does each of Pacemaker's tools", async (t) => {
  const found: string[] = [];
  for (const name of Object.keys(TOOLS)) {
    const { out } = await callTool(name, ["--help"]);
    for (const [, usage = ""] of out.matchAll(/^ {2}(-.*?) {2}/gm))
      if (/ (NODE|TARGET)$|--node\b.* [A-Z]+$/.test(usage)) found.push(`${name} ${/--[\w-]+/.exec(usage)}`);
  }
  assert.deepEqual(found.sort(), Object.keys(TOOL_CALLS).sort());

  const node = await startNode(t);
  assert.deepEqual(await failuresOf(node, Object.values(TOOL_CALLS), (line) => runTool(node, line)), []);
});

test("--tolerance does not skip the fence of a remote node that has returned", async (t) => {
  const node = await startNode(t);
  node.cib = remoteCib({ states: [member(1), remote("r1", [], 'in_ccm="false" node_fenced="1"')] });
  await runTool(node, "stonith_admin --tolerance 1h --fence r1");
  assert.equal(node.requests.length, 0);

  node.cib = CIB;
  await runTool(node, "stonith_admin --tolerance 1h --fence r1");
  assert.equal(node.requests.length, 1);
});

test("a command for members names the one for each other kind of node", () => {
  assert.equal(memberOnlyText(CIB, "n1", "address"), undefined);
  assert.match(memberOnlyText(CIB, "R1", "address") ?? "", /resource update r1 --param server=/);
  assert.match(memberOnlyText(CIB, "g1", "address") ?? "", /resource update vm --meta remote-addr=/);
  assert.match(memberOnlyText(CIB, "box-0", "remove") ?? "", /bundle/);
});

test("remote list shows the address in use before one that has not answered", async (t) => {
  const node = await FakeNode.start();
  t.after(() => node.stop());
  node.cib = remoteCib({ states: [member(1, ["r1"]), remote("r1", ["web"], 'systole-address="192.0.2.7 4000"')] });

  assert.match((await node.run("remote list")).out, /192\.0\.2\.7 port 4000 \(.*192\.0\.2\.1 port/);
});
