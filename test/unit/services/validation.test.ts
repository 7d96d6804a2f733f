// Tests the validation of changes: the vote count is part of the committed configuration, and changes that could lose
// acknowledged data are refused.

import assert from "node:assert/strict";
import { test } from "node:test";
import { parseXml } from "../../../runtime/formats/xml.ts";
import { parseConfig } from "../../../runtime/node/config/config.ts";
import { createValidator, quorumUnder } from "../../../runtime/services/validation.ts";

function config(quorum: object = {}) {
  const nodes = [1, 2, 3].map((id) => ({
    id,
    name: `n${id}`,
    links: [{ address: "127.0.0.1", port: 7000 + id }],
  }));
  const file = { cluster: "c", node: "n1", nodes, keyFile: "key", stateDirectory: "state", quorum };
  return parseConfig(JSON.stringify(file), "/x/node.json");
}

function cib(votes?: string) {
  const pair = votes === undefined ? "" : `<nvpair id="v" name="systole-expected-votes" value="${votes}"/>`;
  return parseXml(
    `<cib><configuration><crm_config><cluster_property_set id="o">${pair}</cluster_property_set></crm_config><nodes/><resources/><constraints/></configuration></cib>`,
  );
}

test("the committed expected votes count, the configured ones without them", () => {
  assert.equal(quorumUnder(cib("5"), config({ expectedVotes: 4 }).quorum).expectedVotes, 5);
  assert.equal(quorumUnder(cib(), config({ expectedVotes: 4 }).quorum).expectedVotes, 4);
  assert.equal(quorumUnder(cib(), config().quorum).expectedVotes, undefined);
});

test("too few or invalid expected votes are refused with a message", () => {
  const validate = createValidator(config().quorum);
  assert.deepEqual(validate(cib("5"), cib()), []);
  assert.deepEqual(validate(cib("3"), cib("5")), []);
  assert.match(validate(cib("2"), cib())[0]?.text ?? "", /fewer than the 3 votes.*acceptLoss/);
  assert.match(validate(cib("many"), cib())[0]?.text ?? "", /is "many"\. Use a whole number/);
  assert.match(validate(cib("0"), cib())[0]?.text ?? "", /expected_votes is 0/);
  assert.deepEqual(validate(cib("5"), cib()), []);
  assert.match(validate(cib("6"), cib())[0]?.text ?? "", /could not be reverted. Use at most 5/);
  const loose = createValidator(config({ acceptLoss: true }).quorum);
  assert.deepEqual(loose(cib("2"), cib()), []);
});

test("a node's configuration that expects too few is refused at the start", () => {
  assert.throws(() => config({ expectedVotes: 2 }), /config-lossy|fewer than the 3 votes/);
  assert.equal(config({ expectedVotes: 2, acceptLoss: true }).quorum.acceptLoss, true);
});

/** A CIB with this list of votes, such as "1:1 2:1": each node id with its number of votes. */
function withVoters(voters: string) {
  const pair = `<nvpair id="v" name="systole-voters" value="${voters}"/>`;
  return parseXml(
    `<cib><configuration><crm_config><cluster_property_set id="s">${pair}</cluster_property_set></crm_config><nodes/><resources/><constraints/></configuration></cib>`,
  );
}

test("the committed list of votes counts, whatever the node's file says", () => {
  const votes = (cibWith: ReturnType<typeof cib>) =>
    quorumUnder(cibWith, config().quorum).nodes.map((node) => [node.id, node.votes]);
  const own = [
    [1, 1],
    [2, 1],
    [3, 1],
  ];
  assert.deepEqual(votes(cib()), own);
  assert.deepEqual(votes(withVoters("1:1 2:1")), [
    [1, 1],
    [2, 1],
    [3, 0],
  ]);
  assert.deepEqual(votes(withVoters("1:1 2:1 3:1 4:1 5:2")).slice(3), [
    [4, 1],
    [5, 2],
  ]);
});

