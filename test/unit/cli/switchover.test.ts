// Before a command demotes or stops a primary, it asks the agent, which may veto. Tests which commands ask, about which
// target, and with which result. Also tests `resource action`.

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { parseXml } from "../../../runtime/formats/xml.ts";
import { SystoleError } from "../../../runtime/os/errors.ts";
import type { ApiParams, ApiResult } from "../../../runtime/protocol/control/schema.ts";
import { CIB_TEXT, FakeNode } from "./fake-node.ts";

const AGENT = 'class="ocf" provider="systole" type="pair"';
const ONLINE = 'in_ccm="true" crmd="online" join="member" expected="member"';
const RESOURCES = `<clone id="dbs"><meta_attributes id="m"><nvpair id="p" name="promotable" value="true"/></meta_attributes><primitive id="db" ${AGENT}/></clone>
<primitive id="address" class="ocf" provider="systole" type="dummy"/>`;
const WITH_PRIMARY = `<constraints><rsc_colocation id="c" rsc="address" with-rsc="dbs" with-rsc-role="Promoted" score="INFINITY"/></constraints>`;
/** Without this digest in their history, the instances would be restarted anyway. */
const NO_PARAMETERS = "f2317cad3d54cec5d7d7aa7d0bf35cf8";
const VETO = { outcome: "refused", code: "agent-refused", reason: "it lags" } as const;

interface Setup {
  /** Promotion scores of n1, which is promoted, n2 and n3. A node without a score is down. */
  readonly scores?: readonly (string | undefined)[];
  readonly verbs?: readonly string[];
  readonly hasFailed?: true;
  readonly hasQuorum?: false;
  /** no-quorum-policy */
  readonly policy?: string;
  readonly answer?: ApiResult<"agent-request">;
}

function nodeState(id: number, score: string | undefined, hasFailed: boolean): string {
  if (score === undefined)
    return `<node_state id="${id}" uname="n${id}" in_ccm="false" crmd="offline" join="down" expected="down"/>`;
  const operation = (name: string, rc = 0) =>
    `<lrm_rsc_op id="db_${name}" operation="${name}" interval="${rc === 0 ? 0 : 1000}" call-id="${4 + rc}" rc-code="${rc}" op-status="0" op-digest="${NO_PARAMETERS}" transition-key="3:1:${rc === 0 ? 0 : 8}:x"/>`;
  const history = id === 1 ? operation("promote") + (hasFailed ? operation("monitor", 9) : "") : operation("start");
  return `<node_state id="${id}" uname="n${id}" ${ONLINE}>
<transient_attributes id="${id}"><instance_attributes id="s${id}"><nvpair id="s${id}-m" name="master-db" value="${score}"/></instance_attributes></transient_attributes>
<lrm id="${id}"><lrm_resources><lrm_resource id="db" ${AGENT}>${history}</lrm_resource></lrm_resources></lrm></node_state>`;
}

/**
 * A promotable clone `dbs` with its primary on n1. By default, its agent vetoes. `asked` collects the agent's requests.
 */
async function cluster(t: TestContext, setup: Setup = {}) {
  const { scores = ["100", "10", "20"], verbs = ["veto"], answer = VETO } = setup;
  const node = await FakeNode.start();
  t.after(() => node.stop());
  const status = scores.map((score, at) => nodeState(at + 1, score, setup.hasFailed === true)).join("");
  const text = CIB_TEXT.replace(/<primitive id="web".*(?=<\/resources>)/s, RESOURCES)
    .replace('have-quorum="1"', `have-quorum="${setup.hasQuorum === false ? 0 : 1}"`)
    .replace("<constraints/>", WITH_PRIMARY)
    .replace(/<status>.*<\/status>/s, `<status>${status}</status>`);
  node.cib = parseXml(text);
  if (setup.policy !== undefined) node.setProperty("no-quorum-policy", setup.policy);
  const [other] = node.described;
  assert.ok(other);
  const actions = [
    { name: "reinit", summary: "Copies again", warning: "It takes long." },
    { name: "check", summary: "Checks" },
  ];
  node.described = [{ ...other, name: "pair", reference: "ocf:systole:pair", verbs, actions }];
  const agentRequests: ApiParams<"agent-request">[] = [];
  node.askAgent = (request) => {
    if (request.call.verb === "monitor")
      return { outcome: "done", text: request.node === "n1" ? "promoted" : "running" };
    agentRequests.push(request);
    return answer;
  };
  return { node, asked: agentRequests };
}

