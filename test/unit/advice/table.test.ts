// The table of problems, and the rules by which lists of problems are joined.

import assert from "node:assert/strict";
import { test } from "node:test";
import { machineProblem } from "../../../runtime/advice/checks/machines.ts";
import { merged, newIn } from "../../../runtime/advice/problem.ts";
import { diagnosticProblem, faultProblem, problem, releasedCode } from "../../../runtime/advice/table.ts";
import { groupBy } from "../../../runtime/kernel/objects.ts";
import { ALL_ROWS } from "../../docs/problems-page.ts";

const identities = (problems) => problems.map(({ code, subject }) => `${code} ${subject ?? "-"}`);
const fullDisk = { topic: "space", text: "Only 3 MiB are free.", command: "df" } as const;

test("a code and a severity determine the rules of a problem", () => {
  const byIdentity = groupBy(ALL_ROWS, ([key, { code = key, severity }]) => `${code} ${severity}`);
  for (const [identity, rows] of byIdentity) {
    const rules = rows.map(([, { isTransient, followsPlannedWork, family, list }]) =>
      JSON.stringify({ isTransient, followsPlannedWork, family, list }),
    );
    assert.equal(new Set(rules).size, 1, identity);
  }
});

test("an earlier list replaces the same problem of the same subject, whatever its wording", () => {
  const ofStatus = [problem("disk-low", "n1", 200), problem("disk-low", "n2", 200)];
  const joined = merged([machineProblem("n1", { ...fullDisk, code: "space-low" })], ofStatus);

  assert.deepEqual(identities(joined), ["disk-low n1", "disk-low n2"]);
  assert.equal(joined[0].message, fullDisk.text);
});

test("a diagnostic that a status also finds is listed once, under the status's code", () => {
  const diagnostic = {
    severity: "warning",
    code: "shared-plug",
    element: "primitive",
    id: "pdu",
    path: "/",
    text: "A",
  };
  const ofFile = [diagnosticProblem(diagnostic, "pdu: A")];

  assert.deepEqual(identities(merged([], ofFile)), ["plug-shared -"]);
  assert.equal(merged([problem("plug-shared", "B")], ofFile).length, 1);
});

test("problems of one check never replace each other", () => {
  assert.equal(merged([problem("setting-unused", "A"), problem("setting-unused", "B")]).length, 2);
});

test("a change is warned only of what it adds", () => {
  const [old, added] = [problem("not-running", "A", "web"), problem("not-running", "A", "db")];
  assert.deepEqual(newIn([old], [old, added]), [added]);
});

test("what other releases send has a code too", () => {
  const codes = [
    machineProblem("n1", { ...fullDisk, code: "space-low" }),
    machineProblem("n1", { ...fullDisk, topic: "limits" }),
    machineProblem("n1", { ...fullDisk, code: "of-the-future" }),
    faultProblem({ code: "of-the-future", text: "A" }),
  ].map(({ code }) => code);
  assert.deepEqual(codes, ["disk-low", "machine", "machine", "failover-at-risk"]);
});

test("faults and machines keep their released codes", () => {
  const problems = [
    faultProblem({ code: "preflight", text: "A" }),
    machineProblem("n1", { ...fullDisk, code: "boot-disabled" }),
    problem("disk-low", "n1", 200),
  ];
  assert.deepEqual(problems.map(releasedCode), ["failover-at-risk", "machine", "disk-low"]);
});
