// Tests the vote count, `evaluateQuorum`, and the checks of quorum settings. Its inputs are `config(5)`, five nodes
// with one vote each; `view([1, 2])`, the nodes that are present; and `states([1, 2], ALL)`, their reports.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { Departure, View } from "../../../../runtime/kernel/membership/view.ts";
import { START_OVERRIDE_COMMAND } from "../../../../runtime/kernel/quorum/recovery.ts";
import { refuseImpossible, refuseLossy } from "../../../../runtime/kernel/quorum/settings-check.ts";
import type { QuorumConfig } from "../../../../runtime/kernel/quorum/types.ts";
import type { VoterState } from "../../../../runtime/kernel/quorum/verdict.ts";
import { evaluateQuorum } from "../../../../runtime/kernel/quorum/votes.ts";

function config(nodes: number, more: Partial<QuorumConfig> = {}): QuorumConfig {
  return {
    nodes: Array.from({ length: nodes }, (_, i) => ({ id: i + 1, name: `node${i + 1}`, votes: 1 })),
    mode: "majority" as const,
    fencing: true,
    acceptLoss: false,
    ...more,
  };
}

/** A view of these nodes, in the chain of primary views or, with `running` false, at a start. */
function view(ids: readonly number[], running = true, departures: readonly Departure[] = []): View {
  const chain = running ? { primaryNumber: 4, seniority: 2 } : { primaryNumber: 0, seniority: 0 };
  return {
    id: { number: 9, proposer: ids[0] ?? 0 },
    members: ids.map((id) => ({ id, incarnation: 1, featureLevel: 1, ...chain })),
    departures,
  };
}

/** The members' reported states, whose last primary view had these members. */
function states(ids: readonly number[], previous: readonly number[], more: Partial<VoterState> = {}): VoterState[] {
  return ids.map((id) => ({
    id,
    incarnation: 1,
    promisedPrimary: previous.length > 0 ? 4 : 0,
    promisedMembers: previous.map((member) => ({ id: member, incarnation: 1 })),
    intact: true,
    fenced: [],
    ...more,
  }));
}

const ALL = [1, 2, 3, 4, 5];

