// `stop --keep-services` with other nodes that stop at the same time, with two nodes, and as the last node.

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { editNodeState, withTransientAttribute } from "../../../runtime/formats/simulate/status-edit.ts";
import { parseXml } from "../../../runtime/formats/xml.ts";
import type { StatusReport } from "../../../runtime/protocol/control/schema.ts";
import { transientAttribute } from "../../../runtime/services/attributes/edits.ts";
import { CIB_TEXT, FakeNode } from "./fake-node.ts";

const AGENT = 'class="ocf" provider="systole" type="dummy"';
/** The digest of an empty set of parameters. Without it in their history, the services would be restarted. */
const NO_PARAMETERS = "f2317cad3d54cec5d7d7aa7d0bf35cf8";
const STOP = "stop --keep-services";

/**
 * The first `online` of `count` nodes are members, and each runs one service. The command runs on n1. `incarnation` is
 * that of the other members in the view; the CIB always has 1.
 */
async function cluster(t: TestContext, count: number, online = count, incarnation = 1): Promise<FakeNode> {
  const node = await FakeNode.start();
  t.after(() => node.stop());
  const ids = Array.from({ length: online }, (_, at) => at + 1);
  const resources = ids.map((id) => `<primitive id="s${id}" ${AGENT}/>`);
  const states = ids.map(
    (
      id,
    ) => `<node_state id="${id}" uname="n${id}" systole-incarnation="1" in_ccm="true" crmd="online" join="member" expected="member"><lrm id="${id}"><lrm_resources><lrm_resource id="s${id}" ${AGENT}>
<lrm_rsc_op id="s${id}_last_0" operation="start" interval="0" call-id="4" rc-code="0" op-status="0" op-digest="${NO_PARAMETERS}" transition-key="3:1:0:x"/></lrm_resource></lrm_resources></lrm></node_state>`,
  );
  const text = CIB_TEXT.replace(/<primitive id="web".*(?=<\/resources>)/s, resources.join(""));
  node.cib = parseXml(text.replace(/<status>.*<\/status>/s, `<status>${states.join("")}</status>`));
  node.editStatus = ({ standing, nodes, ...report }) => {
    const first = standing?.view.members[0];
    assert.ok(standing && first);
    const members = ids.map((id) => ({ ...first, id, incarnation: id === 1 ? 1 : incarnation }));
    const view = { ...standing.view, members };
    return {
      ...report,
      nodes: nodes.slice(0, count),
      standing: { ...standing, view, votes: online, expectedVotes: count },
    };
  };
  return node;
}

/** Adds the quorum rules to the node's status report. */
function withRules(
  node: FakeNode,
  rules: Omit<NonNullable<StatusReport["quorum"]>, "neededVotes">,
  expectedVotes = 2,
): FakeNode {
  const edit = node.editStatus;
  node.editStatus = (original) => {
    const { standing = assert.fail(), ...report } = edit(original);
    const neededVotes = rules.twoNode ? 1 : expectedVotes / 2 + 1;
    return { ...report, standing: { ...standing, expectedVotes }, quorum: { ...rules, neededVotes } };
  };
  return node;
}

for (const others of [["n2"], ["n2", "n3"]]) {
  test(`a stop is withdrawn if ${others.join(" and ")} announced theirs just before`, async (t) => {
    const node = await cluster(t, 3);
    node.beforeChange = () => {
      for (const other of others) node.setKeeping(other, "true");
    };
    const { out } = await node.run(`${STOP} --json`);
    assert.equal(JSON.parse(out).error?.code, "quorum-loss");
    assert.equal(transientAttribute(node.cib, "1", "maintenance"), undefined);
  });
}

test("a node that is shutting down counts as gone", async (t) => {
  const node = await cluster(t, 3);
  node.cib = editNodeState(node.cib, "n2", (state) => withTransientAttribute(state, "shutdown", "1700000000"));
  assert.equal(JSON.parse((await node.run(`${STOP} --json`)).out).error?.code, "quorum-loss");
});

test("the announcement of a node's previous incarnation does not count", async (t) => {
  const node = await cluster(t, 3, 3, 2);
  node.setKeeping("n2", "true");
  const { code, err } = await node.run(STOP);
  assert.equal(code, 0, err);
  assert.doesNotMatch(err, /quorum/);
});

for (const [command, isWarned] of [
  ["status", true],
  ["maintenance on", false],
  ["maintenance on --node n1", false],
  ["resource unmanage s1", false],
  ["property set no-quorum-policy freeze", false],
] as const) {
  test(`after ${command}, the last node ${isWarned ? "warns" : "does not warn"} about its return`, async (t) => {
    const node = await cluster(t, 2, 1);
    await node.run(command);
    const { code, err } = await node.run(STOP, { columns: 1000 });
    assert.equal(code, 0, err);
    assert.equal(err.includes("systole maintenance on"), isWarned, err);
  });
}

for (const [settings, rules, code] of [
  ["no settings", {}, "quorum-loss"],
  ["the tie breaker on this node", { autoTieBreaker: true }, "quorum-loss"],
  ["twoNode", { twoNode: true }, undefined],
] as const) {
  const quorum = { twoNode: false, waitForAll: false, autoTieBreaker: false, ...rules };
  const outcome = code === undefined ? "stops" : "is refused";

  test(`one of two nodes with ${settings} ${outcome}`, async (t) => {
    const node = withRules(await cluster(t, 2), quorum);
    assert.equal(JSON.parse((await node.run(`${STOP} --json`)).out).error?.code, code);
  });
}

test("a tie that no rule decides is refused", async (t) => {
  const node = withRules(await cluster(t, 3), { twoNode: false, waitForAll: false, autoTieBreaker: false }, 4);
  assert.equal(JSON.parse((await node.run(`${STOP} --json`)).out).error?.code, "quorum-loss");
});
