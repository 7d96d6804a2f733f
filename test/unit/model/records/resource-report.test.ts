// Tests how a report carries the causes of a degradation between this release and the previous one.

import assert from "node:assert/strict";
import { test } from "node:test";
import { withFailedReload } from "../../../../runtime/model/history/failed-reload.ts";
import {
  DEGRADATION_CAUSES,
  isDegradedBy,
  type Report,
  readReport,
  reportText,
  withStatedCause,
} from "../../../../runtime/model/records/resource-report.ts";
import { asUnstartable } from "../../../../runtime/services/start-records/readings.ts";

/** As 0.4.0 writes them. */
const UNSTARTABLE = "It cannot be started here again: A file is missing.";
const WRONG_SECRET = "It cannot be started here again: its agent finds it only with the former value of password.";
const FAILED_RELOAD = "Reload failed, and the service keeps running: typo. Correct it, then reload or restart.";

function causesIn(attribute: string | null): string[] {
  return DEGRADATION_CAUSES.filter((cause) => isDegradedBy(readReport(attribute ?? undefined), cause));
}

function unstartable(problem: string): Report {
  const running = { outcome: { outcome: "state", state: "running" }, report: {} } as const;
  return asUnstartable(running, problem).report;
}

test("the causes in a report of this release do not depend on its words", () => {
  assert.deepEqual(causesIn(reportText({ degraded: "Reworded.", degradedBy: ["failed-reload"] })), ["failed-reload"]);
  assert.deepEqual(causesIn(reportText({ degraded: FAILED_RELOAD })), []);
});

test("causes accumulate, and the text is the one that the previous release reads", () => {
  assert.deepEqual(withFailedReload(unstartable("A file is missing."), "typo"), {
    degraded: `${FAILED_RELOAD} ${UNSTARTABLE}`,
    degradedBy: ["failed-reload", "unstartable"],
  });
});

test("a report of the previous release has its causes in its words", () => {
  for (const [degraded, causes] of [
    [UNSTARTABLE, ["unstartable"]],
    [WRONG_SECRET, ["unstartable", "wrong-secret"]],
    [`${FAILED_RELOAD} ${UNSTARTABLE}`, ["unstartable", "failed-reload"]],
    ["It is slow.", []],
  ] as const)
    assert.deepEqual(causesIn(JSON.stringify({ degraded })), causes);
});

test("an agent states in words that its service is unstartable", () => {
  assert.deepEqual(causesIn(reportText(withStatedCause({ degraded: UNSTARTABLE }))), ["unstartable"]);
  assert.deepEqual(causesIn(reportText(withStatedCause({ degraded: "It is slow." }))), []);
});

test("a cause of a later release is dropped", () => {
  assert.deepEqual(readReport('{"degraded":"","degradedBy":["later","unstartable"]}').degradedBy, ["unstartable"]);
});