describe("quorum", () => {
  it("needs more than half of the expected votes, for each size and each number of members", () => {
    for (const [nodes, fewestQuorate] of [
      [1, 1],
      [2, 2],
      [3, 2],
      [4, 3],
      [5, 3],
      [6, 4],
      [7, 4],
      [8, 5],
      [9, 5],
    ] as const) {
      const all = Array.from({ length: nodes }, (_, i) => i + 1);
      for (let here = 1; here <= nodes; here++) {
        const ids = Array.from({ length: here }, (_, i) => i + 1);
        const verdict = evaluateQuorum(config(nodes), view(ids), states(ids, all));
        assert.equal(verdict.quorate, here >= fewestQuorate, `${here} of ${nodes}`);
        assert.equal(verdict.votes, here);
      }
    }
  });

  it("where the transport counts votes as well, a view is quorate only when both say so", () => {
    for (const { here, backendQuorate, quorate, reason } of [
      { here: 3, backendQuorate: true, quorate: true, reason: /^Quorum: / },
      { here: 3, backendQuorate: false, quorate: false, reason: /cluster engine reports no quorum/ },
      { here: 2, backendQuorate: true, quorate: false, reason: /3 are needed/ },
      { here: 2, backendQuorate: false, quorate: false, reason: /3 are needed/ },
    ]) {
      const ids = ALL.slice(0, here);
      const verdict = evaluateQuorum(config(5), { ...view(ids), backendQuorate }, states(ids, [1, 2, 3]));
      assert.equal(verdict.quorate, quorate, `${here} of 5, backend: ${backendQuorate}`);
      assert.equal(verdict.primary, quorate);
      assert.match(verdict.reason, reason);
    }
  });

  it("no two disjoint views are both primary without a fence, whatever the votes and the options", () => {
    for (let trial = 0; trial < 512; trial++) {
      const votes = [trial & 1, (trial >> 1) & 3, 1, (trial >> 3) & 1, 2];
      const nodes = ALL.map((id, i) => ({ id, name: `node${id}`, votes: votes[i] ?? 0 }));
      const options = {
        nodes,
        mode: trial & 16 ? "lowest-id" : "majority",
        expectedVotes: ((trial >> 5) & 7) + 1,
      } as const;
      for (let split = 1; split < 31; split++) {
        const one = ALL.filter((_, i) => (split >> i) & 1);
        const other = ALL.filter((id) => !one.includes(id));
        const a = evaluateQuorum(config(5, options), view(one), states(one, ALL));
        const b = evaluateQuorum(config(5, options), view(other), states(other, ALL));
        assert.ok(!(a.primary && b.primary), `${one} and ${other} with ${JSON.stringify(options)}`);
      }
    }
  });

  it("a majority is primary without waiting for a fence; it outvotes the rest", () => {
    const verdict = evaluateQuorum(config(5), view([1, 2, 3]), states([1, 2, 3], ALL));
    assert.equal(verdict.primary, true);
    assert.deepEqual(
      verdict.missing.map(({ id, account }) => [id, account]),
      [
        [4, "outvoted"],
        [5, "outvoted"],
      ],
    );
    assert.match(verdict.reason, /3 of 5 expected votes.*node4 is absent/);
  });

  it("a minority is not quorate, and says what is missing", () => {
    const verdict = evaluateQuorum(config(5), view([4, 5]), states([4, 5], ALL));
    assert.deepEqual([verdict.quorate, verdict.primary], [false, false]);
    assert.match(verdict.reason, /No quorum: 2 of 5 expected votes.*3 are needed/);
  });

  it("the tie breaker makes the half with the lowest id quorate, which still waits for the fence", () => {
    const tie = config(4, { mode: "lowest-id" as const });
    const one = evaluateQuorum(tie, view([1, 3]), states([1, 3], [1, 2, 3, 4]));
    assert.deepEqual([one.quorate, one.primary], [true, false]);
    assert.equal(evaluateQuorum(tie, view([2, 4]), states([2, 4], [1, 2, 3, 4])).quorate, false);
    const fenced = [
      { id: 2, incarnation: 1 },
      { id: 4, incarnation: 1 },
    ];
    assert.equal(evaluateQuorum(tie, view([1, 3]), states([1, 3], [1, 2, 3, 4], { fenced })).primary, true);
  });

  it("a store that is damaged counts no vote", () => {
    const reported = [...states([1, 2], ALL), ...states([3], ALL, { intact: false })];
    const verdict = evaluateQuorum(config(5), view([1, 2, 3]), reported);
    assert.deepEqual([verdict.quorate, verdict.votes], [false, 2]);
    assert.match(verdict.reason, /node3 cannot vote until resynchronized/);
  });

  it("a member that has not reported its state counts no vote", () => {
    assert.equal(evaluateQuorum(config(3), view([1, 2]), states([1], [1, 2, 3])).votes, 1);
  });
});

