// cibadmin and crm_shadow against a node: what they show, and what survives a change.
// Exit codes are Pacemaker's, such as 4 (no permission), 78 (invalid configuration), 103 (outdated) and 108 (exists).

import assert from "node:assert/strict";
import { dirname } from "node:path";
import { type TestContext, test } from "node:test";
import { recordedWho } from "../../../../runtime/client/caller.ts";
import { formatXml, parseXml } from "../../../../runtime/formats/xml.ts";
import { agentAuthor } from "../../../../runtime/kernel/cib/authors.ts";
import { childNamed, withAttributes } from "../../../../runtime/kernel/cib/element.ts";
import { formatLastWritten } from "../../../../runtime/kernel/cib/version.ts";
import { CIB_TEXT, FakeNode, NOON_EPOCH_MS } from "../../cli/fake-node.ts";
import { callTool } from "../call-tool.ts";
import { dummy, temporaryFiles } from "./sample.ts";

const pair = (id: string, name: string, value: string): string =>
  `<nvpair id="${id}" name="${name}" value="${value}"/>`;

const RECORDS = `<cluster_property_set id="systole-cluster">${pair("v", "systole-voters", "1:1 2:1 3:1")}</cluster_property_set>`;
const NODE_VALUES = `${pair("boot", "systole-last-boot", "b1")}${pair("systole-agent-s", "replica", "current")}`;
const STORED = CIB_TEXT.replace("<crm_config>", `<crm_config>${RECORDS}`)
  .replace(/<nvpair id="options-cluster-name"[^>]*>/, pair("old", "dc-version", "1.1.24"))
  .replace('uname="n2"/>', `uname="n2"><instance_attributes id="nodes-2">${NODE_VALUES}</instance_attributes></node>`);

/** Starts a fake node. `must` runs cibadmin, asserts that it succeeds, and returns its standard error. */
async function start(t: TestContext) {
  const node = await FakeNode.start();
  t.after(() => node.stop());
  node.cib = parseXml(STORED);
  const call = (tool: string, line: string, input = "", env = {}) =>
    callTool(tool, line.split(" "), { env: { SYSTOLE_SOCKET: node.socket, ...env }, input });
  const cibadmin = (line: string, input?: string, env = {}) => call("cibadmin", line, input, env);
  return {
    node,
    call,
    cibadmin,
    query: async () => (await cibadmin("-Q")).out,
    stored: () => formatXml(childNamed(node.cib, "configuration") ?? node.cib),
    patch: async (before: string, after: string, ...options: string[]) =>
      (await callTool("crm_diff", [...options, "-O", before, "-N", after])).out,
    must: async (line: string, input?: string) => {
      const { code, err } = await cibadmin(line, input);
      assert.equal(code, 0, err);
      return err;
    },
    /** Records the last change as an agent's. */
    blameAgent: () => {
      const who = recordedWho(agentAuthor("database", "n1"));
      node.history = node.history.map((change) => (change === node.history.at(-1) ? { ...change, who } : change));
    },
  };
}

const REPLACE = "--replace -V --xml-pipe -o configuration";
const withResource = (cib: string, id: string): string => cib.replace("</resources>", `${dummy(id)}</resources>`);
const AGENT_WRITES = pair("systole-agent-s", "replica", "behind");

test("a query has Pacemaker's properties and none of the cluster's records", async (t) => {
  const { query } = await start(t);
  const shown = await query();
  assert.match(shown, /crm_feature_set="3.16.1"/);
  assert.match(shown, /name="dc-version" value="2.1.5-systole"/);
  assert.match(shown, /name="cluster-name" value="shop"/);
  assert.match(shown, /class="stonith" type="systole\/dummy"/);
  assert.doesNotMatch(shown, /1\.1\.24|systole-voters|systole-last-boot|"systole-cluster"/);
});

test("an agent sees the records, because one of them may be its own", async (t) => {
  const { cibadmin } = await start(t);
  assert.match((await cibadmin("-Q", "", { OCF_RESOURCE_INSTANCE: "database" })).out, /systole-voters/);
});

test("`systole cib apply` takes the types of devices as cibadmin prints them", async (t) => {
  const { node, query, stored } = await start(t);
  await node.run(`cib apply ${temporaryFiles(t)("cib.xml", withResource(await query(), "x"))}`);
  assert.match(stored(), /type="systole:dummy".*id="x"/);
});

