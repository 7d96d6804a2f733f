// Tests changes of the quorum mode on the pure functions: the safety of every step, and what commands and files
// request.
//
// The mode says how a tie between two halves is decided: not at all ("majority"), by a fence, by an arbiter, or by the
// lowest id. The cluster changes its mode and its votes in steps, each of which is a commit.

import assert from "node:assert/strict";
import { test } from "node:test";
import { quorumRuleProblems } from "../../../../runtime/advice/checks/quorum-rules.ts";
import { parseXml } from "../../../../runtime/formats/xml.ts";
import { applyEdits } from "../../../../runtime/kernel/cib/edits.ts";
import type { Element } from "../../../../runtime/kernel/cib/element.ts";
import { initialQuorumState } from "../../../../runtime/kernel/cib/formation.ts";
import type { View } from "../../../../runtime/kernel/membership/view.ts";
import type { CibEdit } from "../../../../runtime/kernel/messages.ts";
import { type QuorumRules, TIE_MODES } from "../../../../runtime/kernel/quorum/types.ts";
import { evaluateQuorum } from "../../../../runtime/kernel/quorum/votes.ts";
import {
  type QuorumMode,
  quorumRequestEdit,
  quorumRequestOf,
  recordedRules,
  rulesEdit,
  rulesOf,
  withoutExpectedVotes,
} from "../../../../runtime/model/records/quorum.ts";
import { type Roster, rosterEdit, rosterOf } from "../../../../runtime/model/records/roster.ts";
import { unfencedEdits } from "../../../../runtime/model/unfenced.ts";
import {
  arbiterEdit,
  committedArbiter,
  committedVoters,
  nextStep,
} from "../../../../runtime/services/controller/voters.ts";
import {
  followRules,
  modeObstacle,
  requestEdit,
  rulesOrder,
} from "../../../../runtime/services/roster/mode-changes.ts";
import { admitUnfenced } from "../../../../runtime/services/unfenced.ts";
import { quorumUnder, type VoteSettings, wantedVoters } from "../../../../runtime/services/validation.ts";

type Ids = readonly number[];

const ALL = [1, 2, 3, 4];
const DEVICE = '<primitive id="plug" class="stonith" type="systole:shelly"/>';
const rules = (mode: QuorumRules["mode"]): QuorumRules => ({ mode, acceptLoss: false });
const [MAJORITY, FENCE] = [rules("majority"), rules("fence")];
const FILE: VoteSettings = { ...MAJORITY, nodes: [] };

function edited(cib: Element, edits: readonly (CibEdit | undefined)[]): Element {
  const result = applyEdits(
    cib,
    edits.flatMap((edit) => edit ?? []),
  );
  return result.ok ? result.cib : assert.fail(result.reason);
}

function rosterWith(ids: Ids): Roster {
  const nodes = ids.map((id) => ({ id, name: `n${id}`, links: [{ address: `192.0.2.${id}`, port: 7400 }] }));
  return { version: 1, nodes, lastId: 4, removed: [], unstarted: [], outdated: [] };
}

/**
 * The settled CIB of a cluster of these nodes, with the `recorded` rules. Without them, it is from before an upgrade.
 */
function cibOf(ids: Ids, recorded?: QuorumRules, resources = DEVICE): Element {
  const blank = parseXml(
    `<cib><configuration><crm_config/><nodes/><resources>${resources}</resources></configuration><status/></cib>`,
  );
  const cib = settled(edited(blank, [rosterEdit(rosterWith(ids))]), ids);
  if (recorded === undefined) return cib;

  const request = { wanted: rulesOf(recorded), outdated: [], differing: [], unreported: [] };
  return settled(edited(cib, [rulesEdit(recorded), quorumRequestEdit(request)]), ids);
}

function withUnfenced(cib: Element, wanted: boolean): Element {
  const planned = unfencedEdits(cib, wanted);
  return edited(cib, "edits" in planned ? planned.edits : assert.fail());
}

/**
 * The committed states from `cib` on, until no step is left. The arbiter's vote is removed before a step and added at
 * the end, as its monitor would do.
 */
function statesFrom(cib: Element, present: Ids): Element[] {
  const step = nextStep(cib, wantedVoters(FILE), present);
  const hasVote = committedArbiter(cib) !== undefined;
  if (step !== undefined)
    return [cib, ...statesFrom(edited(cib, hasVote ? [arbiterEdit(cib, undefined)] : step.edits), present)];
  return recordedRules(cib)?.mode === "arbiter" && !hasVote ? [cib, edited(cib, [arbiterEdit(cib, "r")])] : [cib];
}

function settled(cib: Element, present: Ids): Element {
  return statesFrom(cib, present).at(-1) ?? cib;
}

function viewOf(ids: Ids, isRunning = true): View {
  const chain = { primaryNumber: 1, seniority: Number(isRunning) };
  return {
    id: { number: 2, proposer: 1 },
    members: ids.map((id) => ({ id, incarnation: 1, featureLevel: 7, ...chain })),
    departures: [],
  };
}