describe("two nodes", () => {
  const two = config(2, { mode: "fence" as const });

  it("the survivor has the quorum, and is primary only when the other is confirmed off", () => {
    const before = evaluateQuorum(two, view([1]), states([1], [1, 2]));
    assert.deepEqual([before.quorate, before.primary, before.quorumVotes], [true, false, 1]);
    assert.match(before.reason, /node2 may still run resources.*Waiting for the confirmed fence/);
    const fenced = [{ id: 2, incarnation: 1 }];
    assert.equal(evaluateQuorum(two, view([1]), states([1], [1, 2], { fenced })).primary, true);
  });

  it("the fence of an earlier incarnation does not cover the current one", () => {
    const fenced = [{ id: 2, incarnation: 0 }];
    assert.equal(evaluateQuorum(two, view([1]), states([1], [1, 2], { fenced })).primary, false);
  });

  it("a node that left cleanly needs no fence, but a silent one does", () => {
    const left = view([1], true, [{ id: 2, incarnation: 1, cause: "left" }]);
    assert.equal(evaluateQuorum(two, left, states([1], [1, 2])).primary, true);
    const laterIncarnation = view([1], true, [{ id: 2, incarnation: 2, cause: "left" }]);
    assert.equal(
      evaluateQuorum(two, laterIncarnation, states([1], [1, 2])).primary,
      false,
      "a later life does not speak for it",
    );
    for (const cause of ["silent", "restarted", "unreachable"] as const) {
      const gone = view([1], true, [{ id: 2, incarnation: 1, cause }]);
      assert.equal(evaluateQuorum(two, gone, states([1], [1, 2])).primary, false, cause);
    }
  });

  it("after a start, nobody waits for a node that has no vote yet: not every member may know of it", () => {
    const added = { ...two, nodes: [...two.nodes, { id: 3, name: "node3", votes: 0 }] };
    assert.equal(evaluateQuorum(added, view([1, 2], false), states([1, 2], [1, 2])).primary, true);
  });

  it("after a start, one waits for the other even when it is confirmed off", () => {
    const fenced = [{ id: 2, incarnation: 1 }];
    const alone = evaluateQuorum(two, view([1], false), states([1], [1, 2], { fenced }));
    assert.equal(alone.quorate, false);
    assert.match(alone.reason, /wait_for_all.*not seen yet: node2/);
    assert.ok(alone.reason.includes(START_OVERRIDE_COMMAND));
    assert.equal(evaluateQuorum(two, view([1, 2], false), states([1, 2], [1, 2])).primary, true);
    const overridden = states([1], [1, 2], { fenced, startOverride: true });
    assert.equal(evaluateQuorum(two, view([1], false), overridden).primary, true);
  });
});

describe("start of the whole cluster", () => {
  it("waits for a removed node whose vote still counts only if the others are no majority", () => {
    const withLastRemoved = (settings: QuorumConfig) => ({
      ...settings,
      nodes: settings.nodes.map((node) => ({ ...node, isRemoved: node === settings.nodes.at(-1) })),
    });
    const three = config(3, { waitForAll: true });
    const two = config(2, { mode: "fence" as const });
    const isQuorate = (settings: QuorumConfig, ids: number[]) =>
      evaluateQuorum(settings, view(ids, false), states(ids, ids)).quorate;

    assert.equal(isQuorate(three, [1, 2]), false);
    assert.equal(isQuorate(withLastRemoved(three), [1, 2]), true);
    assert.equal(isQuorate(withLastRemoved(two), [1]), false);
  });

  it("needs a majority of intact stores, or the named command", () => {
    const reported = (override: boolean) => [
      ...states([1], [1, 2, 3], { startOverride: override }),
      ...states([2, 3], [], { intact: false }),
    ];
    const refused = evaluateQuorum(config(3), view([1, 2, 3], false), reported(false));
    assert.deepEqual([refused.quorate, refused.primary], [false, false]);
    assert.match(refused.reason, /stores of node2, node3 are new, lost or damaged/);
    assert.ok(refused.reason.includes(START_OVERRIDE_COMMAND));
    assert.equal(evaluateQuorum(config(3), view([1, 2, 3], false), reported(true)).primary, true);
  });

  it("of two nodes one damaged store is too many, unless the other is running", () => {
    const two = config(2, { mode: "fence" as const });
    const reported = [...states([1], [1, 2]), ...states([2], [], { intact: false })];
    assert.equal(evaluateQuorum(two, view([1, 2], false), reported).quorate, false);
    assert.equal(evaluateQuorum(two, view([1, 2], true), reported).primary, true);
  });

  it("a new cluster, where nobody has promised anything, starts with a majority", () => {
    assert.equal(evaluateQuorum(config(3), view([1, 2], false), states([1, 2], [])).primary, true);
  });
});

