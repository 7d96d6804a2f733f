// Tests how the votes that a backend's cluster engine reports (two_node, a quorum device, expected votes) change the
// verdict. In `evaluate(4, 2, votes, true)`, two of four nodes are present, and the others are fenced.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { BackendVotes, View } from "../../../../runtime/kernel/membership/view.ts";
import { combineVotes, sameVotes } from "../../../../runtime/kernel/quorum/backend-votes.ts";
import type { QuorumConfig } from "../../../../runtime/kernel/quorum/types.ts";
import type { VoterState } from "../../../../runtime/kernel/quorum/verdict.ts";
import { evaluateQuorum } from "../../../../runtime/kernel/quorum/votes.ts";

function config(nodes: number): QuorumConfig {
  return {
    nodes: Array.from({ length: nodes }, (_, i) => ({ id: i + 1, name: `n${i + 1}`, votes: 1 })),
    mode: "majority" as const,
    fencing: true,
    acceptLoss: false,
  };
}

/** A view of the nodes 1 to `here` of `nodes`, which were all members before; `fenced`: the others are off. */
function evaluate(
  nodes: number,
  here: number,
  votes: BackendVotes | undefined,
  fenced: boolean,
  running = true,
  arbiter?: string,
) {
  const ids = Array.from({ length: nodes }, (_, i) => i + 1);
  const incarnations = ids.map((id) => ({ id, incarnation: 1 }));
  const chain = running ? { primaryNumber: 4, seniority: 2 } : { primaryNumber: 0, seniority: 0 };
  const view: View = {
    id: { number: 9, proposer: 1 },
    members: incarnations.slice(0, here).map((life) => ({ ...life, featureLevel: 1, ...chain })),
    departures: [],
    backendQuorate: true,
    ...(votes === undefined ? {} : { backendVotes: votes }),
  };
  const states: VoterState[] = incarnations.slice(0, here).map((life) => ({
    ...life,
    promisedPrimary: 4,
    promisedMembers: incarnations,
    intact: true,
    fenced: fenced ? incarnations.slice(here) : [],
  }));
  const { quorate, primary, reason } = evaluateQuorum(
    { ...config(nodes), ...(arbiter === undefined ? {} : { arbiter }) },
    view,
    states,
  );
  return { quorate, primary, reason };
}

describe("the votes of the transport's cluster engine", () => {
  const two: BackendVotes = { expected: 2, twoNode: true };
  const device: BackendVotes = { expected: 5, twoNode: false, device: 1 };

  it("let one of two nodes continue once the other is off, but never at a start", () => {
    assert.equal(evaluate(2, 1, undefined, true).quorate, false);
    assert.deepEqual([evaluate(2, 1, two, false).quorate, evaluate(2, 1, two, false).primary], [true, false]);
    assert.equal(evaluate(2, 1, two, true).primary, true);
    const start = evaluate(2, 1, two, true, false);
    assert.equal(start.quorate, false);
    assert.match(start.reason, /wait_for_all/);
  });

  it("let half of the nodes continue with a quorum device once the others are off, but never at a start", () => {
    assert.equal(evaluate(4, 2, undefined, true).quorate, false);
    assert.equal(evaluate(4, 2, { ...device, device: 0 }, true).quorate, false);
    assert.deepEqual([evaluate(4, 2, device, false).quorate, evaluate(4, 2, device, false).primary], [true, false]);
    assert.equal(evaluate(4, 2, device, true).primary, true);
    assert.match(evaluate(4, 2, device, true).reason, /1 more from the quorum device/);
    assert.equal(evaluate(4, 2, device, true, false).quorate, false);
  });

  it("start a cluster only with a node from every partition that the quorum device may have let continue", () => {
    // Of 3, at least 2 went on with one vote of the device, and of 4, at least 1 with three.
    assert.equal(evaluate(3, 2, { expected: 4, twoNode: false, device: 1 }, false, false).quorate, true);
    assert.equal(evaluate(3, 1, { expected: 4, twoNode: false, device: 1 }, false, false).quorate, false);
    assert.equal(evaluate(4, 3, { expected: 7, twoNode: false, device: 3 }, false, false).quorate, false);
    assert.equal(evaluate(4, 4, { expected: 7, twoNode: false, device: 3 }, false, false).quorate, true);
  });

  it("do not let fewer nodes continue when the engine's expected votes were lowered", () => {
    assert.equal(evaluate(5, 2, { expected: 5, twoNode: false, device: 1 }, true).quorate, false);
    assert.equal(evaluate(3, 1, { expected: 1, twoNode: false }, true).quorate, false);
  });

  it("ignore the quorum device when Systole's own arbiter has a vote, since the arbiter would not know of that partition", () => {
    assert.equal(evaluate(4, 2, device, true).quorate, true);
    assert.equal(evaluate(4, 2, device, true, true, "r1").quorate, false);
    assert.equal(evaluate(4, 3, device, true, true, "r1").quorate, true);
  });

  it("can ask for more votes than the nodes have, and the reason names the disagreement", () => {
    assert.equal(evaluate(3, 2, undefined, true).quorate, true);
    const more = evaluate(3, 2, { expected: 5, twoNode: false }, true);
    assert.equal(more.quorate, false);
    assert.match(more.reason, /2 of 5 expected votes .* reports a quorum, but both have to agree/);
  });

  it("combine to the strictest report, and to nothing while a member has not reported", () => {
    assert.equal(combineVotes([two, undefined]), undefined);
    assert.deepEqual(combineVotes([two, { expected: 3, twoNode: false }]), { expected: 3, twoNode: false });
    assert.deepEqual(combineVotes([device, { ...device, device: 0 }]), { ...device, device: 0 });
    const none = { expected: 5, twoNode: false };
    for (const reports of [
      [device, none],
      [none, device],
    ])
      assert.deepEqual(combineVotes(reports), { ...device, device: 0 });
    assert.ok(sameVotes(combineVotes([device, device]), device));
    assert.ok(!sameVotes(device, none));
  });
});
