// Tests the promotion rules of the replicating agents, on random histories and on single cases: every node that may be
// promoted has every acknowledged commit.
//
// "p" is the last primary, and "a", "b" and "c" are replicas. A verdict is the code of a refusal, or undefined if the
// node may be promoted. plugins/agents/shared/replication/record.ts explains the members of the record.

import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { matchesSchema, Type } from "systole/sdk";
import { Check } from "typebox/value";
import { isAncestor } from "../../plugins/agents/postgresql/upstream.ts";
import { withFollowers } from "../../plugins/agents/shared/replication/primary.ts";
import { nodeSet, type ReplicationRecord } from "../../plugins/agents/shared/replication/record.ts";
import { firstRefusalOf, isSoleSuccessor, refusalOf } from "../../plugins/agents/shared/replication/rules.ts";
import { runs } from "../runs.ts";

const REPLICAS = ["a", "b", "c"];
/** The position of a copy. By default, it is in the history and the database of `RECORD`. */
const at = (offset: number, history = "2", database = "7") => ({ database, history, offset });
const RECORD: ReplicationRecord = {
  term: 2,
  primary: "p",
  database: "7",
  history: "2",
  parent: { history: "1", offset: 0 },
  floor: 0,
  isClosed: false,
  inSync: [],
  acks: 1,
  followers: [],
  joins: 0,
};

const step = fc.tuple(
  fc.constantFrom("write", "write", "receive", "receive", "join", "leave", "monitor"),
  fc.constantFrom(...REPLICAS),
);

test("with synchronous replication, no promotion loses an acknowledged commit", () => {
  let promotions = 0;
  // `acks`: how many replicas must confirm a commit. `present`: the replicas that take part in the election.
  const check = (acks: number, steps: readonly (readonly [string, string])[], present: readonly string[]) => {
    const offsets = new Map(REPLICAS.map((node) => [node, 0]));
    const connected = new Set<string>();
    let record = { ...RECORD, acks };
    let [written, acknowledged] = [0, 0];
    for (const [what, node] of steps) {
      if (what === "write") written += 1;
      if (what === "receive" && connected.has(node)) offsets.set(node, written);
      if (what === "leave") connected.delete(node);
      if (what === "join") record = { ...record, followers: nodeSet([...record.followers, node]) };
      if (what === "join") connected.add(node);
      const links = [...connected].map((name) => ({
        node: name,
        offset: offsets.get(name) ?? 0,
        isAcknowledging: true,
      }));
      const confirmed = links.map(({ offset }) => offset).sort((a, b) => b - a)[acks - 1];
      acknowledged = Math.max(acknowledged, confirmed ?? 0);
      const sample = { position: at(written), links, acks };
      const caughtUp = links.filter(({ offset }) => offset === written).map((link) => link.node);
      if (what === "monitor") record = withFollowers(record, { first: sample, last: sample, caughtUp }, [...connected]);
    }
    const all = new Map(present.map((node) => [node, at(offsets.get(node) ?? 0)]));
    const allowed = present.filter((node) => refusalOf(record, node, all) === undefined);
    if (acknowledged > 0) promotions += allowed.length;
    for (const node of allowed) assert.ok((offsets.get(node) ?? 0) >= acknowledged, node);
  };
  const steps = fc.array(step, { maxLength: 40, size: "max" });
  fc.assert(fc.property(fc.integer({ min: 1, max: 2 }), steps, fc.subarray(REPLICAS), check), {
    seed: 29,
    numRuns: runs(3_000),
  });
  assert.ok(promotions > 0, "rules that refuse everybody would pass too");
});