describe("the previous primary view", () => {
  it("is the newest that any member knows", () => {
    const reported = [...states([1], [1, 2], {}), ...states([3], [2, 3], { promisedPrimary: 6 })];
    const verdict = evaluateQuorum(config(4, { mode: "lowest-id" as const }), view([1, 3]), reported);
    assert.deepEqual(
      verdict.missing.map(({ id, account }) => [id, account]),
      [[2, "unaccounted"]],
    );
  });

  it("does not count a node as missing that is present in a later incarnation", () => {
    const now = view([1, 2]);
    const later = {
      ...now,
      members: now.members.map((m) => (m.id === 2 ? { ...m, incarnation: 2, seniority: 0 } : m)),
    };
    const reported = [...states([1], [1, 2]), ...states([2], [1, 2], { incarnation: 2 })];
    const verdict = evaluateQuorum(config(2, { mode: "fence" as const }), later, reported);
    assert.deepEqual(verdict.missing, []);
    assert.equal(verdict.primary, true);
  });
});

describe("options that can lose changes", () => {
  it("are refused with a message that says what to do, unless the loss is accepted", () => {
    const lossy: [Partial<QuorumConfig>, RegExp][] = [
      [{ mode: "fence" as const, fencing: false }, /two_node without fencing.*Configure a fence device/],
      [{ mode: "fence", waitForAll: false }, /two_node without wait_for_all/],
    ];
    for (const [options, words] of lossy) {
      assert.match(refuseLossy(config(2, options)) ?? "", words);
      assert.equal(refuseLossy(config(2, { ...options, acceptLoss: true })), undefined);
    }
    assert.equal(refuseLossy(config(2, { mode: "fence" as const })), undefined);
  });

  it("accepted losses without a fence device let the survivor go on", () => {
    const two = config(2, { mode: "fence" as const, fencing: false, acceptLoss: true });
    assert.equal(evaluateQuorum(two, view([1]), states([1], [1, 2])).primary, true);
    const withFence = { ...two, fencing: true };
    assert.equal(
      evaluateQuorum(withFence, view([1]), states([1], [1, 2])).primary,
      false,
      "a device that is there is waited for",
    );
  });

  it("impossible numbers are refused", () => {
    assert.equal(refuseImpossible(config(3, { mode: "fence" as const })), undefined, "a pair that has grown");
    const heavy = config(2).nodes.map((node) => ({ ...node, votes: node.id }));
    assert.match(refuseImpossible(config(2, { mode: "fence" as const, nodes: heavy })) ?? "", /two_node/);
    assert.equal(
      refuseImpossible(config(1, { mode: "fence" as const })),
      undefined,
      "before the second node has joined",
    );
    assert.match(refuseImpossible(config(2, { mode: "fence", expectedVotes: 3 })) ?? "", /two_node/);
    assert.match(refuseImpossible(config(2, { expectedVotes: 0 })) ?? "", /expected_votes is 0/);
    assert.match(refuseImpossible(config(1, { nodes: [{ id: 1, name: "a", votes: 0 }] })) ?? "", /No node has a vote/);
    const twice = [
      { id: 1, name: "a", votes: 1 },
      { id: 1, name: "b", votes: 1 },
    ];
    assert.match(refuseImpossible(config(2, { nodes: twice })) ?? "", /same id/);
    assert.equal(refuseImpossible(config(3)), undefined);
  });
});