/** The quorum verdict for the nodes of `side`. Unless `isRunning`, they have just started. */
function verdictOf(cib: Element, side: Ids, isRunning = true, file = FILE) {
  const promised = { promisedPrimary: 1, promisedMembers: viewOf(ALL).members, intact: true, fenced: [] };
  const states = side.map((id) => ({ id, incarnation: 1, ...promised }));
  return evaluateQuorum(quorumUnder(cib, file), viewOf(side, isRunning), states, {
    register: "r",
    number: 2,
    text: "",
  });
}

/** Every non-empty subset of the four nodes. */
const SIDES = Array.from({ length: 15 }, (_, bits) => ALL.filter((id) => (bits + 1) & (1 << (id - 1))));

/**
 * Asserts that no partition is unsafe in which one side has `before` and the other `after`. Both may have quorum only
 * if one register decides, or if each must fence the other and then waits.
 */
function assertSafe(before: Element, after: Element, way: string): void {
  for (const side of SIDES) {
    const rest = ALL.filter((id) => !side.includes(id));
    const verdicts = [verdictOf(before, side), verdictOf(after, rest)];
    if (verdicts.some(({ quorate }) => !quorate) || verdicts.every(({ arbiter }) => arbiter === "granted")) continue;

    const restarts = verdictOf(before, side, false).quorate || verdictOf(after, rest, false).quorate;
    assert.ok(!verdicts.some(({ primary }) => primary) && !restarts, `${way}: ${side} against ${rest}`);
  }
}

test("from any mode and voters to any other, no two neighbouring states let two sides write", () => {
  const checked = new Set<string>();
  const lists = [[2], [1, 2], [2, 3], [1, 2, 3], [2, 3, 4], ALL];
  const ends = lists.flatMap((ids) => TIE_MODES.map((mode) => ({ ids, mode })));
  const starts = ends.map(({ ids, mode }) => cibOf(ids, rules(mode))).flatMap((cib) => [cib, withUnfenced(cib, true)]);

  for (const start of starts) {
    assertSafe(start, withUnfenced(start, true), "the unfenced mode begins");
    for (const { ids, mode } of ends) {
      const states = statesFrom(edited(start, [rosterEdit(rosterWith(ids)), requestEdit(start, rules(mode))]), ALL);
      const last = states.reduce((before, after) => {
        const way = JSON.stringify([quorumUnder(before, FILE), quorumUnder(after, FILE)]);
        if (!checked.has(way)) assertSafe(before, after, way);
        checked.add(way);
        return after;
      });
      assert.deepEqual([recordedRules(last)?.mode, [...(committedVoters(last)?.keys() ?? [])]], [mode, ids]);
    }
  }
});

test("a direct step between two modes, or of the voters under a tie breaker, would be unsafe", () => {
  for (const mode of ["arbiter", "lowest-id"] as const)
    assert.throws(() => assertSafe(cibOf([1, 2], FENCE), cibOf([1, 2], rules(mode)), mode));
  assert.throws(() => assertSafe(cibOf([1, 2, 3], rules("lowest-id")), cibOf(ALL, rules("lowest-id")), "voters"));
});

test("a half takes no step, and keeps the mode that has let it win", () => {
  const cib = cibOf([1, 2], FENCE);
  assert.equal(statesFrom(edited(cib, [requestEdit(cib, MAJORITY)]), [1]).length, 1);
});

test("the survivor of a pair takes the vote of its removed peer, and has quorum throughout", () => {
  for (const mode of ["fence", "lowest-id"] as const) {
    const states = statesFrom(edited(cibOf([1, 2], rules(mode)), [rosterEdit(rosterWith([1]))]), [1]);
    assert.ok(states.every((cib) => verdictOf(cib, [1]).quorate));
    assert.equal(committedVoters(states.at(-1) ?? assert.fail())?.size, 1);
  }
});

test("after a recovery, votes and expected votes return with the nodes", () => {
  for (const mode of TIE_MODES) {
    const wanted = { ...rules(mode), expectedVotes: 4 };
    let cib = edited(cibOf([2], wanted), [rosterEdit(rosterWith(ALL))]);
    cib = edited(cib, withoutExpectedVotes(cib));
    for (const present of [[2], [1, 2], [1, 2, 3], ALL]) {
      cib = settled(cib, present);
      assert.deepEqual([verdictOf(cib, present).primary, committedVoters(cib)?.size], [true, present.length]);
    }
    assert.deepEqual(recordedRules(cib), wanted);
  }
});

/** The CIB after the nodes 1 and up have reported the rules in their files. */
function reported(cib: Element, ...files: readonly QuorumRules[]): Element {
  const reports = new Map(files.map((quorum, at) => [at + 1, { quorum }]));
  const facts = { cib, quorum: quorumUnder(cib, FILE), view: viewOf([...reports.keys()]) };
  return edited(cib, followRules(facts, rosterOf(cib) ?? assert.fail(), reports)?.edits ?? []);
}

