// crm_mon on a file and on a running node. The comparison with Pacemaker's output is in
// test/interop/output-judge.test.ts.

import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, type TestContext, test } from "node:test";
import { parseXml } from "../../../runtime/formats/xml.ts";
import { childNamed, childrenNamed } from "../../../runtime/kernel/cib/element.ts";
import type { StatusReport } from "../../../runtime/protocol/control/schema.ts";
import { CIB_TEXT, FakeNode, NOON_EPOCH_MS } from "../cli/fake-node.ts";
import { callTool } from "./call-tool.ts";

const directory = mkdtempSync(join(tmpdir(), "systole-crm-mon-"));
after(() => rmSync(directory, { recursive: true }));

function onFile(line: string, cib = CIB_TEXT) {
  const path = join(directory, "cib.xml");
  writeFileSync(path, cib);
  return callTool("crm_mon", line.split(" "), { env: { CIB_file: path } });
}

async function liveNode(t: TestContext) {
  const node = await FakeNode.start();
  t.after(() => node.stop());
  const show = async (line: string): Promise<string> => {
    const { code, out, err } = await callTool("crm_mon", line.split(" "), { env: { SYSTOLE_SOCKET: node.socket } });
    assert.equal(code, 0, err);
    return out;
  };
  return { node, show };
}

const headers = (text: string): string[] => text.split("\n").filter((line) => /^\S/.test(line));

test("the resource tree shows roles, pending operations and stopped instances", async () => {
  const { out } = await onFile("-1r --include=none,nodes,resources");
  const expected = [
    "Node List:",
    "  * Online: [ n1 n2 ]",
    "  * OFFLINE: [ n3 ]",
    "",
    "Full List of Resources:",
    "  * power\t(stonith:systole:dummy):\t Stopped",
    "  * web\t(ocf:systole:process):\t Started n1",
    "  * Resource Group: desk:",
    "    * basket\t(ocf:systole:dummy):\t Started n2",
    "    * till\t(ocf:systole:dummy):\t Starting n2",
    "  * Clone Set: database-clone [database] (promotable):",
    "    * Promoted: [ n1 ]",
    "    * Unpromoted: [ n2 ]",
    "    * Stopped: [ n3 ]",
    "",
  ];
  assert.deepEqual(out.split("\n"), expected);
});

test("agents find the promoted instance and the nodes in the lines of both XML forms", async (t) => {
  const { show } = await liveNode(t);
  const promoted = /resource.*id="database".* role="Promoted".* active="true".* orphaned="false".* failed="false"/g;
  for (const line of ["-1 --output-as=xml", "-1X", "-r --as-xml"]) {
    const text = await show(line);
    assert.equal(text.match(promoted)?.length, 1, text);
    assert.deepEqual(text.match(/(?<=<node name=")\w+(?=" .* online="true")/g), ["n1", "n2"]);
    assert.equal(childrenNamed(childNamed(parseXml(text), "nodes"), "node").length, 3);
  }
});

test("a fence device has the type that cibadmin shows to the same caller", async (t) => {
  const { node, show } = await liveNode(t);
  assert.match(await show("-1r"), /power\t\(stonith:systole\/dummy\)/);
  const env = { SYSTOLE_SOCKET: node.socket, OCF_RESOURCE_INSTANCE: "web" };
  assert.match((await callTool("crm_mon", ["-1r"], { env })).out, /power\t\(stonith:systole:dummy\)/);
});

test("sections are selected from left to right", async () => {
  for (const [line, expected] of [
    ["-1 -D --exclude=resources,failures", ["Node List:"]],
    ["-1 -f --include=none", []],
    ["-1 --include=none -f", ["Migration Summary:"]],
    ["-1 -U all -o -I dc", ["Cluster Summary:", "Operations:"]],
  ] as const)
    assert.deepEqual(headers((await onFile(line)).out), expected, line);
  assert.equal((await onFile("-1 --include none,nodes --node n1")).out, "Node List:\n  * Online: [ n1 ]\n");
  const { out } = await onFile("-1 --include none,resources --resource basket");
  assert.deepEqual(out.match(/desk|basket|till|web/g), ["desk", "basket"]);
});

test("the operations of one member of a group are listed without those of the others", async () => {
  const listed = async (id: string) =>
    (await onFile(`-1 --include none,operations --resource ${id}`)).out.match(/\w+(?=: migration-threshold)/g);

  assert.ok((await listed("desk"))?.includes("basket"));
  assert.ok(!(await listed("till"))?.includes("basket"));
});

