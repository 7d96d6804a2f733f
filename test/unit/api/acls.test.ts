// The gate of ACLs: who is exempt, which requests pass, and the vetoes that the node asks for.
//
// The user ann has limited access. `cibForAnn` and `sampleCib` are in ../model/acl/sample.ts.

import assert from "node:assert/strict";
import { Readable } from "node:stream";
import { type TestContext, test } from "node:test";
import { statusOfReport } from "../../../runtime/advice/status/status-of-report.ts";
import { AclGate, allowsMetrics, type Identity } from "../../../runtime/api/acl/gate.ts";
import type { Call } from "../../../runtime/api/acl/limited.ts";
import { type ApiHandlers, openApiServer } from "../../../runtime/api/server.ts";
import { grantTag, listAcls, revokeRoles } from "../../../runtime/client/acls.ts";
import { connectApi } from "../../../runtime/client/connection.ts";
import { checkStatus } from "../../../runtime/client/diagnostics/check.ts";
import { setProperty } from "../../../runtime/client/options.ts";
import { restartResources, stopResources } from "../../../runtime/client/resources/control.ts";
import { deleteResources } from "../../../runtime/client/resources/delete.ts";
import { createSession, type Session } from "../../../runtime/client/session.ts";
import { formatXml, parseXml } from "../../../runtime/formats/xml.ts";
import { applyEdits } from "../../../runtime/kernel/cib/edits.ts";
import { childNamed, type Element } from "../../../runtime/kernel/cib/element.ts";
import { versionOf } from "../../../runtime/kernel/cib/version.ts";
import { grantEdits } from "../../../runtime/model/acl/tag-role.ts";
import { configSection } from "../../../runtime/model/cib/sections.ts";
import { type MoveOptions, moveEdits } from "../../../runtime/model/edits/move.ts";
import { type Report, reportText } from "../../../runtime/model/records/resource-report.ts";
import { clusterStatus } from "../../../runtime/model/status.ts";
import { processContext } from "../../../runtime/pacemaker-tools/process-context.ts";
import { isMethod } from "../../../runtime/protocol/control/request-line.ts";
import { API } from "../../../runtime/protocol/control/schema.ts";
import type { ClusterEvent } from "../../../runtime/services/messages.ts";
import { FakeNode, systole } from "../cli/fake-node.ts";
import { cibForAnn, role, sampleCib } from "../model/acl/sample.ts";
import { BUNDLE, GUEST, member, R1, remote, remoteCib, resource } from "../model/status/remote-cibs.ts";

function identity(name: string, actsAs?: string): Identity {
  return { caller: { role: "change", uid: name === "root" ? 0 : 54_001, user: `${name}@n1` }, groupIds: [], actsAs };
}

/** Grants ann the role of the tag "shop", which lets her operate the tagged resources. */
function withTag(cib: Element): Element {
  const grant = grantEdits(cib, "ann", "shop");
  const edited = applyEdits(cib, "edits" in grant ? grant.edits : assert.fail(grant.refused));
  return edited.ok ? edited.cib : assert.fail(edited.reason);
}

/** A handler that rejects with the code "ran", which shows that the gate has let the call through. */
const RUNS: Call = () => Promise.reject({ code: "ran" });

test("acting as another user never widens access", async () => {
  const gate = new AclGate({ cib: cibForAnn('write xpath="/cib"') });
  const outcome = (who: Identity) => gate.call(who, "backup", {}, RUNS).catch(({ code }) => code);
  assert.equal(gate.appliesTo(identity("root")), false);

  const allowed = [identity("ann"), identity("root", "ann"), identity("systole-web", "ann")];
  const denied = [identity("eve", "ann"), identity("eve", "root"), identity("root", "eve"), identity("systole-web")];
  for (const who of allowed) assert.equal(await outcome(who), "ran", JSON.stringify(who));
  for (const who of denied) assert.equal(await outcome(who), "not-allowed", JSON.stringify(who));
});

