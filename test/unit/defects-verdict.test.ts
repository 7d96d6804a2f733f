// Tests when `npm run soak -- defects` passes. The campaign damages a file on the standby, and checks whether the
// assessment and the drill reveal the damage before a failover does.

import assert from "node:assert/strict";
import { test } from "node:test";
import { type Outcome, summarize, type Trial } from "../soak/defects/summary.ts";

// SERVED: the failover worked. MISSED: it failed without a warning. SHOWN: it failed, and the assessment had warned.
const SERVED: Outcome = {
  assessment: { kind: "nothing", text: "" },
  drill: { kind: "proven", text: "" },
  breaksCheck: false,
};
const MISSED: Outcome = { ...SERVED, clientError: "refused" };
const SHOWN: Outcome = { ...MISSED, assessment: { kind: "difference", text: "" } };

function passes(...outcomes: Trial["outcome"][]): boolean {
  const defect = { path: "/etc/nginx/nginx.conf", damage: "empty" } as const;
  return summarize(outcomes.map((outcome) => ({ service: "nginx", defect, outcome }))).hasPassed;
}

test("the assessment may miss one in ten defects, and harmless ones do not count", () => {
  const eight = Array.from({ length: 8 }, () => SHOWN);
  assert.equal(passes(...eight, SHOWN, MISSED, SERVED), true);
  assert.equal(passes(SERVED), false);
  assert.equal(passes(...eight, MISSED, { ...SERVED, assessment: SHOWN.assessment }), false);
});

test("a wrong proof, or a trial that was not judged, fails the campaign", () => {
  assert.equal(passes({ ...SHOWN, breaksCheck: true, drill: { kind: "failed", text: "" } }), true);
  assert.equal(passes({ ...SHOWN, breaksCheck: true }), false);
  assert.equal(passes(SHOWN, { error: "timeout" }), false);
});

test("the healthy cluster must fail over, show no difference and be proven", () => {
  const isHealthy = (outcome: Outcome) => summarize([{ service: "nginx", outcome }]).hasPassed;
  assert.equal(isHealthy(SERVED), true);
  assert.equal(isHealthy(MISSED), false);
  assert.equal(isHealthy({ ...SERVED, assessment: SHOWN.assessment }), false);
  assert.equal(isHealthy({ ...SERVED, drill: { kind: "skipped", text: "" } }), false);
});