/** No replica can be promoted. */
const STALE = { scores: ["100", "-INFINITY", "-INFINITY"] };
const CONSULTED: readonly (readonly [command: string, setup: Setup, target: string | undefined])[] = [
  ["standby n1", {}, "n3"],
  ["stop", {}, "n3"],
  ["resource move dbs n2 --promoted", {}, "n2"],
  ["resource move db n2 --promoted", STALE, "n2"],
  ["resource move dbs n2 --promoted", STALE, "n2"],
  ["resource move dbs --promoted", {}, "n3"],
  ["resource move dbs --from n1", {}, "n3"],
  ["resource move address n2", {}, "n2"],
  ["standby n1", STALE, undefined],
  ["stop", STALE, undefined],
  ["constraint add dbs avoids n1", {}, "n3"],
  ["attribute set n1 standby on", {}, "n3"],
  ["resource update dbs --meta target-role=Unpromoted", {}, undefined],
  ["resource restart dbs", {}, "n1"],
];

for (const [command, setup, target] of CONSULTED) {
  test(`"${command}" with ${JSON.stringify(setup)} asks for the target ${target}, and a veto changes nothing`, async (t) => {
    const { node, asked: agentRequests } = await cluster(t, setup);
    const { code, out } = await node.run(`${command} --json`);
    assert.deepEqual([code, JSON.parse(out).error.code], [1, "vetoed"]);
    assert.match(out, /it lags.*--force/);
    const call = target === undefined ? { verb: "veto" } : { verb: "veto", target };
    assert.deepEqual(
      agentRequests.map((one) => [one.resource, one.node, one.call]),
      [["db", "n1", call]],
    );
    assert.deepEqual(node.requests, []);
    assert.equal((await node.run("resource list")).code, 0);
  });
}

const NOT_CONSULTED: readonly (readonly [command: string, setup: Setup])[] = [
  ["standby n1 --force", {}],
  ["stop --force", {}],
  ["stop", { hasQuorum: false }],
  ["stop --keep-services", { policy: "freeze" }],
  ["resource move dbs n2 --promoted --force --no-wait", {}],
  ["standby n2", {}],
  ["resource move dbs n1 --promoted --no-wait", {}],
  ["resource stop dbs", {}],
  ["resource restart dbs --no-wait --force", {}],
  ["resource update dbs --meta target-role=Unpromoted --force-switchover", {}],
  ["constraint add dbs avoids n1 --force", {}],
  ["constraint add dbs avoids n1 --force-switchover", {}],
  ["constraint add dbs avoids n2", {}],
  ["maintenance on", {}],
  ["cluster stop --plan", {}],
  ["standby n1", { verbs: ["promote"] }],
  ["standby n1", { hasFailed: true }],
  ["stop", { scores: ["100", undefined, undefined] }],
];

for (const [command, setup] of NOT_CONSULTED) {
  test(`"${command}" with ${JSON.stringify(setup)} does not ask`, async (t) => {
    const { node, asked: agentRequests } = await cluster(t, setup);
    const { code, err } = await node.run(command);
    assert.deepEqual([code, agentRequests], [0, []], err);
  });
}

/** Each command, with the nodes whose stop the agent is asked about. */
const STOPS: readonly (readonly [command: string, nodes: readonly string[] | undefined])[] = [
  ["standby n2", ["n2"]],
  ["resource ban dbs n3 --no-wait", ["n3"]],
  ["resource restart db --node n2 --no-wait", ["n2"]],
  ["stop", ["n1"]],
  ["standby n2 --force", undefined],
  ["resource stop dbs", undefined],
  ["resource restart dbs --no-wait", undefined],
  ["resource restart db --node n1 --no-wait", undefined],
  ["resource move dbs n2 --promoted --no-wait", undefined],
];

for (const [command, nodes] of STOPS) {
  test(`"${command}" asks an agent with vetoStop about ${nodes ?? "nothing"}`, async (t) => {
    const { node, asked } = await cluster(t, { verbs: ["vetoStop"] });
    const { code, out } = await node.run(`${command} --json`);
    assert.deepEqual(
      [code, JSON.parse(out).error?.code, asked.map((one) => [one.node, one.call])],
      nodes === undefined ? [0, undefined, []] : [1, "vetoed", [["n1", { verb: "veto-stop", nodes }]]],
    );
  });
}

/**
 * `before` keeps the primary on n1, and `command` then lets it move to n3. `flag` is the override that the refusal
 * names.
 */
const LATER: readonly (readonly [before: string, command: string, flag: string])[] = [
  ["resource move dbs n1 --promoted --no-wait", "resource clear dbs", "--force"],
  ["resource move dbs n1 --promoted --no-wait", "cib undo 1", "--force"],
  ["constraint add dbs avoids n3", "constraint remove dbs avoids n3", "--force"],
  ["standby n3", "online n3", "--force"],
  ["maintenance on", "maintenance off", "--force"],
  ["standby n3", "cib apply - --force", "--force-switchover"],
];

