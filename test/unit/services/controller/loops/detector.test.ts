// Tests which repeating plans are reported as a loop, and when the report ends. `repeat` runs a cycle of scripted
// transitions (../harness.ts), and can change the CIB during each operation.

import assert from "node:assert/strict";
import { test } from "node:test";
import { problemsOf } from "../../../../../runtime/advice/checks/status.ts";
import { applyEdits } from "../../../../../runtime/kernel/cib/edits.ts";
import { withAttributes } from "../../../../../runtime/kernel/cib/element.ts";
import type { CibEdit } from "../../../../../runtime/kernel/messages.ts";
import { NODES } from "../../../../../runtime/model/cib/sections.ts";
import { TICKETS } from "../../../../../runtime/model/cib/status-section.ts";
import { attributeEdit } from "../../../../../runtime/services/attributes/edits.ts";
import { LOOP_ROUNDS } from "../../../../../runtime/services/controller/loops/detector.ts";
import { MAX_FOLLOW_UP_PLANS } from "../../../../../runtime/services/controller/planning/planning.ts";
import { statusWithProblems } from "../../../advice/examined.ts";
import { type Harness, resource, type Step, started } from "../harness.ts";

const RESTART = [resource(1, "stop", "a", 2), resource(1, "start", "a", 2)];
type During = (harness: Harness, at: number) => void;

function planAlways(harness: Harness, ...steps: readonly Step[]): void {
  harness.plans.splice(0, Infinity, ...Array.from({ length: 10 }, () => steps));
}

function tick(harness: Harness): void {
  harness.nowMs += 1000;
  harness.give({ type: "tick" });
}

/** Each transition has the next step of the cycle. `during` is called while its operation is pending. */
function repeat(cycle: readonly Step[], rounds: number, during: During = () => {}): Harness {
  const stepAt = (at: number) => cycle[at % cycle.length] ?? assert.fail();
  const harness = started([stepAt(0)]);
  for (let at = 0; at < rounds * cycle.length; at += 1) {
    assert.equal(harness.sent.length, at + 1);
    planAlways(harness, stepAt(at));
    during(harness, at);
    tick(harness);

    planAlways(harness, stepAt(at + 1));
    harness.result(-1);
    tick(harness);
  }
  return harness;
}

function change(harness: Harness, edit: CibEdit | undefined): void {
  const edited = applyEdits(harness.cib, [edit ?? assert.fail()]);
  assert(edited.ok);
  harness.cib = edited.cib;
  harness.give({ type: "cib", cib: harness.cib });
}

function toggle(name: string, node = "2"): During {
  return (harness, at) => change(harness, attributeEdit(harness.cib, node, name, `${at % 2}`));
}

function togglePermanent(name: string): During {
  const path = [
    ...NODES,
    { name: "node", id: "2" },
    { name: "instance_attributes", id: "i" },
    { name: "nvpair", id: "p" },
  ];
  return (harness, at) => change(harness, { edit: "set", path, attributes: { name, value: `${at % 2}` } });
}

/** A rule names the attribute `pingd`. */
function withRule(during: During): During {
  const path = ["configuration", "constraints", "rsc_location", "rule", "expression"].map((name) => ({ name }));
  return (harness, at) => {
    if (at === 0) change(harness, { edit: "set", path, attributes: { attribute: "pingd" } });
    during(harness, at);
  };
}

function codes({ effects }: Harness): string[] {
  return effects.flatMap((effect) =>
    effect.type === "event" && effect.event.code.includes("loop") ? effect.event.code : [],
  );
}

/** What any node derives from the replicated CIB. */
function shown({ cib }: Harness, coordinator = "1") {
  const status = statusWithProblems(withAttributes(cib, { "dc-uuid": coordinator }));
  return problemsOf(status).find(({ code }) => code === "transition-loop");
}

