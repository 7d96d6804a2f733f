// Tests when the arbiter gains and loses its vote. The coordinator of a majority of the nodes decides, one step at a
// time.
//
// The arbiter holds a register: a small record with an id, which is replaced by compare-and-swap. The arbiter has a
// vote while the CIB names that id.

import assert from "node:assert/strict";
import { test } from "node:test";
import { applyEdits } from "../../../../runtime/kernel/cib/edits.ts";
import { type Element, element } from "../../../../runtime/kernel/cib/element.ts";
import { emptyCib } from "../../../../runtime/kernel/cib/version.ts";
import type { ArbiterCall, ArbiterOutcome, QuorumState } from "../../../../runtime/kernel/messages.ts";
import { formatLineage, type Lineage, parseLineage } from "../../../../runtime/kernel/quorum/lineage.ts";
import { ArbiterMonitor, type ArbiterMonitorEffect } from "../../../../runtime/services/arbiter/monitor.ts";
import { committedArbiter } from "../../../../runtime/services/controller/voters.ts";

const NODES = [1, 2, 3, 4].map((id) => ({ id, name: `n${id}` }));
/** The content of this cluster's register "r1". */
const OURS: Lineage = { cluster: "shop", register: "r1", number: 3, members: [1, 2], base: 3, claim: "1.1.5.1" };

/** A CIB with these votes ("id:votes" for each node), and the id of the register that has a vote. */
function cibWith(voters: string, arbiter?: string): Element {
  const pairs = Object.entries({ "systole-voters": voters, "systole-arbiter": arbiter }).flatMap(([name, value]) =>
    value === undefined ? [] : [element("nvpair", { id: `x-${name}`, name, value })],
  );
  const founding = emptyCib();
  const config = element("crm_config", {}, [element("cluster_property_set", { id: "x" }, pairs)]);
  const [configuration, ...rest] = founding.children;
  assert.ok(configuration);
  const others = configuration.children.filter((child) => child.name !== "crm_config");
  return { ...founding, children: [{ ...configuration, children: [config, ...others] }, ...rest] };
}

function quorumState(members: readonly number[], more: Partial<QuorumState> = {}): QuorumState {
  const incarnations = members.map((id) => ({ id, incarnation: 1, featureLevel: 1, primaryNumber: 3, seniority: 1 }));
  return {
    view: { id: { number: 9, proposer: 1 }, members: incarnations, departures: [] },
    coordinator: 1,
    quorate: true,
    primary: true,
    established: true,
    primaryNumber: 3,
    votes: members.length,
    expectedVotes: 4,
    reason: "",
    missing: [],
    ...more,
  };
}

interface Setup {
  /** The ids of the nodes that are to have a vote. */
  readonly wanted?: string;
  /** Whether the node's configuration names an arbiter. */
  readonly named?: boolean;
  readonly self?: number;
}

/** An arbiter monitor, its effects, and helpers to answer them. */
class Harness {
  readonly watch: ArbiterMonitor;
  readonly events: string[] = [];
  readonly wanted = new Map<number, number>();
  readonly calls: { readonly id: string; readonly call: ArbiterCall }[] = [];
  changes = 0;
  nowMs = 0;
  #cib: Element;
  #request: string | undefined;

  constructor(cib: Element, { wanted = "1 2 3 4", named = true, self = 1 }: Setup = {}) {
    this.#cib = cib;
    const votes = this.wanted;
    for (const id of wanted.split(" ")) votes.set(Number(id), 1);
    const arbiter = named ? { arbiter: { cluster: "shop" } } : {};
    const voters = { votes, expectedVotes: () => undefined, mode: named ? "arbiter" : "majority", ...arbiter } as const;
    const runId = "01234567-0000-4000-8000-000000000000";
    this.watch = new ArbiterMonitor({ self, nodes: NODES, runId, wanted: voters }, cib);
  }