test("each reason to refuse a promotion, and each way to qualify", () => {
  // The verdict on "a", given changes to the record and the positions by node.
  const verdict = (change: Partial<ReplicationRecord>, positions: Record<string, ReturnType<typeof at>>) =>
    refusalOf({ ...RECORD, acks: 0, ...change }, "a", new Map(Object.entries(positions)))?.code;
  assert.equal(verdict({ inSync: ["a"] }, { a: at(5) }), undefined);
  assert.equal(verdict({ inSync: ["a"] }, { a: at(5), p: at(6) }), "behind", "the crashed primary's data is back");
  assert.equal(verdict({ inSync: ["a"], cutOffAtMs: 1 }, { a: at(5), p: at(6) }), undefined);
  assert.equal(verdict({ cutOffAtMs: 1 }, { a: at(5), p: at(6) }), "out-of-sync");
  assert.equal(verdict({ cutOffAtMs: 1, acks: 1, followers: ["a", "b"] }, { a: at(5), p: at(6) }), "followers-absent");
  assert.equal(verdict({}, { a: at(5) }), "out-of-sync");
  assert.equal(verdict({}, { a: at(5), p: at(5) }), undefined);
  assert.equal(verdict({}, { a: at(5), p: at(6) }), "behind");
  assert.equal(verdict({}, { a: at(5), p: at(0, "1", "8") }), "out-of-sync", "a re-created primary vouches for nobody");
  assert.equal(verdict({ inSync: ["a"], isClosed: true, floor: 6 }, { a: at(5) }), "behind");
  assert.equal(verdict({ inSync: ["a"] }, { a: at(9, "2", "8") }), "foreign");
  assert.equal(verdict({ inSync: ["a"] }, { a: at(9, "0") }), "old-history");
  assert.equal(
    verdict({ inSync: ["a"], floor: 1 }, { a: at(9, "1") }),
    "behind",
    "an old primary's tail does not count",
  );
  assert.equal(verdict({ acks: 1, followers: ["a", "b"] }, { a: at(5) }), "followers-absent");
  assert.equal(verdict({ acks: 1, followers: ["a", "b"] }, { a: at(5), b: at(4) }), undefined);
  assert.equal(verdict({ accepted: "a" }, { a: at(0, "1", "8") }), undefined);
});

test("the first promotion needs one database, and a report from every node", () => {
  assert.equal(firstRefusalOf(at(5), new Map([["b", at(5)]]), []), undefined);
  assert.equal(firstRefusalOf(at(5), new Map([["b", at(1, "1", "8")]]), [])?.code, "foreign");
  assert.equal(firstRefusalOf(at(5), new Map([["b", at(1, "3")]]), [])?.code, "behind");
  assert.equal(firstRefusalOf(at(5), new Map(), ["b"])?.code, "undecided");
});

/** A position in a history that has forked from these ancestors, each given with the offset at which it ends. */
const after = (history: string, offset: number, ...ancestors: readonly (readonly [string, number])[]) => ({
  ...at(offset, history),
  ancestors: ancestors.map(([name, end]) => ({ history: name, offset: end })),
});

test("a history that the record does not know stops the election, and an old one does not", () => {
  const record = { ...RECORD, acks: 0, inSync: ["a", "b"], parent: { history: "1", offset: 3 } };
  // The verdicts on "a" and "b". "a" is in the record's history, and "b" is at `position`.
  const verdicts = (position: ReturnType<typeof at>, change: Partial<ReplicationRecord> = {}) => {
    const all = new Map(Object.entries({ a: after("2", 5, ["1", 3]), b: position }));
    return ["a", "b"].map((node) => refusalOf({ ...record, floor: 4, ...change }, node, all)?.code);
  };
  assert.deepEqual(verdicts(after("2", 5, ["1", 3])), [undefined, undefined]);
  assert.deepEqual(verdicts(at(9, "1")), [undefined, "behind"], "an old backup, or a former primary");
  assert.deepEqual(verdicts(at(9, "3", "8")), [undefined, "foreign"]);
  assert.deepEqual(verdicts(after("3", 9, ["1", 3], ["2", 5])), ["rival", "rival"]);
  assert.deepEqual(verdicts(after("2", 9, ["1", 2])), ["rival", "rival"], "the same number, from another fork");
  assert.deepEqual(verdicts(after("2", 9, ["1", 2]), { accepted: "a" }), [undefined, "rival"]);
  assert.deepEqual(verdicts(at(9, "1"), { primaries: ["b"] }), ["rival", undefined]);
  assert.deepEqual(verdicts(at(9, "3"), { primaries: ["a", "b"] }), ["rival", "rival"]);
  assert.deepEqual(verdicts(at(5), { primaries: ["p"] }), [undefined, undefined], "the record's primary may be lost");
});

test("without a record, a copy is promoted only if it has the writes of all others", () => {
  const verdict = (copy: ReturnType<typeof at>, other: ReturnType<typeof at>) =>
    firstRefusalOf(copy, new Map(Object.entries({ a: copy, b: other })), [])?.code;
  assert.equal(verdict(after("2", 9, ["1", 5]), at(5, "1")), undefined);
  assert.equal(verdict(at(5, "1"), after("2", 9, ["1", 5])), "behind");
  assert.equal(verdict(after("2", 9, ["1", 5]), at(6, "1")), "rival");
  assert.equal(verdict(at(6, "1"), after("2", 9, ["1", 5])), "rival");
  assert.equal(verdict(after("2", 9, ["1", 5]), after("2", 7, ["1", 4])), "rival");
  assert.equal(verdict(at(9, "2-a"), at(5, "2-b")), "rival");
  assert.equal(verdict(at(1, "3-a"), at(5, "2-b")), undefined);
});