test("a request that is about no resource needs write access to everything", async () => {
  const gate = new AclGate({ cib: withTag(cibForAnn('read xpath="/cib"', 'write xpath="//resources"')) });
  for (const method of Object.keys(API).filter(isMethod)) {
    if (
      method === "subscribe" ||
      method === "look-only" ||
      method === "act-as" ||
      API[method].access.role === "readOnly"
    )
      continue;
    if (["cib-change", "request", "agent-request", "resource-output"].includes(method)) continue;
    await assert.rejects(gate.call(identity("ann"), method, {}, RUNS), { code: "not-allowed" }, method);
  }
});

test("the metrics need a role once ACLs are enforced", async () => {
  assert.equal(await allowsMetrics(sampleCib()), false);
  assert.equal(await allowsMetrics(parseXml("<cib><configuration/></cib>")), true);
});

const AGENT = 'class="ocf" provider="systole" type="pair"';

function nodeState(id: number, operation: string, score: string): string {
  const history = `<lrm_rsc_op id="db_last_0" operation="${operation}" interval="0" call-id="4" rc-code="0" op-status="0" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" transition-key="3:1:0:x"/>`;
  return `<node_state id="${id}" uname="n${id}" in_ccm="true" crmd="online" join="member" expected="member">
<transient_attributes id="${id}"><instance_attributes id="s${id}"><nvpair id="s${id}-m" name="master-db" value="${score}"/></instance_attributes></transient_attributes>
<lrm id="${id}"><lrm_resources><lrm_resource id="db" ${AGENT}>${history}</lrm_resource></lrm_resources></lrm></node_state>`;
}

/**
 * Moves the resource `tagged` as ann, who may operate only that. The primary of `db` is on n1, and follows `address`.
 * `score` is the promotion score of n2. By default, the agent of `db` vetoes everything.
 */
async function moveAsAnn(
  t: TestContext,
  tagged: string,
  score: string,
  options: MoveOptions,
  askAgent?: FakeNode["askAgent"],
) {
  const node = await FakeNode.start();
  t.after(() => node.stop());
  node.cib = withTag(
    parseXml(`<cib validate-with="pacemaker-3.9" admin_epoch="0" epoch="7" num_updates="3" have-quorum="1" dc-uuid="1"><configuration>
<crm_config><cluster_property_set id="o"><nvpair id="a" name="enable-acl" value="true"/><nvpair id="f" name="stonith-enabled" value="false"/></cluster_property_set></crm_config>
<nodes><node id="1" uname="n1"/><node id="2" uname="n2"/></nodes>
<resources><clone id="dbs"><meta_attributes id="m"><nvpair id="p" name="promotable" value="true"/></meta_attributes><primitive id="db" ${AGENT}/></clone>
<primitive id="address" class="ocf" provider="systole" type="dummy"/></resources>
<constraints><rsc_location id="home" rsc="address" node="n1" score="500"/><rsc_colocation id="c" rsc="dbs" rsc-role="Promoted" with-rsc="address" score="INFINITY"/></constraints>
<tags><tag id="shop"><obj_ref id="${tagged}"/></tag></tags></configuration>
<status>${nodeState(1, "promote", "100")}${nodeState(2, "start", score)}</status></cib>`),
  );
  node.described = node.described
    .slice(0, 1)
    .map((one) => ({ ...one, name: "pair", reference: "ocf:systole:pair", verbs: ["veto"] }));
  node.askAgent = askAgent ?? (() => ({ outcome: "refused", code: "agent-refused", reason: "it lags" }));

  const configuration = { version: versionOf(node.cib), element: childNamed(node.cib, "configuration") ?? node.cib };
  const handlers: ApiHandlers = { ...node.handlers(), "cib-query": () => configuration };
  const [who, move] = [identity("ann"), moveEdits(node.cib, tagged, options)];
  const change = { id: "1", who: "ann", why: "test", edits: "edits" in move ? move.edits : assert.fail(move.refused) };
  return await new AclGate(node).call(who, "cib-change", { change }, (method, params) =>
    handlers[method](params, who.caller),
  );
}

test("the node asks for the vetoes that a user with a partial view cannot foresee", async (t) => {
  assert.equal((await moveAsAnn(t, "address", "10", { to: "n1" })).outcome, "done");
  await assert.rejects(moveAsAnn(t, "address", "10", { to: "n2" }), {
    code: "not-allowed",
    message: /^(?!.*(db|lags))/,
  });
  // The constraint would start the switchover later.
  const postponed = moveAsAnn(t, "dbs", "-INFINITY", { to: "n2", promoted: true });
  await assert.rejects(postponed, { code: "not-allowed", message: /it lags/ });
});