  /** The id of the register that has a vote, if any. */
  get register(): string | undefined {
    return committedArbiter(this.#cib);
  }

  take(effects: readonly ArbiterMonitorEffect[]): void {
    for (const effect of effects) {
      if (effect.type === "plugin-call") {
        const { id, timeoutMs: _, ...call } = effect.call;
        this.calls.push({ id, call });
      } else if (effect.type === "event") this.events.push(effect.event.code);
      else {
        this.changes += 1;
        this.#request = effect.request.id;
        const edited = applyEdits(this.#cib, effect.request.edits);
        assert.ok(edited.ok);
        this.#cib = edited.cib;
      }
    }
  }

  /** Gives the monitor a new quorum state, and advances to its next deadline. */
  stand(now: QuorumState): void {
    this.take(this.watch.step({ type: "standing", standing: now }, this.nowMs));
    this.wait();
  }

  /** Advances to the next deadline and ticks. */
  wait(): void {
    const deadlineMs = this.watch.deadlineMs();
    assert.ok(deadlineMs !== undefined, "it waits for nothing");
    this.nowMs = deadlineMs;
    this.take(this.watch.step({ type: "tick" }, this.nowMs));
  }

  answer(outcome: ArbiterOutcome): void {
    const lastCall = this.calls.at(-1);
    assert.ok(lastCall);
    this.take(this.watch.step({ type: "plugin-outcome", kind: "arbiter", id: lastCall.id, outcome }, this.nowMs));
  }

  /** Reports the last requested change as committed. */
  done(): void {
    const requestId = this.#request ?? assert.fail("nothing was changed");
    this.take(this.watch.step({ type: "cib", cib: this.#cib }, this.nowMs));
    const outcome = { outcome: "done", version: { adminEpoch: 0, epoch: 2, numUpdates: 0 } } as const;
    this.take(this.watch.step({ type: "answer", requestId, outcome }, this.nowMs));
  }
}

const read = (held: Lineage): ArbiterOutcome => ({ outcome: "read", text: formatLineage(held), tag: "t1" });

test("a register is set up, tested for compare-and-swap, and then gets a vote under its name", () => {
  const harness = new Harness(cibWith("1:1 2:1 3:1 4:1"));
  harness.stand(quorumState([1, 2, 3]));
  assert.deepEqual(harness.calls.at(-1)?.call, { verb: "read" });
  harness.answer({ outcome: "absent" });
  const setUp = harness.calls.at(-1)?.call;
  assert.ok(setUp?.verb === "replace" && setUp.expectedTag === undefined);
  const lineage = parseLineage(setUp.text);
  assert.deepEqual([lineage?.cluster, lineage?.number, lineage?.members], ["shop", 3, [1, 2, 3]]);
  harness.answer({ outcome: "replaced" });
  assert.deepEqual(harness.calls.at(-1)?.call, setUp, "the same again, which must fail");
  assert.equal(harness.changes, 0);
  harness.answer({ outcome: "conflict" });
  assert.equal(harness.register, lineage?.register);
  harness.done();
  assert.deepEqual(harness.events, ["arbiter-votes"]);
  assert.match(harness.watch.status?.text ?? "", /has a vote; it is reachable from this node/);
});

test("when the node list changes, the register is checked soon, because its vote must be removed first", () => {
  const harness = new Harness(cibWith("1:1 2:1", "r1"), { wanted: "1 2" });
  harness.stand(quorumState([1, 2]));
  harness.answer(read(OURS));
  harness.wanted.delete(2);
  harness.take(harness.watch.step({ type: "wall-clock", epochMs: 0 }, harness.nowMs));
  assert.ok((harness.watch.deadlineMs() ?? Number.POSITIVE_INFINITY) <= harness.nowMs + 1_000);
  harness.wait();
  assert.equal(harness.register, undefined);
});

test("a server without compare-and-swap gets no vote, and is reported once", () => {
  const harness = new Harness(cibWith("1:1 2:1"), { wanted: "1 2" });
  harness.stand(quorumState([1, 2]));
  for (let round = 0; round < 2; round += 1) {
    harness.answer({ outcome: "absent" });
    harness.answer({ outcome: "replaced" });
    harness.answer({ outcome: "replaced" });
    harness.wait();
  }
  assert.equal(harness.register, undefined);
  assert.deepEqual(harness.events, ["arbiter-unfit"]);
});

test("a register of another cluster, or with foreign content, is left alone", () => {
  for (const held of [read({ ...OURS, cluster: "other" }), { outcome: "read", text: "hello", tag: "t" } as const]) {
    const harness = new Harness(cibWith("1:1 2:1"), { wanted: "1 2" });
    harness.stand(quorumState([1, 2]));
    harness.answer(held);
    assert.deepEqual([harness.calls.length, harness.events], [1, ["arbiter-foreign"]]);
  }
});

test("an earlier register of this cluster is taken over under a new name", () => {
  const harness = new Harness(cibWith("1:1 2:1"), { wanted: "1 2" });
  harness.stand(quorumState([1, 2]));
  harness.answer(read(OURS));
  const setUp = harness.calls.at(-1)?.call;
  assert.ok(setUp?.verb === "replace");
  assert.equal(setUp.expectedTag, "t1");
  assert.notEqual(parseLineage(setUp.text)?.register, OURS.register);
});

test("nobody but the coordinator of a majority of nodes decides", () => {
  const cases: readonly (readonly [QuorumState, Setup])[] = [
    [quorumState([1, 2]), {}],
    [quorumState([1, 2, 3], { primary: false }), {}],
    [quorumState([1, 2, 3], { coordinator: 2 }), {}],
    [quorumState([1, 2, 3]), { self: 2 }],
  ];
  for (const [now, setup] of cases) {
    for (const cib of [cibWith("1:1 2:1 3:1 4:1"), cibWith("1:1 2:1 3:1 4:1", "r9")]) {
      const harness = new Harness(cib, setup);
      harness.stand(now);
      harness.answer({ outcome: "absent" });
      assert.deepEqual([harness.calls.length, harness.changes], [1, 0]);
    }
  }
});

test("the vote is removed when the register was replaced or is ahead of the cluster, when the votes are to change, and when no arbiter is configured", () => {
  const lost = new Harness(cibWith("1:1 2:1", "r9"), { wanted: "1 2" });
  lost.stand(quorumState([1, 2]));
  lost.answer(read(OURS));
  assert.equal(lost.register, undefined);
  const changing = new Harness(cibWith("1:1 2:1", "r1"), { wanted: "1 2 3" });
  changing.stand(quorumState([1, 2, 3]));
  assert.equal(changing.register, undefined);
  const ahead = new Harness(cibWith("1:1 2:1", "r1"), { wanted: "1 2" });
  ahead.stand(quorumState([1, 2]));
  ahead.answer(read({ ...OURS, number: 4 }));
  assert.equal(ahead.register, undefined);
  const unnamed = new Harness(cibWith("1:1 2:1", "r1"), { wanted: "1 2", named: false });
  unnamed.stand(quorumState([1, 2]));
  assert.deepEqual([unnamed.register, unnamed.calls.length], [undefined, 0]);
  for (const harness of [lost, changing, ahead, unnamed]) {
    harness.done();
    assert.ok(harness.events.includes("arbiter-votes-no-more"));
  }
});

test("the vote stays while the register is unchanged, and an unreachable arbiter causes only a warning", () => {
  const harness = new Harness(cibWith("1:1 2:1", "r1"), { wanted: "1 2" });
  harness.stand(quorumState([1, 2]));
  harness.answer(read(OURS));
  assert.deepEqual(harness.watch.status?.given, { members: [1, 2], primaryNumber: 3 });
  harness.wait();
  harness.answer({ outcome: "timeout", reason: "No answer." });
  harness.wait();
  harness.answer({ outcome: "error", reason: "Connection refused." });
  assert.equal(harness.watch.status?.reachable, false);
  harness.wait();
  harness.answer(read(OURS));
  assert.deepEqual([harness.changes, harness.events], [0, ["arbiter-unreachable", "arbiter-reachable"]]);
});

test("an odd number of votes cannot split evenly, which is reported once", () => {
  const harness = new Harness(cibWith("1:1 2:1 3:1"), { wanted: "1 2 3" });
  harness.stand(quorumState([1, 2, 3]));
  harness.answer({ outcome: "absent" });
  harness.wait();
  harness.answer({ outcome: "absent" });
  assert.deepEqual([harness.changes, harness.events], [0, ["arbiter-idle"]]);
});

test("a node whose configuration names no arbiter and whose CIB has none does nothing", () => {
  const harness = new Harness(cibWith("1:1 2:1"), { wanted: "1 2", named: false });
  harness.stand(quorumState([1, 2]));
  assert.deepEqual([harness.calls.length, harness.changes, harness.watch.status], [0, 0, undefined]);
});

test("a requested check is a new call, even if one is under way", () => {
  const harness = new Harness(cibWith("1:1 2:1 3:1 4:1"), { self: 2 });
  harness.stand(quorumState([1, 2, 3]));
  harness.take(harness.watch.step({ type: "check-arbiter" }, harness.nowMs));
  const state = () => [harness.calls.length, harness.watch.status?.isChecking, harness.watch.status?.reachable];

  harness.answer({ outcome: "absent" });
  assert.deepEqual(state(), [2, true, true]);
  harness.answer({ outcome: "timeout", reason: "No answer." });
  assert.deepEqual(state(), [2, undefined, false]);
});
