// Tests how a half claims the arbiter's vote, including calls with an unknown outcome. The test plays the arbiter: it
// answers each call with an outcome at a given time.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { Arbitration } from "../../../../runtime/kernel/cib/arbitration.ts";
import type { ArbiterCall, ArbiterOutcome } from "../../../../runtime/kernel/messages.ts";
import { ArbiterClaim } from "../../../../runtime/kernel/quorum/claim.ts";
import { formatLineage, type Lineage, parseLineage } from "../../../../runtime/kernel/quorum/lineage.ts";

const FREE: Lineage = { cluster: "c", register: "r1", number: 4, members: [1, 2], base: 4, claim: "set-up" };
const TIMEOUT: ArbiterOutcome = { outcome: "timeout", reason: "No answer." };

/** A claim of node 1, which has adopted primary view 4, and its calls. */
function claiming(adopted = 4) {
  const calls: { id: string; call: ArbiterCall }[] = [];
  const claim = new ArbiterClaim(
    {
      name: "1.1.9",
      register: "r1",
      members: [1],
      intact: [1],
      adopted,
      number: 5,
      call: (id, call) => calls.push({ id, call }),
    },
    false,
    0,
  );
  let answered = 0;
  /** Answers the oldest call without an answer. */
  const answer = (outcome: ArbiterOutcome, nowMs: number): void => {
    const next = calls[answered];
    assert.ok(next, "nothing was asked");
    answered += 1;
    claim.outcome(next.id, outcome, nowMs);
  };
  const last = (): ArbiterCall => calls.at(-1)?.call ?? assert.fail("nothing was asked");
  return { claim, calls, answer, last };
}

const read = (held: Lineage, tag = "t1"): ArbiterOutcome => ({ outcome: "read", text: formatLineage(held), tag });

/** What the last call wants to write. */
function written(call: ArbiterCall): Lineage {
  const text = call.verb === "replace" ? call.text : assert.fail("it only reads");
  return parseLineage(text) ?? assert.fail(text);
}

describe("a claim", () => {
  it("reads, replaces what it has read, and has the vote when that is done", () => {
    const { claim, answer, last } = claiming();
    answer(read(FREE), 10);
    const call = last();
    assert.equal(call.verb === "replace" ? call.expectedTag : "", "t1");
    assert.deepEqual(written(call), { ...FREE, number: 5, members: [1], base: 4, claim: "1.1.9.1" });
    assert.equal(claim.state.state, "asking");
    answer({ outcome: "replaced" }, 20);
    assert.deepEqual([claim.state.state, "number" in claim.state ? claim.state.number : 0], ["granted", 5]);
    assert.equal(claim.deadlineMs, undefined);
  });

  it("treats an unanswered replacement as possibly done: reads, and recognizes its own write", () => {
    const { claim, answer, last } = claiming();
    answer(read(FREE), 10);
    const own = written(last());
    answer(TIMEOUT, 1510);
    assert.notEqual(claim.state.state, "granted");
    claim.tick(claim.deadlineMs ?? 0);
    claim.tick(5000);
    answer(read(own, "t2"), 5010);
    assert.equal(claim.state.state, "granted");
  });

  it("retries if the register is unchanged, and yields if another half was faster", () => {
    const { claim, answer, last, calls } = claiming();
    answer(read(FREE), 10);
    const first = written(last()).claim;
    answer(TIMEOUT, 1510);
    claim.tick(5000);
    answer(read(FREE), 5010);
    assert.notEqual(written(last()).claim, first, "no two claims are equal");
    answer({ outcome: "conflict" }, 5020);
    answer(read({ ...FREE, number: 5, members: [2], claim: "2.1.9.1" }, "t2"), 5030);
    assert.equal(claim.state.state, "refused");
    const asked = calls.length;
    claim.tick(5030 + 4_999);
    assert.equal(calls.length, asked, "it is left alone for a while");
    claim.tick(5030 + 5_000);
    assert.equal(calls.length, asked + 1);
  });

  it("ignores late and unsolicited responses", () => {
    const { claim, answer, calls } = claiming();
    const [firstRead] = calls;
    assert.ok(firstRead);
    answer(TIMEOUT, 1500);
    claim.outcome(firstRead.id, read(FREE), 1600);
    claim.outcome("1.1.9.77", { outcome: "replaced" }, 1600);
    assert.equal(claim.state.state, "asking");
    claim.tick(5000);
    answer({ outcome: "replaced" }, 5010);
    assert.equal(claim.state.state, "unreachable", "a read is not answered by that");
  });

  it("is waited for while the answer may come soon, and no longer", () => {
    const { claim } = claiming();
    assert.equal(claim.worthWaiting(1_999), true);
    assert.equal(claim.deadlineMs, 2_000);
    claim.tick(2_000);
    assert.equal(claim.worthWaiting(2_000), false);
    assert.match(claim.state.text, /has not answered within 2000 ms/);
  });

  it("reports an empty register, foreign content, and an unreachable arbiter", () => {
    const cases: readonly (readonly [ArbiterOutcome, string, RegExp])[] = [
      [{ outcome: "absent" }, "refused", /is empty: its state is lost/],
      [{ outcome: "read", text: "hello", tag: "t" }, "refused", /not from a Systole cluster/],
      [read({ ...FREE, register: "r0" }), "refused", /not the one that the cluster has agreed on/],
      [{ outcome: "error", reason: "ECONNREFUSED." }, "unreachable", /arbiter failed: ECONNREFUSED\./],
    ];
    for (const [outcome, state, text] of cases) {
      const { claim, answer } = claiming();
      answer(outcome, 2_500);
      assert.equal(claim.state.state, state);
      assert.match(claim.state.text, text);
    }
  });

  it("is refused while it lacks later changes, until the operator accepts the loss", () => {
    const { claim, answer, last } = claiming(3);
    answer(read({ ...FREE, number: 9, members: [2], base: 4 }), 10);
    assert.equal(claim.state.state, "refused");
    claim.force();
    answer(read({ ...FREE, number: 9, members: [2], base: 4 }), 20);
    assert.equal(written(last()).number, 200_001, "above what the others have");
  });
});

it("a refusal that advises the override says so in the vote", () => {
  const members = [1, 2].map((id) => ({
    id,
    incarnation: 1,
    featureLevel: 6,
    primaryNumber: 3,
    seniority: 1,
  }));
  const view = { id: { number: 9, proposer: 1 }, members, departures: [] };
  const calls: string[] = [];
  const outlet = { callArbiter: (id: string) => void calls.push(id), emit: () => {} };
  const arbitration = new Arbitration({ self: 1, view, outlet, nowMs: () => 0, nameOf: (id) => `n${id}` });

  arbitration.request({ register: "r1", number: 5, intact: [1, 2], adopted: 3, startOverride: false });
  arbitration.outcome(calls[0] ?? "", read({ ...FREE, number: 9, members: [3, 4] }));
  assert.equal(arbitration.vote?.advisesOverride, true);
  assert.match(arbitration.vote?.text ?? "", /since: n3, n4 continued/);
});