test("a veto that throws refuses the change", async (t) => {
  await assert.rejects(
    moveAsAnn(t, "address", "10", { to: "n2" }, () => assert.fail("planted")),
    /planted/,
  );
});

/** The options for a second socket of this node. */
function serverOptions({ socket, events }: FakeNode) {
  const hello = { version: "0", cluster: "shop", node: "n1", pid: 1, startedEpochMs: 0 };
  return { path: `${socket}.acls`, hello, events, onError: () => {} };
}

/** A session of ann, whose requests pass the gate. */
async function sessionOfAnn(t: TestContext, cib: Element): Promise<{ node: FakeNode; session: Session }> {
  const node = await FakeNode.start();
  t.after(() => node.stop());
  node.cib = cib;

  const handlers: ApiHandlers = {
    ...node.handlers(),
    "cib-query": ({ section }) => ({
      version: versionOf(node.cib),
      element: childNamed(node.cib, section ?? "") ?? node.cib,
    }),
  };
  const options = serverOptions(node);
  const redactEvent = async (event: ClusterEvent) => ({ ...event, text: event.text.replace("kiwi", "******") });
  const server = await openApiServer({ ...options, handlers, acls: new AclGate(node), redactEvent });
  t.after(() => server.close());

  const connection = await connectApi(options.path);
  t.after(() => connection.close());
  await connection.call("act-as", { user: "ann" });
  return { node, session: createSession(connection, "ann") };
}

test("a user with a partial view can repeat a change, and nothing is written", async (t) => {
  const { node, session } = await sessionOfAnn(t, withTag(sampleCib()));
  await stopResources(session, "site").apply();
  assert.equal((await stopResources(session, "site").apply()).changed, false);
  assert.equal(node.requests.length, 1);
});

test("a deletion that would be refused stops nothing, and its preview says so", async (t) => {
  const writer = ['read xpath="/cib"', 'write xpath="//resources|//constraints|//tags"'];
  const cases = [
    withTag(sampleCib()),
    cibForAnn(...writer, 'deny reference="ip"'),
    cibForAnn(...writer, 'deny reference="site-n1"'),
    cibForAnn('read xpath="/cib"', 'write xpath="//meta_attributes"'),
  ];
  for (const cib of cases) {
    const { node, session } = await sessionOfAnn(t, cib);
    const deletion = await deleteResources(session, "site");
    assert.match((await deletion.preview()).warnings.join(), /would be refused/);
    await assert.rejects(deletion.apply({ timeoutMs: 1_000 }), {
      code: "not-allowed",
      message: /^Nothing was changed/,
    });
    assert.equal(node.cib, cib);
  }

  const { session } = await sessionOfAnn(t, cibForAnn(...writer, 'deny reference="mail"'));
  assert.doesNotMatch((await (await deleteResources(session, "site")).preview()).warnings.join(), /refused/);
});

/** Runs command lines against a socket that takes every caller for ann. */
async function commandsOfAnn(t: TestContext, cib: Element) {
  const { node, session } = await sessionOfAnn(t, cib);
  const handlers: ApiHandlers = { ...node.handlers(), "acl-check": (params) => session.call("acl-check", params) };
  const path = `${node.socket}.ann`;
  const server = await openApiServer({ ...serverOptions(node), path, handlers });
  t.after(() => server.close());

  const stdin = formatXml(cib).replace('id="site-n1"', 'id="site-home"');
  return (line: string) => systole([...line.split(" "), "--socket", path], { stdin });
}

for (const line of ["resource stop site --plan", "cib apply - --plan"]) {
  test(`"${line}" shows the plan, and whether ACLs would refuse the change`, async (t) => {
    const asReader = await commandsOfAnn(t, cibForAnn('read xpath="/cib"'));
    const { refusal, changes, changed } = JSON.parse((await asReader(`${line} --json`)).out);
    assert.deepEqual([refusal?.code, changes.length > 0, changed], ["not-allowed", true, false]);

    const { code, out } = await asReader(line);
    assert.deepEqual([code, out.split(refusal.message).length - 1], [0, 1]);

    const asWriter = await commandsOfAnn(t, cibForAnn('write xpath="/cib"'));
    const allowed = JSON.parse((await asWriter(`${line} --json`)).out);
    assert.deepEqual([allowed.ok, allowed.refusal], [true, undefined]);
  });
}