test("a standby has diverged if it went beyond the fork, or onto another branch", () => {
  // The history file of timeline 11 (0B): timeline 1 ends at offset 256, and timeline 10 (0A) at 2^32.
  const forks = "1\t0/100\tno recovery target specified\n\n10\t1/0\tno recovery target specified\n";
  const follows = (offset: number, history: string) => isAncestor(at(offset, history), "0000000B", forks);
  assert.deepEqual(
    [follows(256, "00000001"), follows(257, "00000001"), follows(1, "00000002"), follows(2 ** 32, "0000000A")],
    [true, false, false, true],
  );
});

test("the agents' small schema checker agrees with TypeBox", () => {
  const role = Type.Union([Type.Literal("a"), Type.Literal("b"), Type.Null()]);
  const schema = Type.Object({ role, term: Type.Optional(Type.Integer()), nodes: Type.Array(Type.String()) });
  const member = fc.oneof(fc.constantFrom("a", 1, 1.5, [], ["a"], [1]), fc.jsonValue());
  const near = fc.record({ role: member, term: member, nodes: member }, { requiredKeys: [] });
  const agrees = (value: unknown) => matchesSchema(schema, value) === Check(schema, value);
  fc.assert(fc.property(fc.oneof(near, fc.jsonValue()), agrees), { seed: 29, numRuns: runs(3_000) });
  assert.ok(matchesSchema(schema, { role: "a", nodes: ["n1"] }));
  assert.ok(matchesSchema(schema, { role: null, nodes: [] }));
});

test("once commits wait, the floor rises at once if no replica is in sync, and otherwise when one has reached it", () => {
  const sample = { position: at(9), links: [{ node: "a", offset: 5, isAcknowledging: true }], acks: 1 };
  const after = (inSync: string[]) => {
    const measurement = { first: sample, last: sample, caughtUp: [] };
    const { acks, floor } = withFollowers({ ...RECORD, acks: 0, inSync }, measurement, ["a"]);
    return { acks, floor };
  };
  assert.deepEqual(after([]), { acks: 1, floor: 9 });
  assert.deepEqual(after(["a"]), { acks: 0, floor: 0 });
});

test("a follower leaves only when another has caught up, and the floor rises with it", () => {
  const sample = { position: at(9), links: [{ node: "a", offset: 9, isAcknowledging: true }], acks: 1 };
  const after = (caughtUp: readonly string[]) => {
    const measurement = { first: sample, last: sample, caughtUp };
    const { followers, floor } = withFollowers({ ...RECORD, followers: ["a", "b"] }, measurement, ["a"]);
    return { followers, floor };
  };
  assert.deepEqual(after([]), { followers: ["a", "b"], floor: 0 });
  assert.deepEqual(after(["a"]), { followers: ["a"], floor: 9 });
});

test("a primary from outside the cluster is adopted only if it is known to have the writes of all other copies", () => {
  const promotedAt = (offset: number, history = "2") => ({ ...at(900, "3"), ancestors: [{ history, offset }] });
  const closed = { isClosed: true, floor: 500 };
  for (const [what, record, positions, expected] of [
    ["the primary is back without more", {}, { a: promotedAt(500), p: at(500), b: at(400) }, true],
    ["the primary has stopped cleanly", closed, { a: promotedAt(500) }, true],
    ["a replica has followed it", closed, { a: promotedAt(500), b: { ...promotedAt(500), offset: 800 } }, true],
    ["the primary has written on", {}, { a: promotedAt(500), p: at(501) }, false],
    ["the primary has stopped later", closed, { a: promotedAt(499) }, false],
    ["the primary has crashed, and is away", {}, { a: promotedAt(500), b: at(500) }, false],
    ["a replica has more", {}, { a: promotedAt(500), p: at(500), b: at(501) }, false],
    ["another was promoted too", closed, { a: promotedAt(500), b: promotedAt(510) }, false],
    ["it has missed the last promotion", closed, { a: promotedAt(500, "1") }, false],
    ["it has run in the primary's history", closed, { a: at(900) }, false],
  ] as const) {
    const all = new Map(Object.entries(structuredClone(positions)));
    assert.equal(isSoleSuccessor({ ...RECORD, ...record, rival: "a" }, "a", all), expected, what);
  }
});