describe("quorum with an arbiter", () => {
  const four = config(4, { arbiter: "r1" });
  /** The arbiter's response: it grants its vote to this primary number, or refuses with 0. */
  const word = (number: number, register = "r1") => ({ register, number, text: "node2 went on." });
  const reported = states([3, 4], [1, 2, 3, 4]);

  it("the verdict says whether its reason advises recovery", () => {
    const override = { ...word(0), text: `Run ${START_OVERRIDE_COMMAND}.`, advisesOverride: true } as const;
    const configs = [config(3), config(3, { waitForAll: true }), four];
    const progress = [{}, { intact: false }, { empty: true }, { startOverride: true }];
    const advised = new Set<boolean>();

    for (const rules of configs)
      for (const ids of [[1], [1, 2]])
        for (const more of progress)
          for (const vote of [undefined, word(0), override])
            for (const isRunning of [true, false]) {
              const present = view(ids, isRunning);
              const verdict = evaluateQuorum(rules, present, states(ids, [1, 2, 3], more), vote);
              const mentions = verdict.reason.split(START_OVERRIDE_COMMAND).length - 1;
              // Without quorum, the reason names the command once if it advises recovery, and otherwise never.
              assert.equal(verdict.advisesRecovery ? 1 : 0, verdict.quorate ? 0 : mentions, verdict.reason);
              advised.add(verdict.advisesRecovery);
            }
    assert.equal(advised.size, 2);
  });

  it("exactly half waits for the vote, and with it goes on at once: the others are outvoted", () => {
    const waits = evaluateQuorum(four, view([3, 4]), reported);
    assert.deepEqual([waits.quorate, waits.arbiter], [false, "wanted"]);
    const refused = evaluateQuorum(four, view([3, 4]), reported, word(0));
    assert.match(refused.reason, /exactly half, 2 of 4.*node2 went on/);
    const granted = evaluateQuorum(four, view([3, 4]), reported, word(5));
    assert.deepEqual([granted.quorate, granted.primary, granted.arbiter], [true, true, "granted"]);
    assert.deepEqual(
      granted.missing.map(({ account }) => account),
      ["outvoted", "outvoted"],
    );
  });

  it("the vote of another register is ignored", () => {
    assert.equal(evaluateQuorum(four, view([3, 4]), reported, word(5, "r0")).quorate, false);
    assert.equal(
      evaluateQuorum(config(4), view([3, 4]), reported, word(5)).quorate,
      false,
      "nor where none is agreed on",
    );
  });

  it("only an exact half requests the vote", () => {
    assert.equal(evaluateQuorum(four, view([4]), states([4], [1, 2, 3, 4]), word(5)).quorate, false);
    const majority = evaluateQuorum(four, view([2, 3, 4]), states([2, 3, 4], [1, 2, 3, 4]));
    assert.deepEqual([majority.primary, majority.arbiter], [true, "none"]);
    assert.equal(
      evaluateQuorum(config(5, { arbiter: "r1" }), view([1, 2]), states([1, 2], ALL), word(5)).quorate,
      false,
    );
  });

  it("a damaged store counts no vote, so it can reduce a majority to a half", () => {
    const [first, second] = states([1, 2], [1, 2]);
    assert.ok(first && second);
    const two = config(2, { arbiter: "r1" });
    const verdict = evaluateQuorum(two, view([1, 2]), [first, { ...second, intact: false }]);
    assert.deepEqual([verdict.quorate, verdict.arbiter], [false, "wanted"]);
  });

  it("of two nodes none goes on by a fence alone, nor by the tie-breaker: the other's changes would be lost", () => {
    const fenced = states([1], [1, 2], { fenced: [{ id: 2, incarnation: 1 }] });
    for (const options of [{ mode: "fence" as const }, { mode: "lowest-id" as const }]) {
      assert.equal(evaluateQuorum(config(2, options), view([1]), fenced).primary, true, "without an arbiter it may");
      assert.equal(evaluateQuorum(config(2, { ...options, arbiter: "r1" }), view([1]), fenced).primary, false);
    }
  });

  it("wait_for_all comes first", () => {
    const two = config(2, { waitForAll: true, arbiter: "r1" });
    const verdict = evaluateQuorum(two, view([1], false), states([1], [1, 2]), word(5));
    assert.deepEqual([verdict.quorate, verdict.arbiter], [false, "none"]);
    assert.match(verdict.reason, /wait_for_all/);
  });
});
