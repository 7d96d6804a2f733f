// The verdict of a test run, and of .ci/run.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { type Job, jobsOf } from "../../runner/jobs.ts";
import { runPool } from "../../runner/pool.ts";
import { summarize } from "../../runner/report.ts";
import { ROOT, SUITES, type Suite, testFiles } from "../../runner/suites.ts";

const PASSED = { outcome: "passed", file: "a.test.ts", name: "a", nesting: 0 } as const;
const CI = { requireAll: true, hasShared: true };

const withSkip = (text: string) => [PASSED, { ...PASSED, outcome: "skipped", text } as const];

test("a run fails if a test failed, or none passed", () => {
  assert.equal(summarize([PASSED], CI).ok, true);
  assert.equal(summarize([PASSED, { ...PASSED, outcome: "failed" }], CI).ok, false);
  assert.equal(summarize([], CI).ok, false);
});

test("a missing program fails only CI", () => {
  const records = withSkip("missing: nginx");

  assert.equal(summarize(records, { ...CI, requireAll: false }).ok, true);
  assert.equal(summarize(records, CI).ok, false);
  assert.equal(summarize(records, { ...CI, hasShared: false }).ok, false);
});

test("CI may skip what needs ../shared only where there is none, and lists it", () => {
  const records = withSkip("missing: ../shared/lab");
  const alone = summarize(records, { ...CI, hasShared: false });

  assert.equal(alone.ok, true);
  assert.ok(alone.text.includes("../shared/lab"));
  assert.equal(summarize(records, CI).ok, false);
});

test("the pool runs each job once, and only patient ones in the background", async () => {
  const jobs = jobsOf(testFiles(), SUITES.system);
  const started: Job[] = [];

  await runPool(jobs, async (job) => void started.push(job));

  assert.deepEqual(started.map(({ id }) => id).sort(), jobs.map(({ id }) => id).sort());
  assert.ok(started.every(({ background, patient }) => !background || patient));
});

test("every file is in one job, and in a suite that CI runs", () => {
  const files = testFiles();
  const inJobs = (suite: Suite) => jobsOf(files, suite).flatMap((job) => job.files);
  const suites = [SUITES.quick, SUITES.system];
  const forgotten = files.filter((file) => !suites.some((suite) => suite.includes(file)));

  for (const suite of suites) assert.deepEqual(inJobs(suite).sort(), files);
  assert.deepEqual(forgotten, []);
});

test("a failed stage fails CI, the later stages still run, and the last line names the failed test", (t) => {
  const cwd = mkdtempSync(join(tmpdir(), "stages-"));
  t.after(() => rmSync(cwd, { recursive: true }));
  mkdirSync(join(cwd, "test-results/first"), { recursive: true });
  writeFileSync(join(cwd, "test-results/first/failures.txt"), "failed: a.test.ts\n");
  const run = (stages: string) => spawnSync("bash", ["-c", `. "$0/.ci/stages.sh"; ${stages}; finish`, ROOT], { cwd });

  const failed = run("stage first false; stage second echo reached");

  assert.equal(failed.status, 1);
  assert.match(String(failed.stdout), /^reached$.*^failed: a\.test\.ts\n$/ms);
  assert.equal(run("stage first true; skip second reason").status, 0);
});