test("the list changes by one vote at a time, and cannot be removed while it differs from the file", () => {
  const validate = createValidator(config().quorum);
  const firstProblem = (next: string, previous: string) => validate(withVoters(next), withVoters(previous))[0];
  assert.equal(firstProblem("1:1 2:1 3:1 4:1", "1:1 2:1 3:1"), undefined);
  assert.equal(firstProblem("1:1 2:1", "1:1 2:1 3:1"), undefined);
  assert.equal(firstProblem("1:1 2:1 3:1 4:1 5:1", "1:1 2:1 3:1")?.code, "config-voters");
  assert.match(
    firstProblem("1:1", "1:1 2:1 3:1")?.text ?? "",
    /more than one vote at once.*one vote at a time: change these files/,
  );
  assert.match(firstProblem("all of us", "1:1 2:1 3:1")?.text ?? "", /should be ids with votes/);
  assert.deepEqual(validate(cib(), withVoters("1:1 2:1 3:1")), []);
  assert.equal(validate(cib(), withVoters("1:1 2:1"))[0]?.code, "config-voters");
  assert.deepEqual(validate(withVoters("1:1 2:1 3:1"), cib()), []);
  assert.deepEqual(
    createValidator(config({ acceptLoss: true }).quorum)(withVoters("1:1"), withVoters("1:1 2:1 3:1")),
    [],
  );
});

function withArbiter(voters: string, arbiter?: string) {
  const pairs = Object.entries({ "systole-voters": voters, "systole-arbiter": arbiter })
    .filter(([, value]) => value !== undefined)
    .map(([name, value]) => `<nvpair id="${name}" name="${name}" value="${value}"/>`);
  return parseXml(
    `<cib><configuration><crm_config><cluster_property_set id="s">${pairs.join("")}</cluster_property_set></crm_config><nodes/><resources/><constraints/></configuration></cib>`,
  );
}

test("the arbiter's vote is added and removed in a step of its own, and the other votes are frozen while it counts", () => {
  const validate = createValidator(config().quorum);
  const firstProblem = (next: ReturnType<typeof cib>, previous: ReturnType<typeof cib>) =>
    validate(next, previous)[0]?.text ?? "";
  const four = "1:1 2:1 3:1 4:1";
  assert.equal(quorumUnder(withArbiter(four, "r1"), config().quorum).arbiter, "r1");
  assert.equal(firstProblem(withArbiter(four, "r1"), withArbiter(four)), "");
  assert.equal(firstProblem(withArbiter(four), withArbiter(four, "r1")), "");
  assert.equal(firstProblem(withArbiter(four, "r1"), withArbiter(four, "r1")), "");
  const twice = /could give both sides of a partition a majority/;
  assert.match(
    firstProblem(withArbiter(four, "r2"), withArbiter(four, "r1")),
    /from "r1" to "r2", to another register at once/,
  );
  assert.match(firstProblem(withArbiter("1:1 2:1 3:1", "r1"), withArbiter(four, "r1")), twice);
  assert.match(firstProblem(withArbiter("1:1 2:1 3:1"), withArbiter(four, "r1")), twice);
  assert.match(firstProblem(withArbiter(four, "r1"), withArbiter("1:1 2:1 3:1")), twice);
  assert.equal(firstProblem(withArbiter(four), withArbiter("1:1 2:1 3:1")), "");
});

test("an arbiter is named in the node's configuration, in the place of two_node and of the tie-breaker", () => {
  const arbiter = { plugin: "http-register", parameters: { url: "http://192.0.2.9/registers/c" } };
  assert.deepEqual(config({ arbiter }).arbiter, arbiter);
  assert.equal(config().arbiter, undefined);
  assert.throws(() => config({ arbiter, autoTieBreaker: true }), /cannot be combined with "quorum\.autoTieBreaker"/);
  assert.throws(() => config({ arbiter: { plugin: "x", parameters: { port: 1 } } }), /quorum\.arbiter/);
  assert.throws(() => config({ device: {} }), /called an arbiter here/);
});

test("a change with more resources than the cluster can hold is refused", () => {
  const primitives = Array.from({ length: 20_001 }, (_, at) => `<primitive id="r${at}" class="lsb" type="x"/>`);
  const resources = `<resources>${primitives.join("")}</resources>`;
  const next = parseXml(`<cib><configuration><crm_config/><nodes/>${resources}<constraints/></configuration></cib>`);
  const codes = createValidator(config().quorum)(next, cib()).map(({ code }) => code);
  assert.deepEqual(new Set(codes), new Set(["too-large"]));
});

test("a remote node cannot get the name of a member, but one that has it does not block other changes", () => {
  const validate = createValidator(config().quorum);
  const withRemote = (id: string) =>
    parseXml(
      `<cib><configuration><crm_config/><nodes/><resources><primitive id="${id}" class="ocf" provider="pacemaker" type="remote"/></resources><constraints/></configuration></cib>`,
    );

  assert.deepEqual(validate(withRemote("r1"), cib()), []);
  assert.equal(validate(withRemote("N2"), cib()).at(-1)?.code, "invalid-value");
  assert.deepEqual(validate(withRemote("N2"), withRemote("N2")), []);
});