test("the plan of a rolling restart says that ACLs would refuse it", async (t) => {
  const clone = `<resources><clone id="dbs"><primitive id="db" ${AGENT}/></clone></resources>`;
  const acls = formatXml(configSection(cibForAnn('read xpath="/cib"'), "acls") ?? assert.fail());
  const cib =
    parseXml(`<cib validate-with="pacemaker-3.9" admin_epoch="0" epoch="7" num_updates="3" have-quorum="1"><configuration>
    <crm_config><cluster_property_set id="options"><nvpair id="acl" name="enable-acl" value="true"/>
      <nvpair id="fencing" name="stonith-enabled" value="false"/></cluster_property_set></crm_config>
    <nodes><node id="1" uname="n1"/><node id="2" uname="n2"/></nodes>${clone}<constraints/>${acls}</configuration>
    <status>${nodeState(1, "start", "1")}${nodeState(2, "start", "1")}</status></cib>`);
  const asReader = await commandsOfAnn(t, cib);

  const { out } = await asReader("resource restart dbs --rolling --plan --json");
  const { refusal, steps } = JSON.parse(out);
  assert.deepEqual([refusal?.code, steps?.length], ["not-allowed", 2], out);
  assert.ok((await asReader("resource restart dbs --rolling --plan")).out.includes(refusal.message));
});

test("the status is refused if it would show a resource without its history", async (t) => {
  const { node, session } = await sessionOfAnn(t, sampleCib());
  const statusWith = async (denied: string) => {
    node.cib = cibForAnn('read xpath="/cib"', `deny ${denied}`);
    return clusterStatus((await session.call("status", {})).cib);
  };
  for (const denied of ['xpath="//lrm"', `xpath="//lrm_resource[@id='db']"`, 'reference="db_last_0"'])
    await assert.rejects(statusWith(denied), { code: "not-allowed", message: /history of db/ });
  assert.equal((await statusWith('reference="db"')).resources.length, 2);
});

test("the role of a tag sees the true state of bundles, and of services on remote and guest nodes", async (t) => {
  const whole = remoteCib({
    properties: { "enable-acl": "true" },
    resources: [R1, GUEST, BUNDLE, ...["web", "till", "mail"].map((id) => resource(id))],
    states: [
      member(1, ["r1", "vm", "g1", "mail"]),
      member(2, ["box-ip-192.0.2.20", "box-podman-0", "box-0"]),
      remote("r1", ["web"]),
      remote("g1", ["till"]),
      remote("box-0", ["inner"]),
    ],
  });
  const tagged = ["box", "web", "till"];
  const tags = `<tags><tag id="shop">${tagged.map((id) => `<obj_ref id="${id}"/>`).join("")}</tag></tags>`;
  const cib = withTag(parseXml(formatXml(whole).replace("</configuration>", `${tags}</configuration>`)));
  const summary = (from: Element, ids: readonly string[]) => {
    const { nodes, resources } = clusterStatus(from);
    return [nodes.map(({ name, state }) => `${name} ${state}`).sort(), resources.filter(({ id }) => ids.includes(id))];
  };

  const { node, session } = await sessionOfAnn(t, cib);
  const { cib: view } = await session.call("status", {});
  assert.deepEqual(summary(view, [...tagged, "r1", "vm", "g1", "mail"]), summary(cib, [...tagged, "r1"]));

  // The history of a resource whose definition alone is hidden.
  node.cib = parseXml(
    formatXml(cib).replace(
      "</acls>",
      `${role("r", ['read xpath="//status"'])}<acl_target id="ann"><role id="r"/></acl_target></acls>`,
    ),
  );
  assert.ok(!clusterStatus((await session.call("status", {})).cib).resources.some(({ orphan }) => orphan));
});

