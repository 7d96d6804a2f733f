// Tests which changes the unfenced mode admits, and what is said about two nodes with and without it.

import assert from "node:assert/strict";
import { test } from "node:test";
import { clusterRemarks } from "../../../runtime/advice/checks/cluster.ts";
import { parseXml } from "../../../runtime/formats/xml.ts";
import { applyEdits } from "../../../runtime/kernel/cib/edits.ts";
import type { Element } from "../../../runtime/kernel/cib/element.ts";
import { initialQuorumState } from "../../../runtime/kernel/cib/formation.ts";
import type { QuorumState } from "../../../runtime/kernel/messages.ts";
import { evaluateView } from "../../../runtime/kernel/quorum/unfenced.ts";
import { lastWritten } from "../../../runtime/model/cib/moment.ts";
import { propertiesOf } from "../../../runtime/model/cib/properties.ts";
import { keepSafetyState } from "../../../runtime/model/records/safety-state.ts";
import { twoNodesProblems, UNFENCED_COMMAND } from "../../../runtime/model/two-nodes.ts";
import { statefulResources, unfencedEdits, unfencedMode } from "../../../runtime/model/unfenced.ts";
import { admitUnfenced } from "../../../runtime/services/unfenced.ts";
import { createValidator, quorumUnder } from "../../../runtime/services/validation.ts";
import { statusWithProblems } from "../advice/examined.ts";
import { Running } from "../options/running.ts";

const NODES = [1, 2].map((id) => ({ id, name: `n${id}`, votes: 1 }));
const TWO_NODE = { nodes: NODES, mode: "fence" as const, acceptLoss: false };
const ON = { "systole-unfenced": "true" };

function set(kind: string, id: string, values: Readonly<Record<string, string>>): string {
  const pairs = Object.entries(values).map(
    ([name, value]) => `<nvpair id="${id}-${name}" name="${name}" value="${value}"/>`,
  );
  return `<${kind} id="${id}">${pairs.join("")}</${kind}>`;
}

const stateless = (id: string, value = "true") => set("meta_attributes", `${id}-meta`, { stateless: value });
const primitive = (id: string, type: string, inner = "") =>
  `<primitive id="${id}" class="ocf" provider="systole" type="${type}">${inner}</primitive>`;
const DATABASE = primitive("db", "postgresql");
const DEVICE = '<primitive id="plug" class="stonith" type="systole:shelly"/>';

function cibOf(properties: Readonly<Record<string, string>>, resources = "", rest = "<constraints/>"): Element {
  const options = set("cluster_property_set", "o", { "systole-voters": "1:1 2:1", ...properties });
  const nodes = NODES.map(({ id, name }) => `<node id="${id}" uname="${name}"/>`).join("");
  return parseXml(
    `<cib validate-with="pacemaker-3.9"><configuration><crm_config>${options}</crm_config><nodes>${nodes}</nodes><resources>${resources}</resources>${rest}</configuration><status/></cib>`,
  );
}

/** The quorum state of a view of the nodes 1 and up, which have these feature levels. */
function standingOf(...levels: readonly number[]): QuorumState {
  const members = levels.map((featureLevel, at) => ({
    id: at + 1,
    incarnation: 1,
    featureLevel,
    primaryNumber: 0,
    seniority: 0,
  }));
  return initialQuorumState({ id: { number: 1, proposer: 1 }, members, departures: [] }, 1);
}

/** The code with which the change from `previous` to `next` is refused, if it is. */
function refusal(previous: Element, next: Element, standing = standingOf(6, 6)): string | undefined {
  const admitted = admitUnfenced({ previous, next }, standing, (cib) => quorumUnder(cib, TWO_NODE));
  return "code" in admitted ? admitted.code : undefined;
}

/** The CIB after the unfenced mode is switched on or off. */
function switched(cib: Element, wanted: boolean, force = false): Element {
  const planned = unfencedEdits(cib, wanted, { force });
  const edited = "edits" in planned ? applyEdits(cib, planned.edits) : undefined;
  return edited?.ok === true ? edited.cib : assert.fail("refused");
}

test("a resource is stateless by its agent, or by a meta attribute that it has or inherits", () => {
  const resources = [
    DEVICE,
    DATABASE,
    primitive("vip", "ip-address"),
    primitive("cache", "nginx", stateless("cache", "false")),
    `<group id="g">${stateless("g")}${primitive("app", "process")}</group>`,
  ];
  assert.deepEqual(statefulResources(cibOf({}, resources.join(""))), ["db", "cache"]);
  assert.deepEqual(statefulResources(cibOf({}, DATABASE, `<rsc_defaults>${stateless("all")}</rsc_defaults>`)), []);
});

test("only a forced mode takes other resources, at the switch and later", () => {
  const fenced = cibOf({}, DATABASE);
  assert.equal(refusal(fenced, switched(fenced, true)), "unfenced-mode");
  assert.equal(refusal(fenced, switched(fenced, true, true)), undefined);
  assert.equal(refusal(switched(fenced, true, true), switched(fenced, true)), "unfenced-mode");
  assert.equal(refusal(cibOf(ON), cibOf(ON, DATABASE)), "unfenced-mode");
  assert.equal(refusal(cibOf(ON), cibOf(ON, primitive("vip", "ip-address"))), undefined);
  assert.equal(statusWithProblems(switched(fenced, true, true)).problems.length, 1);
});

