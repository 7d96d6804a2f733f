// ACLs on one real node, with real users: commands, the client library, Pacemaker's commands, the console and the
// metrics.

import assert from "node:assert/strict";
import { chmodSync, existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { connect } from "../../runtime/client/mod.ts";
import { createSession, type ServiceRequest, sendRequest } from "../../runtime/client/session.ts";
import { connectAs } from "../../runtime/web/feed/node-connection.ts";
import { eventually } from "../eventually.ts";
import { freePort } from "../free-port.ts";
import { Cluster, configuration, dummy, PROGRAM, pairs } from "../lab/cluster.ts";
import { attempt } from "../lab/command.ts";
import { prefixedMachines } from "../lab/machine.ts";
import { installOldStore } from "../lab/old-stores.ts";
import { requires } from "../lab/requires.ts";
import { logIn, openFeed, send, spawnWeb } from "./web/http-client.ts";

/** These users exist only in the node's mount namespace (WITH_USERS). All are in ADMINS, and bob also in AUDITORS. */
const USERS = { ann: 54_001, bob: 54_002, eve: 54_003 } as const;
const [ADMINS, AUDITORS] = [54_322, 54_323];
const WITH_USERS = 'mount --bind "$0/passwd" /etc/passwd; mount --bind "$0/group" /etc/group; exec "$@"';

const PASSWORD = "kiwi-7shop";
/** The exit code of `systole` for a refusal. */
const NOT_ALLOWED = 77;
/** The exit code of Pacemaker's commands for a refusal. */
const INSUFFICIENT_PRIVILEGES = 4;

const WEB = `<primitive id="web" class="ocf" provider="lab" type="marker">
<instance_attributes id="web-i">${pairs("web", { password: PASSWORD })}</instance_attributes></primitive>`;
const CONSTRAINTS = `<rsc_order id="ledger-first" first="ledger" then="web"/>`;
const ACLS = `<tags><tag id="shop"><obj_ref id="web"/></tag></tags><acls>
<acl_role id="auditor"><acl_permission id="reads" kind="read" xpath="/cib"/></acl_role>
<acl_group id="auditors"><role id="auditor"/></acl_group></acls></configuration>`;

/** The OCF script of `web`. The service runs while the file `state` exists, and each start is logged. */
const agent = (state: string): string => `#!/bin/sh
case $1 in
  meta-data) echo '<resource-agent name="marker"><parameters><parameter name="password"/></parameters></resource-agent>' ;;
  start) echo started >>${state}.log; touch ${state} ;;
  stop) rm -f ${state} ;;
  monitor) [ -e ${state} ] || exit 7 ;;
esac
`;

async function begin(t: TestContext) {
  const machines = prefixedMachines(({ directory }) => ["unshare", "--mount", "sh", "-ec", WITH_USERS, directory]);
  const cluster = await Cluster.create(t, { nodes: 1, machines, config: { detectionTimeoutMs: 10_000 } });
  const node = cluster.node("n1");
  for (const directory of [cluster.directory, node.directory]) chmodSync(directory, 0o711);

  const withEntries = (name: string, entries: readonly string[]): void =>
    writeFileSync(join(node.directory, name), `${entries.join("\n")}\n${readFileSync(`/etc/${name}`, "utf8")}`);
  withEntries(
    "passwd",
    Object.entries(USERS).map(([name, id]) => `${name}:x:${id}:${ADMINS}::/:`),
  );
  withEntries("group", [`admins:x:${ADMINS}:`, `auditors:x:${AUDITORS}:bob`]);

  const [agents, state] = [join(cluster.directory, "resource.d"), join(cluster.directory, "web")];
  mkdirSync(join(agents, "lab"), { recursive: true, mode: 0o755 });
  writeFileSync(join(agents, "lab/marker"), agent(state), { mode: 0o755 });
  const metrics = { address: "127.0.0.1", port: await freePort() };
  cluster.configure(node, { agentFolders: [agents], access: { change: `${ADMINS}` }, metrics });

  /** Runs the arguments of `systole`, or one of Pacemaker's commands, as this user. Asserts the exit code. */
  const run = async (user: keyof typeof USERS | "root", line: string, code = 0): Promise<string> => {
    const [first = "", ...rest] = line.split(" ");
    const isTool = /^(crm_|cibadmin)/.test(first);
    const program = isTool ? [join(PROGRAM, "../cluster-tools", first)] : [process.execPath, PROGRAM, first];
    const groups = user === "bob" ? `--groups=${AUDITORS}` : "--clear-groups";
    const prefix = user === "root" ? [] : ["setpriv", `--reuid=${USERS[user]}`, `--regid=${ADMINS}`, groups];
    const env = { ...process.env, SYSTOLE_SOCKET: node.socketPath, SYSTOLE_JAVASCRIPT: process.execPath };
    const result = await attempt([...prefix, ...program, ...rest], { cwd: "/", env });
    assert.equal(result.code, code, `${user}: ${line}: ${result.out}${result.err}`);
    return result.out;
  };

  const contents = { resources: WEB + dummy("ledger", "60s"), constraints: CONSTRAINTS };
  return {
    cluster,
    node,
    run,
    stored: (options: Readonly<Record<string, string>>) =>
      configuration(cluster, { ...contents, options }).replace("</configuration>", ACLS),
    isWebUp: () => existsSync(state),
    starts: () => readFileSync(`${state}.log`, "utf8").split("\n").length - 1,
    // A node reuses its response for a second.
    scrapes: (status: number) =>
      eventually(
        async () => (await send(`http://${metrics.address}:${metrics.port}/metrics`)).status === status,
        `the metrics answer ${status}`,
      ),
  };
}

type Lab = Awaited<ReturnType<typeof begin>>;

/** Asserts that the text shows `web`, which the tag `shop` names, and no other resource, secret or role. */
function assertOnlyShop(text: string): void {
  assert.match(text, /web/);
  assert.doesNotMatch(text, new RegExp(`ledger|${PASSWORD}|auditor`));
}

async function operatesTag({ run, isWebUp, starts }: Lab): Promise<void> {
  await run("ann", "status", NOT_ALLOWED);
  await run("root", "acl grant ann shop");
  assertOnlyShop(await run("ann", "status --json"));

  await run("ann", "resource stop web --wait");
  assert.equal(isWebUp(), false);
  await run("ann", "resource start web --wait");
  const before = starts();
  await run("ann", "resource restart web --wait");
  assert.deepEqual([isWebUp(), starts()], [true, before + 1]);
  assert.equal(JSON.parse(await run("ann", "resource stop web --plan --json")).isUnknown, true);

  await run("ann", "resource update web --param password=other", NOT_ALLOWED);
  await run("ann", "standby n1", NOT_ALLOWED);
  await run("ann", "resource why web", NOT_ALLOWED);
}

async function usesPacemakerCommands({ run, isWebUp }: Lab): Promise<void> {
  assertOnlyShop(await run("ann", "cibadmin -Q"));
  assertOnlyShop(await run("ann", "crm_mon -1"));
  await run("ann", "crm_resource -r web --meta -p target-role -v Stopped");
  await eventually(() => !isWebUp(), "web stops");
  await run("ann", "crm_resource -r web --meta -d target-role");
  await eventually(isWebUp, "web starts");
  assert.match(await run("root", "cibadmin -Q"), /ledger-first.*auditor/s);
  assert.equal(await run("root", "crm_resource -r web -g password"), `${PASSWORD}\n`);

  await run("ann", `crm_resource -r web -p password -v ${PASSWORD}`, INSUFFICIENT_PRIVILEGES);
  await run("ann", "crm_attribute -n enable-acl -v false", INSUFFICIENT_PRIVILEGES);
  await run("ann", "crm_attribute -N n1 -l reboot -n standby -v on", INSUFFICIENT_PRIVILEGES);
  await run("eve", "cibadmin -Q", INSUFFICIENT_PRIVILEGES);
}

async function usesLibrary(t: TestContext, { node }: Lab): Promise<void> {
  const connection = await connectAs(node.socketPath, "ann");
  const ann = await connect({ connection });
  t.after(ann.close);
  const pushed: unknown[] = [];
  await connection.subscribe(100, (push) => pushed.push(push));

  await ann.resources.move("web", { to: "n1" }).apply();
  await ann.resources.clear("web").apply();
  const request = (body: ServiceRequest) => sendRequest(createSession(connection, "ann"), body);
  await request({ request: "cleanup", resource: "web" });
  assertOnlyShop(
    JSON.stringify([
      pushed,
      await connection.call("events", { limit: 500, sinceEpochMs: 0, untilEpochMs: Date.now() }),
    ]),
  );

  const refused = [
    () => request({ request: "cleanup", resource: "ledger" }),
    () => request({ request: "fence", node: "n1", action: "reboot" }),
    () => connection.call("plugin-reload", { path: "/none" }),
    () => connection.call("secret-list", {}),
    () => connection.call("cib-history", { limit: 1 }),
    () => connection.call("accounts", {}),
    () => connection.call("backup", {}),
    () => connection.call("act-as", { user: "root" }),
  ];
  for (const call of refused) await assert.rejects(call, { code: "not-allowed" }, `${call}`);
}

async function usesConsole(t: TestContext, { node, run, isWebUp }: Lab): Promise<void> {
  const { token } = JSON.parse(await run("root", "web token create ann --role administrator --json"));
  const { url } = await spawnWeb(
    (stop) => t.after(stop),
    "--socket",
    node.socketPath,
    "--dir",
    join(node.directory, "tokens"),
  );
  const headers = await logIn(url, token);
  const post = (path: string, body: object) => send(`${url}/api/${path}`, { headers, body });
  const feed = await openFeed(url, headers);
  await eventually(() => feed.text.includes('"web"'), "the feed has the status");

  const perform = async (action: object) => {
    const { json: preview } = await post("action/preview", { action });
    assert.equal(preview.isUnknown, true, JSON.stringify(preview));
    await post("action/apply", { id: preview.id });
    const outcome = async () => (await post("action/outcome", { id: preview.id })).json.state;
    await eventually(async () => (await outcome()) !== "running", "the action ends");
    return await outcome();
  };
  assert.equal(await perform({ action: "standby", node: "n1" }), "refused");
  assert.equal(await perform({ action: "stop", resource: "web" }), "done");
  assert.equal(isWebUp(), false);
  assert.equal((await post("query/changes", {})).json.code, "not-allowed");
  assertOnlyShop(feed.text);
}

test("ACLs on a real node", { skip: requires("namespaces") }, async (t) => {
  const lab = await begin(t);
  const { cluster, node, run, stored, scrapes } = lab;

  await t.test("ACLs that an earlier release has stored need an activation", async () => {
    installOldStore("enable-acl", node);
    await cluster.startAll();
    await cluster.give(node, stored({ "enable-acl": "true" }));
    await cluster.runs(node, "web");

    assert.match(await run("eve", "status --json"), /property set enable-acl true/);
    await scrapes(200);
    await run("root", "property set enable-acl true");
    await run("eve", "status", NOT_ALLOWED);
    await scrapes(403);
  });

  await t.test("one command lets a user operate a tag, and nothing else", () => operatesTag(lab));
  await t.test("Pacemaker's commands", () => usesPacemakerCommands(lab));
  await t.test("the client library, and requests that are no edits", () => usesLibrary(t, lab));
  await t.test("a token of the console acts as its holder", () => usesConsole(t, lab));

  await t.test("a group reads everything but secrets, also with a tag", async () => {
    await run("root", "acl grant bob shop");
    const cib = await run("bob", "cib query");
    assert.deepEqual([cib.includes("ledger"), cib.includes(PASSWORD)], [true, false]);
    assert.match(await run("bob", "cib history"), /ann@/);
    await run("bob", "resource start web --wait");
    await run("bob", "resource stop ledger", NOT_ALLOWED);
  });

  await t.test("a revocation counts at once, and root is never locked out", async () => {
    await run("root", "acl revoke ann");
    await run("ann", "status", NOT_ALLOWED);

    const denial = '<acl_role id="none"><acl_permission id="all" kind="deny" xpath="/cib"/></acl_role>';
    const targets =
      '<acl_target id="root"><role id="none"/></acl_target><acl_target id="systole-metrics"><role id="auditor"/></acl_target>';
    await cluster.give(node, stored({ "enable-acl": "true" }).replace("</acls>", `${denial}${targets}</acls>`));
    assert.match(await run("root", "acl list"), /ACLs are enforced/);
    await scrapes(200);
    await run("root", "property set enable-acl false");
    await run("eve", "resource stop ledger");
  });
});