test("a ban by a rule is listed for each node, under the id of the rule", async () => {
  const ban = `<constraints><rsc_location id="fence" rsc="database-clone"><rule id="fence-rule" role="Master" score="-INFINITY">
    <expression id="e" attribute="#uname" operation="ne" value="n1"/></rule></rsc_location></constraints>`;
  const cib = CIB_TEXT.replace("<constraints/>", ban);
  const { out } = await onFile("--as-xml", cib);
  assert.deepEqual(out.match(/(?<=<ban id="fence-rule" resource="database-clone" node=")\w+/g), ["n3", "n2"]);
  assert.match((await onFile("-1 -Lfence", cib)).out, /fence-rule\tprevents database-clone from running in Promoted/);
  assert.doesNotMatch((await onFile("-1 -Lcli-", cib)).out, /fence-rule/);
});

test("bad usage and bad files fail", async () => {
  for (const line of ["-d", "-1 -m7", "-1 --include=list", "--output-as=html", "-X --output-as=xml", "-E agent"])
    assert.equal((await onFile(line)).code, 64, line);
  for (const text of ["<cib", "<resources/>"]) assert.equal((await onFile("-1", text)).code, 78, text);
  assert.match((await onFile("--help-all")).out, /--fence-history/);
});

test("without a node, monitoring gets the phrase and the code that it expects", async () => {
  const text = await callTool("crm_mon", ["-1"]);
  assert.deepEqual([text.code, text.out], [102, ""]);
  assert.match(text.err, /^crm_mon: Connection to cluster failed/);
  assert.match((await callTool("crm_mon", ["--output-as=xml"])).out, /<status code="102"/);
  assert.equal((await callTool("crm_mon", ["-s"])).code, 2);
  assert.deepEqual(await onFile("-s"), { code: 0, out: "CLUSTER WARN: offline node: n3\n", err: "" });
});

test("--output-to writes the whole document", async () => {
  const path = join(directory, "status.xml");
  assert.deepEqual(await onFile(`--output-as=xml --output-to=${path}`), { code: 0, out: "", err: "" });
  assert.equal(parseXml(readFileSync(path, "utf8")).name, "pacemaker-result");
});

test("a node that has lost quorum does not repeat its stale CIB", async (t) => {
  const { node, show } = await liveNode(t);
  assert.match(await show("-1"), /Current DC: n1 .* partition with quorum/);
  node.editStatus = (report): StatusReport => {
    assert.ok(report.standing);
    const view = { ...report.standing.view, members: report.standing.view.members.slice(0, 1) };
    return { ...report, standing: { ...report.standing, view, quorate: false, primary: false } };
  };
  const text = await show("-1");
  assert.match(text, /partition WITHOUT quorum/);
  assert.match(text, /Node n2: UNCLEAN \(offline\)/);
  assert.match(text, /basket.*Started n2 \(UNCLEAN\)/);
});

test("a node that has not joined shows no coordinator, and nobody online", async (t) => {
  const { node, show } = await liveNode(t);
  node.editStatus = ({ standing: _, ...report }) => report;
  const text = await show("-1");
  assert.match(text, /Current DC: NONE/);
  assert.doesNotMatch(text, /Online/);
});

test("attributes are shown without the cluster's records, and without secrets", async (t) => {
  const { node, show } = await liveNode(t);
  const pairs = Object.entries({ "systole-last-boot": "b007", "db-password": "opensesame", rack: "left" })
    .map(([name, value]) => `<nvpair id="${name}" name="${name}" value="${value}"/>`)
    .join("");
  node.cib = parseXml(CIB_TEXT.replace('<instance_attributes id="status-1">', `$&${pairs}`));
  for (const line of ["-1A", "-X"]) {
    const text = await show(line);
    assert.match(text, /rack.*left/);
    assert.doesNotMatch(text, /b007|opensesame/);
  }
});

test("failed and pending fences are shown unasked, successful ones from level 2", async (t) => {
  const { node, show } = await liveNode(t);
  node.fences = [
    ...node.fences,
    { target: "n2", action: "reboot", state: "failed", by: "n1", epochMs: NOON_EPOCH_MS, text: "No route" },
    { target: "n2", action: "reboot", state: "pending", epochMs: NOON_EPOCH_MS + 1 },
  ];
  const fencing = async (line: string) => headers(await show(line)).filter((header) => header.includes("Fencing"));
  assert.deepEqual(await fencing("-1"), ["Failed Fencing Actions:", "Pending Fencing Actions:"]);
  assert.deepEqual(await fencing("-1 --fence-history=3"), ["Failed Fencing Actions:", "Fencing History:"]);
  assert.deepEqual(await fencing("-1 -m2 --node n3"), ["Fencing History:"]);
  assert.deepEqual(await fencing("-1 -m0"), []);
  assert.match(await show("-1"), /reboot of n2 by n1 for \S+ last failed \(No route\) at /);
  assert.deepEqual((await show("-X")).match(/(?<= status=")(pending|failed|success)/g), [
    "pending",
    "failed",
    "success",
  ]);
});