/** A CIB in which the agent of `web` has made this report, and ann has the role of the tag. */
function reporting(report: Report): Element {
  const pair = `<nvpair id="report" name="systole-report-web" value='${reportText(report)}'/>`;
  const xml = formatXml(sampleCib())
    .replace('<nvpair id="s1"', `${pair}$&`)
    .replaceAll('rc-code="0"', '$& op-status="0" call-id="1" transition-key="1:1:0:x"')
    .replace('in_ccm="true"', '$& crmd="online" join="member"');
  return withTag(parseXml(xml));
}

test("the check and a wait of a limited user see that her service does not serve", async (t) => {
  const { session } = await sessionOfAnn(t, reporting({ degraded: "it is full", unavailable: "it is full" }));

  const { status, findings } = await checkStatus(session);
  assert.equal(findings.find(({ text }) => text.includes("it is full"))?.level, 2);
  assert.deepEqual(statusOfReport(await session.call("status", {})), status);
});

test("a limited user cannot restart a service that could not start again", async (t) => {
  const { node, session } = await sessionOfAnn(
    t,
    reporting({ degraded: "a file is missing", degradedBy: ["unstartable"] }),
  );
  const restart = async () => await (await restartResources(session, "web")).apply();
  await assert.rejects(restart(), { code: "not-allowed" });

  node.cib = reporting({ degraded: "it is slow" });
  assert.equal((await restart()).changed, true);
});

test("a user who cannot read the roles is not told that there are none", async (t) => {
  const { session } = await sessionOfAnn(t, withTag(sampleCib()));
  await assert.rejects(listAcls(session), { code: "not-allowed" });
  await assert.rejects(revokeRoles(session, "ann").draft(), { message: /may hide/ });
});

test("a tool learns the members as a user without a role, and nothing else", async (t) => {
  const node = await FakeNode.start();
  t.after(() => node.stop());
  const [who, gate] = [identity("eve"), new AclGate({ cib: sampleCib() })];
  const own: ApiHandlers = node.handlers();
  const call: Call = (method, params) => own[method](params, who.caller);
  const handlers: ApiHandlers = {
    ...own,
    status: (params) => gate.call(who, "status", params, call),
    membership: (params) => gate.call(who, "membership", params, call),
  };
  const server = await openApiServer({ ...serverOptions(node), handlers });
  t.after(() => server.close());

  const env = { SYSTOLE_SOCKET: serverOptions(node).path };
  const context = processContext("crm_node", { env, stdin: Readable.from([]), print: () => {}, printError: () => {} });
  t.after(() => context.close());
  const local = await context.localNode();
  assert.deepEqual([local.name, local.quorate, local.nodes[0]], ["n1", true, { id: 1, name: "n1", member: true }]);
  await assert.rejects(local.report(), { code: "not-allowed" });
});

test("enabling ACLs and granting a role say what else is needed", async (t) => {
  const { node, session } = await sessionOfAnn(t, cibForAnn('write xpath="/cib"'));
  assert.match((await grantTag(session, "bob", "shop").draft()).notes.join(), /systole-admin/);
  assert.deepEqual((await setProperty(session, "batch-limit", "4").draft()).warnings, []);

  node.cib = (await setProperty(session, "enable-acl", "false").draft()).after;
  assert.match((await setProperty(session, "enable-acl", "true").draft()).warnings.join(), /An agent/);
});

test("a subscriber with the role of a tag gets events without secrets", async (t) => {
  const { node, session } = await sessionOfAnn(t, withTag(sampleCib()));
  node.events.add({ epochMs: 1, kind: "view", code: "view", text: "web: kiwi", severity: "info", resource: "web" });
  const { events } = await session.call("subscribe", { recent: 10 });
  assert.deepEqual(
    events.map(({ text }) => text),
    ["web: ******"],
  );
});

test("an access check that throws refuses the request", async (t) => {
  const { node, session } = await sessionOfAnn(t, cibForAnn('write xpath="/cib"'));
  const before = node.cib;
  t.mock.method(AclGate.prototype, "appliesTo", () => assert.fail("planted"));

  const change = { id: "c1", edits: [], who: "ann", why: "test" };
  await assert.rejects(session.call("cib-change", { change }), { code: "internal-error" });
  assert.equal(node.cib, before);
});