test("a CIB that is pushed back unchanged changes nothing", async (t) => {
  const { node, query, must } = await start(t);
  for (const line of [REPLACE, "-R -p"]) assert.equal(await must(line, await query()), "");
  assert.equal(await must(REPLACE, (await node.run("cib query")).out), "");
  assert.deepEqual(node.requests, []);
});

test("a replacement changes only what was edited, says so in the history, and can be undone", async (t) => {
  const { node, query, must, stored } = await start(t);
  const before = stored();
  const edited = withResource(await query(), "x").replace('threshold" value="3"', 'threshold" value="4"');
  await must(REPLACE, edited.replace("/usr/bin/shop", "/usr/bin/hunter2"));
  const expected = withResource(before, "x").replace('value="3"', 'value="4"').replace("bin/shop", "bin/hunter2");
  assert.equal(stored(), formatXml(parseXml(expected)));
  assert.equal(
    node.history.at(-1)?.why,
    "cibadmin (set program of primitive web, set migration-threshold=4 of primitive web, create primitive x)",
  );
  assert.equal((await node.run("cib undo 1")).err, "");
  assert.equal(stored(), before);
});

test("a piped replacement does not undo another operator's change; a file or --force does", async (t) => {
  const { query, must, cibadmin, stored } = await start(t);
  const edited = withResource(await query(), "mine");
  await must("-C -o resources -p", dummy("theirs"));
  const { code, err } = await cibadmin(REPLACE, edited);
  assert.equal(code, 103);
  assert.match(err, /create primitive theirs/);
  assert.equal((await cibadmin("-R -f -p", edited)).code, 103);
  assert.doesNotMatch(stored(), /mine/);
  await must(`-R -o configuration -x ${temporaryFiles(t)("old.xml", edited)}`);
  assert.doesNotMatch(stored(), /theirs/);
  await must(`${REPLACE} --force`, withResource(edited, "more"));
  assert.match(stored(), /more/);
});

test("a change that arrives while a replacement is on its way is not undone either", async (t) => {
  const { node, query, cibadmin, stored } = await start(t);
  node.beforeChange = () => {
    node.beforeChange = () => {};
    node.setProperty("batch-limit", "5");
  };
  assert.equal((await cibadmin(REPLACE, withResource(await query(), "mine"))).code, 103);
  assert.match(stored(), /batch-limit/);
});

test("what an agent writes meanwhile survives a replacement, unless the operator has changed that value", async (t) => {
  const { query, must, stored } = await start(t);
  const before = await query();
  await must("-M -p", AGENT_WRITES);
  await must("-M -p", `<instance_attributes id="nodes-2">${pair("systole-agent-n", "new", "1")}</instance_attributes>`);
  assert.equal(await must(REPLACE, withResource(before, "x")), "");
  assert.match(stored(), /value="b1".*value="behind".*name="new".*id="x"/);
  await must(REPLACE, (await query()).replace('"behind"', '"chosen"'));
  assert.match(stored(), /value="chosen"/);
});

for (const line of [REPLACE, "-R -p", "-P -p"]) {
  test(`${line} merges with agents' changes that leave no mark, unless it writes the same element`, async (t) => {
    const { query, patch, must, cibadmin, stored, blameAgent } = await start(t);
    const before = await query();
    const input = async (after: string) => (line === "-P -p" ? await patch(before, after) : after);
    await must("-M -p", '<op id="web-monitor" description="agent"/>');
    blameAgent();
    await must("-C -o constraints -p", '<rsc_location id="cli-ban-web" rsc="web" node="n2" score="-INFINITY"/>');
    blameAgent();
    // The hook of a database, through sudo.
    await must(
      "-M -c -p",
      `<instance_attributes id="nodes-2">${pair("h", "hana_db_site_srHook_A", "SOK")}</instance_attributes>`,
    );

    const conflicting = before.replace('id="web-monitor"', 'id="web-monitor" description="operator"');
    assert.equal((await cibadmin(line, await input(conflicting))).code, 103);
    assert.equal(await must(line, await input(withResource(before, "x"))), "");
    assert.match(stored(), /value="SOK".*description="agent".*id="x".*cli-ban-web/);
  });
}

