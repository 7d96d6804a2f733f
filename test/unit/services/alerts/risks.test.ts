// Tests which results of the readiness assessment are announced.

import assert from "node:assert/strict";
import { test } from "node:test";
import { MAX_ENDED, ProblemList } from "../../../../runtime/services/alerts/problems/list.ts";
import { enterRisks } from "../../../../runtime/services/alerts/problems/risks.ts";

/** Returns a function that enters the faults with these codes, and returns what is announced. */
function assessments(list = new ProblemList()) {
  return (codes: readonly string[], { isConclusive = true, expected = [""], repeats = false } = {}) => {
    const faults = codes.map((code) => ({ code, text: "", command: "" }));
    return enterRisks({ type: "assessed", faults, expected, isConclusive, text: "" }, repeats, list, 0);
  };
}

test("a fault is announced once, and its end only when it is known", () => {
  const next = assessments();
  const unsure = { isConclusive: false };
  const announced = [next([]), next(["a"]), next([], unsure), next(["a"]), next(["a", "b"]), next(["b"]), next([])];
  assert.deepEqual(
    announced.map((one) => one?.change.atRisk),
    [undefined, true, undefined, undefined, true, undefined, false],
  );
});

test("planned work excuses only the faults that it causes, and only while it lasts", () => {
  const next = assessments();
  const during = { expected: ["replication"] };
  assert.equal(next(["replication"], during)?.change.isPlanned, true);
  assert.equal(next(["replication"], during), undefined);
  assert.equal(next(["replication", "preflight"], during)?.change.isPlanned, false);
  assert.equal(next(["replication"])?.change.isPlanned, false);
  assert.equal(next(["replication"], during), undefined);
});

test("a new coordinator repeats a risk, and sends the all-clear of one that has ended meanwhile", () => {
  const list = new ProblemList();
  assessments(list)(["a"]);
  const successor = () => assessments(new ProblemList(list.entries));
  assert.equal(successor()(["a"], { repeats: true })?.change.atRisk, true);
  assert.equal(successor()([], { repeats: true })?.isAllClear, true);
});

test("the list keeps a bounded number of ended entries", () => {
  const list = new ProblemList();
  const next = assessments(list);
  for (let at = 0; at < 2 * MAX_ENDED; at += 1) next([`${at}`]);
  next([]);
  list.takeChanges();
  assert.equal(list.entries.length, MAX_ENDED);
});