for (const [before, command, flag] of LATER) {
  test(`"${command}" is vetoed, also in its --plan, unless ${flag} is added`, async (t) => {
    const { node, asked: agentRequests } = await cluster(t, { scores: ["100", "10", "200"] });
    const stdin = (await node.run("cib query")).out;
    assert.equal((await node.run(before)).code, 0);
    const planned = await node.run(`${command} --plan`, { stdin });
    assert.deepEqual([planned.code, planned.err.includes("it lags")], [0, true]);
    const { code, err } = await node.run(command, { stdin });
    assert.deepEqual([code, node.history.length, err.endsWith(` ${flag}.\n`)], [1, 1, true], err);
    assert.equal((await node.run(`${command} ${flag}`, { stdin })).code, 0);
    const veto = { verb: "veto", target: "n3" };
    assert.deepEqual(
      agentRequests.map(({ call }) => call),
      [{ ...veto, isPreview: true }, veto],
    );
  });
}

test("the agent is consulted after the prompt, about the confirmed restart", async (t) => {
  const { node, asked: agentRequests } = await cluster(t);
  assert.equal((await node.run("resource restart dbs", { terminal: true, answer: "no" })).code, 1);
  assert.equal(agentRequests.length, 0);
  assert.match((await node.run("resource restart dbs", { terminal: true, answer: "yes" })).err, /it lags/);
});

/** The code with which the request to the agent fails, the command's exit code, and the number of changes sent. */
const ANSWERS = [
  ["timeout", 69, 0],
  ["agent-unknown", 69, 0],
  ["not-member", 69, 0],
] as const;

for (const [code, exitCode, changes] of ANSWERS) {
  test(`a veto that ends with ${code} leads to exit code ${exitCode}`, async (t) => {
    const { node } = await cluster(t, { answer: { ...VETO, code } });
    assert.deepEqual([(await node.run("standby n1")).code, node.requests.length], [exitCode, changes]);
  });
}

test("--plan shows the veto and the plan", async (t) => {
  const { node } = await cluster(t);
  const { code, out, err } = await node.run("standby n1 --plan");
  assert.deepEqual([code, node.requests], [0, []]);
  assert.match(err, /it lags/);
  assert.match(out, /Promote/);
});

test("--plan works for a read-only user, who may not call the agent", async (t) => {
  const { node } = await cluster(t);
  node.askAgent = () => {
    throw new SystoleError("not-allowed", "ann may only look.");
  };
  assert.equal((await node.run("standby n1 --plan")).code, 0);
  assert.deepEqual([(await node.run("standby n1")).code, node.requests], [77, []]);
});

test("an action with a warning runs only after confirmation", async (t) => {
  const { node, asked: agentRequests } = await cluster(t, { answer: { outcome: "done", text: "Copying." } });
  assert.equal((await node.run("resource reinit dbs --node n2")).code, 64);
  assert.equal((await node.run("resource reinit dbs --node n2", { answer: "n3" })).code, 1);
  assert.equal(agentRequests.length, 0);
  const confirmed = await node.run("resource reinit dbs --node n2", { answer: "n2" });
  assert.deepEqual([confirmed.code, confirmed.out], [0, "Copying.\n"]);
  assert.match(confirmed.err, /It takes long/);
  assert.equal((await node.run("resource action db reinit --node n3 --yes")).code, 0);
  assert.equal((await node.run("resource action db check --node n1")).code, 0);
  assert.deepEqual(
    agentRequests.map(({ resource, node, call }) => [resource, node, call.verb === "action" && call.action]),
    [
      ["db", "n2", "reinit"],
      ["db", "n3", "reinit"],
      ["db", "n1", "check"],
    ],
  );
});

test("an action of a clone needs its node, and a destructive one is never suggested", async (t) => {
  const { node, asked: agentRequests } = await cluster(t);
  assert.equal((await node.run("resource action db check")).code, 64);
  assert.doesNotMatch((await node.run("resource action db reinfo --node n1")).err, /Did you mean/);
  assert.equal(agentRequests.length, 0);
});

test("actions are listed, and bad input reaches no agent", async (t) => {
  const { node, asked: agentRequests } = await cluster(t);
  const { actions } = JSON.parse((await node.run("resource action dbs --json")).out);
  assert.deepEqual(actions[1], { resource: "db", name: "check", summary: "Checks" });
  for (const [words, code] of [
    ["db check", "usage"],
    ["db chek --node n1", "not-found"],
    ["db check --node n9", "not-found"],
    ["none check --node n1", "not-found"],
    ["power check --node n1", "not-found"],
    ["db check --node n1 --timeout 2h", "invalid-duration"],
  ])
    assert.equal(JSON.parse((await node.run(`resource action ${words} --json`)).out).error.code, code, words);
  assert.deepEqual(agentRequests, []);
});