test("the mode refuses tickets and enabled fencing, also when forced", () => {
  const forced = { "systole-unfenced": "force" };
  const ticket = '<constraints><rsc_ticket id="t" rsc="db" ticket="site"/></constraints>';
  assert.equal(refusal(cibOf(forced, DATABASE), cibOf(forced, DATABASE, ticket)), "unfenced-mode");
  assert.equal(refusal(cibOf(forced), cibOf({ ...forced, "stonith-enabled": "true" })), "unfenced-mode");
});

test("the mode refuses remote and guest nodes, at the switch and later, also when forced", () => {
  const remote = '<primitive id="r1" class="ocf" provider="pacemaker" type="remote"/>';
  const guest = primitive("vm", "dummy", set("meta_attributes", "m", { "remote-node": "g1" }));
  const forced = { "systole-unfenced": "force" };
  for (const resource of [remote, guest]) {
    assert.equal(refusal(cibOf(forced), cibOf(forced, resource)), "unfenced-mode");
    assert.equal(refusal(cibOf({}, resource), cibOf(forced, resource)), "unfenced-mode");
  }
});

test("it ends only with all nodes", () => {
  assert.equal(refusal(cibOf(ON), cibOf({}, DEVICE), standingOf(6)), "unfenced-mode");
  assert.equal(refusal(cibOf(ON), cibOf({}, DEVICE)), undefined);
});

test("it applies to two nodes of which one has lost its store", () => {
  const verdict = (cib: Element) => {
    const { view } = standingOf(6, 7);
    const config = quorumUnder(cib, { ...TWO_NODE, mode: "majority" as const });
    const states = [1, 2].map((id) => ({
      id,
      incarnation: 1,
      promisedPrimary: 0,
      promisedMembers: [],
      intact: id === 1,
      fenced: [],
    }));
    return evaluateView(config, view, states);
  };
  assert.equal(verdict(cibOf(ON)).unfenced, true);
  assert.equal(verdict(cibOf({})).unfenced, undefined);
});

test("a two-node cluster can switch both ways, and gets fencing back if it has a device", () => {
  for (const resources of ["", DEVICE]) {
    const on = switched(cibOf({}, resources), true);
    const off = switched(on, false);
    assert.deepEqual(createValidator(TWO_NODE)(on, cibOf({}, resources)), []);
    assert.deepEqual(createValidator(TWO_NODE)(off, on), []);
    assert.equal(propertiesOf(off, lastWritten(off)).fencingEnabled, resources === DEVICE);
  }
});

test("a whole configuration can set the mode, and does not end it by omission", () => {
  assert.equal(unfencedMode(keepSafetyState(cibOf({}), cibOf(ON)).cib), "on");
  assert.equal(unfencedMode(keepSafetyState(cibOf(ON), cibOf({})).cib), "on");
  assert.equal(unfencedMode(keepSafetyState(cibOf({ "systole-unfenced": "false" }), cibOf(ON)).cib), "off");
});

test("two nodes without fencing are told of the command, unless they are in the mode", () => {
  const namesCommand = (texts: readonly { text: string }[]) =>
    texts.some(({ text }) => text.includes(UNFENCED_COMMAND));
  assert.ok(namesCommand(clusterRemarks(statusWithProblems(cibOf({ "stonith-enabled": "false" })))));
  assert.ok(!namesCommand(clusterRemarks(statusWithProblems(cibOf(ON)))));

  for (const mode of ["fence", "majority"] as const) {
    const quorum = { ...TWO_NODE, mode };
    assert.ok(namesCommand(twoNodesProblems({ quorum, isFencingDisabled: true })));
    assert.deepEqual(twoNodesProblems({ quorum: { ...quorum, unfenced: true }, isFencingDisabled: true }), []);
  }
  assert.deepEqual(twoNodesProblems({ quorum: TWO_NODE }), []);
});

test("a lone node that learns of its replacement stops its services before it exits", () => {
  const properties = { "systole-unfenced": "force", "stonith-enabled": "false" };
  // n1 is lost, and n2 runs alone.
  const cluster = Running.settled({ properties }, 2).lose(1).pass(10_000);
  assert.deepEqual([cluster.node(2).machine.standing?.unfenced, [...cluster.node(2).services.keys()]], [true, ["web"]]);

  const nodes = NODES.map(({ id, name }) => ({ id, name, votes: 1, links: [`10.0.0.${id}:7405`] }));
  // n2 reads its files, and then gets the notice from n1 that it was removed. It exits with 78, the code for a
  // configuration error.
  cluster.input(2, {
    type: "roster",
    report: "files",
    files: { nodes, quorum: { mode: "majority", acceptLoss: false }, key: "000000000000" },
    takesPeers: true,
  });
  cluster.input(2, { type: "roster", report: "removed", by: 1, era: 0 });
  cluster.pass();
  assert.deepEqual([cluster.node(2).exit?.code, cluster.nodesOf("stop", "web").at(-1)], [78, "n2"]);
});
