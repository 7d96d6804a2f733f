// Tests `systole secret` on real nodes: rotation, absent and new nodes, restarts, a restore and an upgrade. The values
// begin with "kiwi".

import assert from "node:assert/strict";
import { chmodSync, existsSync, mkdirSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { type TestContext, test } from "node:test";
import { connectApi } from "../../runtime/client/connection.ts";
import { connect } from "../../runtime/client/mod.ts";
import { formatXml } from "../../runtime/formats/xml.ts";
import { systemCode } from "../../runtime/os/errors.ts";
import { eventually } from "../eventually.ts";
import { Cluster, type ClusterNode, configuration, pairs } from "../lab/cluster.ts";
import { eraseMachine } from "../lab/lost-machine.ts";
import { type RunOptions, systole } from "../unit/cli/fake-node.ts";
import { callTool } from "../unit/pacemaker-tools/call-tool.ts";
import { memberAddArgs, mustRun, stop } from "./three-of-four.ts";

const REFERENCE = "secret:cluster:word";
const ALL_TIME = { sinceEpochMs: 0, untilEpochMs: Number.MAX_SAFE_INTEGER, limit: 1_000 };

/**
 * An OCF agent, a fence agent and an alert program. The agents accept only the passwords in the file `accepted`, and
 * the alert program refuses every secret. Each prints a password that it refuses.
 */
const PROGRAMS = {
  "agents/trial/login": `running=$HOME_OF_TEST/running-$SYSTOLE_NODE
case $1 in start | stop) echo "$1" >>"$HOME_OF_TEST/transitions" ;; esac
case $1 in
  meta-data) echo '<resource-agent name="login"><version>1.0</version><parameters>
    <parameter name="word"><content type="string"/></parameter></parameters></resource-agent>' ;;
  start) login "$OCF_RESKEY_word"; touch "$running" ;;
  stop) login "$OCF_RESKEY_word"; rm -f "$running" ;;
  monitor) [ -e "$running" ] || exit 7; login "$OCF_RESKEY_word"; echo >>"$HOME_OF_TEST/monitors" ;;
esac`,
  "fence/fence_login": `[ $# = 0 ] && eval "$(grep -E '^(action|plug|word)=')"
case $action in
  "" | metadata) echo '<resource-agent name="fence_login"><parameters><parameter name="action"/><parameter name="plug"/>
    <parameter name="word"/></parameters><actions><action name="on"/><action name="off"/><action name="status"/>
    <action name="monitor"/><action name="reboot"/></actions></resource-agent>'; exit ;;
esac
login "$word"
case $action in
  off) touch "$HOME_OF_TEST/off-$plug" ;;
  on) rm -f "$HOME_OF_TEST/off-$plug" ;;
  status) if [ -e "$HOME_OF_TEST/off-$plug" ]; then echo "Status: OFF"; exit 2; fi ;;
esac`,
  "alerts/login": 'case $word in kiwi*) echo "refused $word" >&2; exit 1 ;; esac',
};

const withWord = (id: string, more = {}) =>
  `<instance_attributes id="${id}-set">${pairs(id, { word: REFERENCE, ...more })}</instance_attributes>`;
const DB = `<primitive id="db" class="ocf" provider="trial" type="login">${withWord("db")}
  <operations><op id="db-monitor" name="monitor" interval="500ms" timeout="20s"/></operations></primitive>`;
const DEVICE = `<primitive id="power" class="stonith" type="fence_login">${withWord("power", { pcmk_host_list: "n1 n2 n3 n4" })}</primitive>`;

async function createCluster(t: TestContext, nodes: number) {
  const cluster = await Cluster.create(t, { nodes, config: { detectionTimeoutMs: 3_000, heartbeatIntervalMs: 160 } });
  const at = (path: string) => join(cluster.directory, path);
  const header = `#!/bin/sh\nHOME_OF_TEST=${cluster.directory}
login() { grep -qxF -- "$1" "$HOME_OF_TEST/accepted" || { echo "refused $1" >&2; exit 1; }; }`;
  for (const [path, script] of Object.entries(PROGRAMS)) {
    mkdirSync(dirname(at(path)), { recursive: true });
    writeFileSync(at(path), `${header}\n${script}\n`, { mode: 0o755 });
  }
  // Alert programs run as another user.
  chmodSync(cluster.directory, 0o755);
  const folders = { agentFolders: [at("agents")], fenceFolders: [at("fence")], alertFolders: [at("alerts")] };
  const configure = (node: ClusterNode, more = {}) =>
    cluster.configure(node, { ...folders, audit: join(node.directory, "audit.log"), ...more });

  const printed: string[] = [];
  const run = async (node: ClusterNode, words: string, options: RunOptions = {}) => {
    const env = { SYSTOLE_SOCKET: node.socketPath };
    const { out, err } = await systole([...words.split(" "), "--json"], { env, ...options });
    printed.push(out, err);
    return JSON.parse(out);
  };
  /** Sets the passwords that the agents accept. */
  const accept = (...words: string[]) => writeFileSync(at("accepted"), `${words.join("\n")}\n`);
  return { cluster, at, configure, run, accept, printed };
}

function filesBelow(directory: string): string[] {
  const paths = existsSync(directory) ? readdirSync(directory, { recursive: true, encoding: "utf8" }) : [];
  return paths
    .map((path) => join(directory, path))
    .filter((path) => statSync(path, { throwIfNoEntry: false })?.isFile());
}

/** A node may erase a file after it was listed. */
function contentOf(file: string): string {
  try {
    return readFileSync(file, "utf8");
  } catch (error) {
    if (systemCode(error) === "ENOENT") return "";
    throw error;
  }
}

const valuesIn = (text: string): string[] => text.match(/kiwi-\w+/g) ?? [];
const storedOn = (node: ClusterNode): string[] =>
  filesBelow(join(node.directory, "state/secrets")).flatMap((file) => valuesIn(contentOf(file)));

/** Searches every other file of the nodes, and what the API tells root and read-only users. */
async function assertNoLeak(cluster: Cluster, node: ClusterNode, printed: readonly string[]): Promise<void> {
  const client = await connectApi(node.socketPath);
  const readAll = () =>
    Promise.all([client.call("status", {}), client.call("events", ALL_TIME), client.call("accounts", {})]);
  const responses: unknown[] = [await client.call("backup", {}), await readAll()];
  await client.call("look-only", {});
  responses.push(await readAll());
  await assert.rejects(client.call("secret-list", {}), { code: "not-allowed" });
  await assert.rejects(client.call("secret-get", { who: "test", name: "any" }), { code: "not-allowed" });
  client.close();
  assert.deepEqual(valuesIn(JSON.stringify([responses, printed])), []);

  for (const file of cluster.nodes.flatMap(({ directory }) => filesBelow(directory))) {
    if (!file.includes("/state/secrets/")) assert.deepEqual(valuesIn(readFileSync(file, "latin1")), [], file);
    else assert.deepEqual([statSync(file).mode & 0o777, statSync(dirname(file)).mode & 0o777], [0o600, 0o700]);
  }
}

test("a rotated secret outlives the node that took it, and reaches absent and new nodes", async (t) => {
  const { cluster, at, configure, run, accept, printed } = await createCluster(t, 4);
  const [one, two, three, four] = cluster.nodes;
  assert.ok(one && two && three && four);

  // The cluster begins with three nodes. n4 is added later.
  const nodes = JSON.parse(readFileSync(one.configPath, "utf8")).nodes.slice(0, 3);
  configure(four);
  for (const node of [one, two, three]) configure(node, { nodes });
  for (const node of [one, two, three]) cluster.start(node);
  await cluster.together(one, two, three);

  accept("kiwi-1");
  assert.deepEqual((await run(one, "secret set word", { stdin: "kiwi-1\n" })).confirmed, ["n1", "n2", "n3"]);
  const constraints = [300, 200, 400]
    .map((score, index) => `<rsc_location id="on-${index}" rsc="db" node="n${index + 1}" score="${score}"/>`)
    .join("");
  const all = configuration(cluster, { resources: DB, fencing: DEVICE, constraints });
  await cluster.give(one, all.replace(/<node id="4".*?<\/node>/, ""));
  await cluster.runs(one, "db", (on) => on === "n3");
  const old = formatXml((await cluster.client(one).call("cib-query", { section: "configuration" })).element);

  // A rotation restarts nothing.
  const since = cluster.watch.events.length;
  accept("kiwi-1", "kiwi-2");
  await run(two, "secret set word", { answer: "kiwi-2" });
  const monitored = async () => {
    writeFileSync(at("monitors"), "");
    await eventually(() => statSync(at("monitors")).size >= 2, "db is monitored twice");
  };
  await monitored();
  accept("kiwi-2");
  await monitored();
  assert.deepEqual(
    cluster.watch.events.slice(since).filter(({ code }) => code === "stop" || code === "monitor-failed"),
    [],
  );

  // Nor do wrong values, even across a restart of the node: it keeps the last value that worked ("pinned").
  for (const stdin of ["kiwi-7", "kiwi-8"]) await run(two, "secret set word", { stdin });
  await mustRun(cluster, three, "stop", "--keep-services");
  await cluster.ended(three);
  cluster.start(three);
  await monitored();
  await eventually(() => storedOn(three).sort().join() === "kiwi-2,kiwi-8", "n3 keeps only the pinned value too");
  await run(two, "secret set word", { stdin: "kiwi-2" });
  await mustRun(cluster, two, "resource", "cleanup", "power");
  assert.equal(readFileSync(at("transitions"), "utf8"), "start\n");

  // Neither an old file nor an undo brings the former value back.
  await cluster.give(one, old);
  const { changes } = await cluster.client(one).call("cib-history", { limit: 100 });
  const rotation = changes.findLast(({ why }) => why.includes("word"));
  assert.equal((await run(one, `cib undo ${rotation?.number} --yes`)).error?.code, "protected");
  assert.equal((await run(one, "property delete systole-secret-word")).error?.code, "protected");
  assert.equal((await run(one, "secret delete word")).error?.code, "needed");
  assert.equal((await run(one, "resource update db --param word=secret:cluster:wrod")).error?.code, "unknown-secret");

  // n3 misses a rotation, and n1 dies right after it. The device and the service accept only the new value.
  await stop(cluster, three);
  await cluster.together(one, two);
  accept("kiwi-2", "kiwi-3");
  const rotated = await run(one, "secret set word", { stdin: "kiwi-3" });
  await cluster.powerOff(one);
  assert.deepEqual([rotated.confirmed, rotated.unconfirmed], [["n1", "n2"], ["n3"]]);
  accept("kiwi-3");
  rmSync(at("running-n1"), { force: true });
  await cluster.until("n2 has no quorum", () => cluster.status(two)?.quorum.quorate === false || undefined);
  assert.equal((await run(two, "secret set word", { stdin: "kiwi-9" })).error?.code, "no-quorum");
  cluster.start(three);
  await cluster.event("n1 is fenced", since, { code: "fenced", node: "n1" });
  await cluster.runs(two, "db", (on) => on === "n3");

  await mustRun(cluster, two, ...memberAddArgs("n4", 4));
  for (const node of [one, four]) cluster.start(node);
  await cluster.together(...cluster.nodes);
  const [listed] = (await run(four, "secret list")).secrets;
  assert.deepEqual(
    [listed.usedBy, listed.storedOn],
    [
      ["power", "db"],
      ["n1", "n2", "n3", "n4"],
    ],
  );

  for (const node of cluster.nodes) await cluster.powerOff(node);
  for (const node of cluster.nodes) await cluster.ended(node);
  rmSync(at("running-n3"));
  await cluster.startAll();
  await cluster.runs(two, "db", (on) => on === "n3");

  for (const node of cluster.nodes)
    await eventually(() => storedOn(node).join() === "kiwi-3", `${node.name} has erased the former values`);
  await assertNoLeak(cluster, two, printed);
});

test("cibsecret moves a password out of the configuration and back, and never restarts its service", async (t) => {
  const { cluster, at, configure, run, accept } = await createCluster(t, 1);
  const node = cluster.node("n1");
  configure(node);
  await cluster.startAll();
  const call = async (line: string, code = 0): Promise<string> => {
    const [name = "", ...args] = line.split(" ");
    const result = await callTool(name, args, { env: { SYSTOLE_SOCKET: node.socketPath } });
    assert.equal(result.code, code, `${line}: ${result.err}`);
    assert.deepEqual(valuesIn(result.err), []);
    return result.out;
  };
  const monitored = async () => {
    writeFileSync(at("monitors"), "");
    await eventually(() => statSync(at("monitors")).size >= 2, "db is monitored twice");
  };

  accept("kiwi-1");
  await cluster.give(node, configuration(cluster, { resources: DB.replace(REFERENCE, "kiwi-1") }));
  await cluster.runs(node, "db");
  const since = cluster.watch.events.length;

  // Pacemaker's exit codes: 64 usage, 78 invalid configuration, 105 no such object, 108 exists, 109 multiple.
  await call("cibsecret get db word", 78);
  await call("cibsecret set db word kiwi-2", 78);
  await call("cibsecret unstash db word", 105);
  await call("cibsecret stash none word", 105);
  await call("cibsecret set db kiwi-2", 64);

  await call("cibsecret stash db word");
  await monitored();
  await call("cibsecret unstash db word");
  await monitored();

  // In maintenance, the service gets no call between the two changes.
  await call("crm_attribute --name maintenance-mode --update true");
  await call("crm_resource --wait");
  await call("cibsecret stash db word");
  await call("cibsecret set db word -kiwi-2");
  accept("-kiwi-2");
  await call("crm_attribute --name maintenance-mode --delete");
  await monitored();
  assert.deepEqual(valuesIn(await call("cibadmin --query")), []);
  assert.deepEqual(valuesIn(JSON.stringify(await cluster.client(node).call("cib-history", { limit: 100 }))), []);
  assert.equal(await call("cibsecret get db word"), "-kiwi-2\n");
  await call("cibsecret check db word");
  await call("cibsecret sync");
  await call("cibsecret stash db word", 108);

  await call("cibsecret unstash db word");
  await monitored();
  assert.equal(await call("crm_resource -r db -g word"), "-kiwi-2\n");
  assert.deepEqual((await run(node, "secret list")).secrets, []);
  const harms = ["stop", "monitor-failed", "secret-missing"];
  assert.deepEqual(
    cluster.watch.events.slice(since).filter(({ code }) => harms.includes(code ?? "")),
    [],
  );
  assert.equal(readFileSync(at("transitions"), "utf8"), "start\n");

  await call("cibsecret set db unknown kiwi-3", 1);
  assert.deepEqual(storedOn(node), []);

  // A secret that something else uses is neither changed nor deleted.
  await call("crm_resource -r db -m -p target-role -v Stopped");
  await call("crm_resource --wait");
  await call("cibsecret delete db word");
  await call("cibsecret set db word kiwi-3");
  assert.equal(await call("crm_resource -r db -g word"), "secret:cluster:db.word\n");
  await call("crm_resource -r power -p marker -v secret:cluster:db.word");
  await call("cibsecret set db word kiwi-4", 109);
  await call("cibsecret delete db word");
  assert.equal(await call("cibsecret -C get db word"), "kiwi-3\n");
});

test("what lacks its secret after a restore starts when it is set, and can be stopped after it is deleted", async (t) => {
  const { cluster, at, configure, run, accept, printed } = await createCluster(t, 1);
  const node = cluster.node("n1");
  configure(node);
  await cluster.startAll();
  const library = await connect({ socket: node.socketPath });
  t.after(() => library.close());
  await library.secrets.set("word", "kiwi-1");
  for (const [stdin, code] of [
    ["\n", "bad-value"],
    ["a\0b", "bad-value"],
    [Uint8Array.of(255), "not-utf8"],
  ] as const)
    assert.equal((await run(node, "secret set word", { stdin })).error?.code, code);
  for (const words of ["word kiwi-0", "word=kiwi-0", "../word"])
    assert.equal((await run(node, `secret set ${words}`, { stdin: "x" })).error?.code, "usage");

  // A reference to a secret is accepted where a number is expected.
  const typed = "resource create probe ping --param hosts=127.0.0.1 --param multiplier=secret:cluster:word --plan";
  assert.equal((await run(node, typed)).error, undefined);

  // The service and the alert program print the value that they refuse.
  accept("none");
  const alerts = `<alerts><alert id="mail" path="${at("alerts/login")}">${withWord("mail")}</alert></alerts>`;
  const all = configuration(cluster, { resources: DB, fencing: DEVICE, options: { "stonith-enabled": "false" } });
  await cluster.give(node, all.replace("</configuration>", `${alerts}$&`));
  for (const id of ["db", "power", "mail"])
    await cluster.event(`${id} fails`, 0, ({ resource, text }) => resource === id && text.includes("refused ******"));
  await assertNoLeak(cluster, node, printed);

  assert.deepEqual((await run(node, `backup ${at("backup")}`)).omittedSecrets, ["word"]);
  await cluster.powerOff(node);
  await cluster.ended(node);
  eraseMachine(node);
  assert.deepEqual((await run(node, `restore ${at("backup")} ${node.configPath}`)).missingSecrets, ["word"]);
  const since = cluster.watch.events.length;
  await cluster.startAll();
  await cluster.event("power fails", since, ({ resource, text }) => resource === "power" && text.includes(REFERENCE));
  const [checkup] = (await cluster.client(node).call("checkup", {})).nodes;
  assert.ok(checkup?.answer?.findings.some(({ command }) => command === "systole secret set word"));
  assert.deepEqual((await run(node, "secret list")).secrets[0].missingOn, ["n1"]);

  accept("kiwi-2");
  await run(node, "secret set word", { stdin: "kiwi-2" });
  for (const id of ["db", "power"]) await cluster.runs(node, id);

  assert.deepEqual((await run(node, "secret delete word --force")).unconfirmed, ["n1"]);
  await mustRun(cluster, node, "stop", "--keep-services");
  await cluster.ended(node);
  await cluster.startAll();
  await mustRun(cluster, node, "resource", "stop", "db", "--yes");
  await eventually(() => !existsSync(at("running-n1")), "db is stopped");
  await eventually(() => storedOn(node).length === 0, "the value is erased");
  await assertNoLeak(cluster, node, printed);
});