const problemsOf = (cib: Element) => quorumRuleProblems(cib, false).map(({ code }) => code);
const wantedMode = (cib: Element) => quorumRequestOf(cib)?.wanted?.mode;
const isRefused = (cib: Element, mode: QuorumMode, view: View) =>
  modeObstacle({ mode }, { cib, quorum: quorumUnder(cib, FILE), view }) !== undefined;

test("an upgrade records the rules of most files, and none if there are no such rules", () => {
  assert.deepEqual(recordedRules(reported(cibOf([1, 2]), FENCE)), FENCE);

  const outvoted = reported(cibOf([1, 2, 3]), { ...MAJORITY, expectedVotes: 4 }, MAJORITY, MAJORITY);
  assert.deepEqual([recordedRules(outvoted), problemsOf(outvoted)], [MAJORITY, ["quorum-files-differ"]]);

  const split = reported(reported(cibOf([1, 2]), FENCE, MAJORITY), FENCE);
  assert.deepEqual([recordedRules(split), problemsOf(split)], [undefined, ["quorum-files-differ"]]);
  assert.deepEqual(problemsOf(reported(split, FENCE, FENCE)), []);
});

test("the files of all members are a request, unless a command has outdated them", () => {
  const cib = cibOf([1, 2], MAJORITY);
  assert.deepEqual(
    [[FENCE], [FENCE, MAJORITY], [FENCE, FENCE]].map((files) => wantedMode(reported(cib, ...files))),
    ["majority", "majority", "fence"],
  );

  const commanded = edited(cib, [requestEdit(cib, FENCE)]);
  assert.equal(wantedMode(reported(commanded, MAJORITY, MAJORITY)), "fence");
  assert.equal(rulesOrder(commanded, 1, MAJORITY), undefined);
  assert.deepEqual(rulesOrder(settled(commanded, [1, 2]), 1, MAJORITY), { order: "write-quorum", rules: FENCE });
});

test("the file of a lone node counts only with acceptLoss, and not if the cluster has overruled it", () => {
  const cib = cibOf([1, 2], MAJORITY);
  const lossy = { ...MAJORITY, expectedVotes: 1, acceptLoss: true };
  const starts = (from: Element, file: QuorumRules) =>
    verdictOf(from, [1], false, { ...FILE, ...file, self: 1 }).quorate;

  assert.deepEqual(
    [starts(cib, lossy), starts(cib, rules("lowest-id")), starts(reported(cib, lossy, MAJORITY), lossy)],
    [true, false, false],
  );
  assert.deepEqual(recordedRules(settled(reported(cib, lossy), [1])), lossy);
});

test("a command is refused without a device, a majority, or a report of every voter", () => {
  const pair = cibOf([1, 2], MAJORITY);
  assert.ok(!isRefused(pair, "fence", viewOf([1, 2])));
  assert.ok(!isRefused(cibOf([1, 2, 3], MAJORITY), "lowest-id", viewOf([1, 2])));

  assert.ok(isRefused(cibOf([1, 2], MAJORITY, ""), "fence", viewOf([1, 2])));
  assert.ok(isRefused(pair, "fence", viewOf([1])));
  assert.ok(isRefused(pair, "fence", { ...viewOf([1, 2]), backendVotes: { expected: 2, twoNode: false } }));
  assert.ok(isRefused(reported(cibOf([1, 2, 3]), MAJORITY, MAJORITY), "lowest-id", viewOf([1, 2])));
});

test("a mode that the cluster engine overrules is refused, or reported if it is in effect", () => {
  const engine = (twoNode: boolean) => ({ expected: 2, twoNode });
  const codes = (twoNode: boolean) =>
    quorumRuleProblems(cibOf([1, 2], { ...MAJORITY, mode: "fence" }), false, engine(twoNode)).map(({ code }) => code);

  assert.ok(isRefused(cibOf([1, 2], MAJORITY), "majority", { ...viewOf([1, 2]), backendVotes: engine(true) }));
  assert.deepEqual([codes(true), codes(false)], [[], ["engine-refuses-half"]]);
});

test("a pair that leaves the unfenced mode keeps its failover, or is refused", () => {
  const outcome = (cib: Element) => {
    const previous = withUnfenced(cib, true);
    const change = { previous, next: withUnfenced(previous, false) };
    const admitted = admitUnfenced(change, initialQuorumState(viewOf([1, 2]), 1), (next) => quorumUnder(next, FILE));
    return "code" in admitted ? admitted.code : recordedRules(admitted)?.mode;
  };

  assert.deepEqual(
    TIE_MODES.map((mode) => outcome(cibOf([1, 2], rules(mode)))),
    ["fence", "fence", "arbiter", "unfenced-mode"],
  );
  for (const cib of [cibOf([1, 2], MAJORITY, ""), cibOf([1, 2], FENCE, ""), cibOf([1, 2])])
    assert.equal(outcome(cib), "unfenced-mode");
});