test("a cycle is critical, names its resources, and is reported until the cluster rests", () => {
  const cycle = [...RESTART, resource(1, "reload", "c", 3)];
  assert.equal(shown(repeat(cycle, LOOP_ROUNDS - 1)), undefined);

  const harness = repeat(cycle, LOOP_ROUNDS);
  assert.match(shown(harness)?.title ?? "", / a, c$/);
  harness.configurationChanges();
  assert.equal(shown(harness)?.level, 2);

  planAlways(harness);
  harness.result(-1);
  assert.equal(shown(harness), undefined);
  assert.deepEqual(codes(harness), ["transition-loop", "transition-loop-ended"]);
});

test("a change that ends the loop ends the report, although other work goes on", () => {
  const harness = repeat(RESTART, LOOP_ROUNDS);
  planAlways(harness, resource(1, "start", "c", 3));
  const last = harness.sent.length - 1;
  harness.configurationChanges();
  harness.result(last);
  assert.equal(shown(harness), undefined);
});

test("the report of an earlier term is ignored, and then removed", () => {
  const harness = repeat(RESTART, LOOP_ROUNDS);
  harness.view([1, 2, 3], { coordinator: 2 });
  assert.equal(shown(harness, "2"), undefined);
  harness.view([1, 2, 3]);
  assert.equal(shown(harness), undefined);
});

test("any loop that suspends the planning is reported", () => {
  assert.equal(shown(repeat([resource(1, "monitor", "a", 2)], MAX_FOLLOW_UP_PLANS + 1))?.level, 2);
});

test("a transition that is aborted and planned again is no loop", () => {
  const harness = repeat(RESTART, 1, (running) => {
    for (let at = 0; at <= LOOP_ROUNDS; at += 1) {
      toggle("note")(running, at);
      tick(running);
    }
  });
  assert.deepEqual(codes(harness), []);
});

/** Changes that the repeated operations cause, or that no plan reads. The repetition is a loop in spite of them. */
const SIDE_EFFECTS: Readonly<Record<string, During>> = {
  "a promotion score that the operations set": toggle("master-a"),
  "a permanent promotion score": togglePermanent("master-a"),
  "an attribute of a rule that the operations set": withRule(toggle("pingd")),
  "an attribute that nothing uses": toggle("note", "3"),
};

for (const [name, during] of Object.entries(SIDE_EFFECTS)) {
  test(`a loop is not hidden by ${name}`, () => {
    assert.deepEqual(codes(repeat(RESTART, LOOP_ROUNDS + 1, during)), ["transition-loop"]);
  });
}

/** Outside causes, each of which justifies the repetition. */
const CAUSES: Readonly<Record<string, During>> = {
  "changes of the configuration": (harness) => harness.configurationChanges(),
  standby: togglePermanent("standby"),
  "a transient standby": toggle("standby"),
  cleanups: (harness, at) =>
    harness.give({ type: "request", from: 1, request: { request: "cleanup", id: `${at}`, who: "ann", resource: "c" } }),
  tickets: (harness, at) =>
    change(harness, {
      edit: "set",
      path: [...TICKETS, { name: "ticket_state", id: "t" }],
      attributes: { granted: `${at % 2}` },
    }),
  failures: (harness) => {
    const { operation } = harness.sent[0] ?? assert.fail();
    harness.result(0, 1, { node: 3, operation: { ...operation, action: "monitor" } });
  },
  fences: (harness) => harness.fenced("n3", false),
  "date rules": (harness) => {
    harness.recheckAtEpochSeconds = 1_700_000_001 + harness.nowMs / 1000;
  },
  "a score that flaps on an idle node": toggle("master-a", "3"),
  "an attribute that flaps faster than the operations": withRule((harness, at) => {
    for (const flap of [0, 1, 2]) toggle("pingd")(harness, at + flap);
  }),
};

for (const [name, during] of Object.entries(CAUSES)) {
  test(`restarts without a pause are no loop with ${name}`, () => {
    assert.deepEqual(codes(repeat(RESTART, LOOP_ROUNDS + 3, during)), []);
  });
}