test("`systole cib apply` keeps what the hook of a database has written through sudo", async (t) => {
  const { node, query, must, stored } = await start(t);
  const file = temporaryFiles(t)("cib.xml", withResource((await node.run("cib query")).out, "x"));
  await must(
    REPLACE,
    (await query()).replace('<nvpair id="systole-agent-s"', `${pair("h", "hana_db_glob_srHook", "SFAIL")}$&`),
  );

  assert.equal((await node.run(`cib apply ${file}`)).code, 0);
  assert.match(stored(), /value="SFAIL".*id="x"/);
});

test("a section of unknown age keeps the agents' values, with a warning", async (t) => {
  const { cibadmin, must, stored } = await start(t);
  const nodes = (await cibadmin("-Q -o nodes")).out;
  await must("-M -p", AGENT_WRITES);
  assert.match(await must("-R -p", nodes), /warning: .*replica/);
  assert.match(stored(), /value="behind"/);
  await must("-R -f -p", nodes);
  assert.match(stored(), /value="b1".*value="current"/);
});

test("a file that was edited offline is traced to its version by its stamps", async (t) => {
  const { node, query, must, stored } = await start(t);
  const stamps = { "cib-last-written": formatLastWritten(NOON_EPOCH_MS), "update-client": "anna@desk" };
  node.cib = withAttributes(node.cib, stamps);
  await must("-C -o resources -p", dummy("x"));
  const edited = (await query()).replace(/ epoch="\d+"/, ' epoch="50"').replace('"current"', '"chosen"');
  assert.equal(await must("-R -p", edited), "");
  assert.match(stored(), /value="chosen"/);
});

test("a file that was edited offline does not delete a resource that was created since", async (t) => {
  const { node, query, must, cibadmin, stored } = await start(t);
  await must("-C -o resources -p", dummy("x"));
  node.history = node.history.map((change) => ({ ...change, who: "root@n1" }));
  const stamps = { "cib-last-written": formatLastWritten(NOON_EPOCH_MS), "update-client": "root@n1" };
  node.cib = withAttributes(node.cib, stamps);
  const edited = withResource(await query(), "mine").replace(/ epoch="\d+"/, ' epoch="50"');
  const push = (text: string) => `-R -o configuration -x ${temporaryFiles(t)("edited.xml", text)}`;
  await must(push(edited));
  await must(push(withResource(edited, "more")));
  await must("-C -o resources -p", dummy("theirs"));
  const { code, err } = await cibadmin(push(withResource(edited, "more")));
  assert.equal(code, 103);
  assert.match(err, /theirs/);
  assert.match(stored(), /theirs/);
  await must(`${push(edited)} --force`);
  assert.doesNotMatch(stored(), /theirs/);
});

test("DRBD's fence constraint survives an older configuration, but can be deleted as pcs does it", async (t) => {
  const { query, must, stored } = await start(t);
  const file = temporaryFiles(t)("old.xml", await query());
  const fence =
    '<rsc_location id="drbd-fence-by-handler-r0-database-clone" rsc="database-clone" node="n2" score="-INFINITY"/>';
  await must("-C -o constraints -p", fence);
  assert.match(await must(`-R -o configuration -x ${file}`), /Kept .*drbd-fence/);
  assert.ok(stored().includes(fence));
  await must(REPLACE, "<constraints/>");
  assert.doesNotMatch(stored(), /drbd/);
});

test("a patch set without versions merges with other changes; one with versions does not", async (t) => {
  const { node, query, patch, must, cibadmin, stored } = await start(t);
  const before = await query();
  const after = withResource(before, "x").replace('interval="10s"', 'interval="5s"');
  const [plain, versioned] = [await patch(before, after, "-u"), await patch(before, after)];
  await must("-M -p", '<op id="web-monitor" timeout="30s"/>');
  assert.equal((await cibadmin("-P -p", versioned)).code, 103);
  await must("-P -p", plain);
  assert.match(stored(), /interval="5s" timeout="30s"/);
  assert.equal((await cibadmin("-P -p", plain)).code, 78, "x exists already");
  const next = await patch(await query(), withResource(await query(), "y"));
  node.cib = withAttributes(node.cib, { num_updates: "99" });
  await must("-P -p", next);
});

test("a property and the cluster's name are stored when they are set", async (t) => {
  const { must, stored } = await start(t);
  const set = (content: string) => `<cluster_property_set id="cib-bootstrap-options">${content}</cluster_property_set>`;
  await must("-M -p", set(pair("p", "batch-limit", "5")));
  assert.ok(stored().includes(set(pair("p", "batch-limit", "5"))));
  await must("-M -p", '<nvpair id="cib-bootstrap-options-cluster-name" value="other"/>');
  assert.match(stored(), /name="cluster-name" value="other"/);
  assert.match(stored(), /1\.1\.24/);
});

