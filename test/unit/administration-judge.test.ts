// Tests the judge of `npm run soak -- administration`, which runs an administrator's command (a step) on a machine and
// reports what the cluster did wrong in response.

import assert from "node:assert/strict";
import { test } from "node:test";
import { type Evidence, judge, type Sighting } from "../soak/administration/judge.ts";
import { nameOf, TRIALS } from "../soak/administration/plan.ts";

// `before`, `after` and `copies` map each node on which the service runs to the identity of its process.
const OTHER = { name: "redis", before: { n2: "7" }, after: { n2: "7" }, isServed: true, longestGapMs: 1_000 };
const CRITICAL = { code: 2, text: "nginx" };
const BOTH = { n1: "1", n2: "2" };
const MOVED = { copies: { n2: "2" }, shownOn: ["n2"] };

/**
 * The judge's codes for the trial `name`, which is "STEP NODE PHASE". By default, nginx runs undisturbed on n1. `seen`
 * overrides the last observation, and `changes` the rest of the evidence.
 */
function codesOf(name: string, seen: Partial<Sighting>, changes: Partial<Evidence> = {}): string[] {
  const trial = TRIALS.find((each) => nameOf(each) === `nginx agent ${name}`);
  assert.ok(trial !== undefined);

  const copies = { n1: "1" };
  const last = { copies, shownOn: ["n1"], isShownFailed: false, isServed: true, check: { code: 0, text: "" }, ...seen };
  const quiet = { hasStepSucceeded: true, isIdle: true, fenced: [], operations: [], bystanders: [OTHER] };
  const evidence = { active: "n1", standby: "n2", before: copies, afterStep: copies, last, ...quiet, ...changes };
  return judge(trial, evidence).map(({ code }) => code);
}

test("a harmless step must change nothing", () => {
  const step = "daemon-reexec active running";
  const operation = (resource: string, code: string) => ({ operations: [{ resource, node: "n1", code }] });

  assert.deepEqual(codesOf(step, {}), []);
  assert.deepEqual(codesOf(step, {}, { fenced: ["n1"] }), ["fenced"]);
  assert.deepEqual(codesOf(step, MOVED), ["moved", "disturbed"]);
  assert.deepEqual(codesOf(step, { check: CRITICAL }), ["false-alarm"]);
  assert.deepEqual(codesOf(step, {}, operation("nginx", "monitor-failed")), ["false-failure"]);
  assert.deepEqual(codesOf(step, {}, operation("nginx", "stop")), ["needless-operation"]);
  assert.deepEqual(codesOf(step, {}, operation("nginx-ip", "stop")), ["other-touched"]);
  assert.deepEqual(codesOf(step, {}, { bystanders: [{ ...OTHER, after: { n2: "8" } }] }), ["other-replaced"]);
  assert.deepEqual(codesOf(step, {}, { bystanders: [{ ...OTHER, isServed: false }] }), ["other-not-served"]);
});

test("a killed daemon may move, and must not stay dead", () => {
  assert.deepEqual(codesOf("kill active running", MOVED), []);
  assert.deepEqual(codesOf("kill active running", { copies: {}, isServed: false }), ["dead-but-shown", "not-served"]);
});

test("a copy on the standby must be reported, and left alone", () => {
  const step = "start standby running";

  assert.deepEqual(codesOf(step, { copies: BOTH, check: CRITICAL }, { afterStep: BOTH }), []);
  assert.deepEqual(codesOf(step, { copies: BOTH }, { afterStep: BOTH }), ["copy-hidden"]);
  assert.deepEqual(codesOf(step, {}, { afterStep: BOTH }), ["copy-disturbed"]);
});

test("a stopped service must not come back, even if that is reported", () => {
  assert.deepEqual(codesOf("logrotate active stopping", { copies: {}, shownOn: [], isServed: false }), []);
  assert.deepEqual(codesOf("logrotate active stopping", { shownOn: [], check: CRITICAL }), ["left-running"]);
});