test("what must not be changed is refused, and nothing is sent", async (t) => {
  const { node, query, cibadmin } = await start(t);
  for (const [code, line, input] of [
    [
      4,
      "-C -o crm_config -p",
      `<cluster_property_set id="more">${pair("w", "systole-voters", "1:1")}</cluster_property_set>`,
    ],
    [4, "-D -p", '<node uname="n3"/>'],
    [4, "-M -p", '<cib epoch="99"/>'],
    [4, "-R -o status -p", '<node_state id="2" uname="n2" in_ccm="false" crmd="offline" expected="down"/>'],
    [4, "-D -p", '<lrm_resource id="web"/>'],
    [4, "-D -p", '<node_state id="2"/>'],
    [78, REPLACE, (await query()).replace("/usr/bin/shop", "******")],
    [108, "-C -o resources -p", dummy("web")],
  ] as const) {
    const result = await cibadmin(line, input);
    assert.equal(result.code, code, `${line} ${input}: ${result.err}`);
  }
  assert.deepEqual(node.requests, []);
});

test("transient attributes go to the attribute service, and tickets into the status", async (t) => {
  const { node, must } = await start(t);
  const set = `<instance_attributes id="status-2">${pair("s", "standby", "on")}</instance_attributes>`;
  await must(
    "-M -o status -p",
    `<node_state id="2"><transient_attributes id="2">${set}</transient_attributes></node_state>`,
  );
  await must("-D -p", '<nvpair id="status-1-l"/>');
  const [standby, deletion] = node.requests.map((request) => JSON.stringify(request));
  assert.match(standby ?? "", /"attribute","node":"n2","name":"standby","value":"on"/);
  assert.match(deletion ?? "", /"node":"n1","name":"last-failure-web#monitor_10000","value":null/);
  await must("-C -o tickets -p", '<ticket_state id="site" granted="true"/>');
  assert.match(formatXml(node.cib), /<tickets><ticket_state id="site" granted="true"\/>/);
});

test("comments and the order of members are kept, and --erase leaves the records", async (t) => {
  const { must, stored } = await start(t);
  const members = ["till", "basket"].map(
    (id) => `<!--why--><primitive id="${id}" class="ocf" provider="systole" type="dummy"/>`,
  );
  const group = `<group id="desk">${members.join("")}</group>`;
  await must("-R -p", group);
  assert.ok(stored().includes(group));
  await must("-E -f");
  assert.match(stored(), /systole-voters.*systole-last-boot.*<resources\/>/);
});

test("CIB_port, CIB_user and CIB_shadow never reach the cluster by accident", async (t) => {
  const { node, cibadmin } = await start(t);
  const directory = dirname(temporaryFiles(t)("other", ""));
  for (const [code, env] of [
    [102, { CIB_port: "1234" }],
    [4, { CIB_user: "no-such-user" }],
    [105, { CIB_shadow: "missing", CIB_shadow_dir: directory }],
  ] as const)
    for (const line of ["-Q", "-E -f"]) assert.equal((await cibadmin(line, "", env)).code, code);
  assert.deepEqual(node.requests, []);
  assert.equal((await cibadmin("-Q", "", { CIB_user: "hacluster" })).code, 0);
});

test("a shadow CIB takes changes until it is committed", async (t) => {
  const { call, stored } = await start(t);
  const env = { CIB_shadow: "try", CIB_shadow_dir: dirname(temporaryFiles(t)("other", "")) };
  const shadow = async (line: string) => (await call("crm_shadow", line, "", env)).code;
  const before = stored();
  assert.deepEqual([await shadow("-b -c try"), await shadow("-b -c try"), await shadow("-d")], [0, 73, 0]);
  assert.equal((await call("cibadmin", "-C -o resources -p", dummy("x"), env)).code, 0);
  assert.deepEqual([await shadow("-d"), await shadow("-C try"), stored()], [1, 64, before]);
  assert.equal(await shadow("-C try -f"), 0);
  assert.equal(stored(), formatXml(parseXml(withResource(before, "x"))));
  assert.deepEqual([await shadow("-D try -f"), await shadow("-p")], [0, 105]);
});
