// The test runner: `run.ts SUITE [WORD...] [--area NAME]... [--rewrite]`. runner/suites.ts defines the suites, and
// runner/areas.ts the areas. Words select files by a part of their path, and --rewrite updates the golden texts. See
// docs/internals/tests.md.

import { existsSync, mkdirSync, rmSync, writeFileSync } from "node:fs";
import { join, relative } from "node:path";
import { parseArgs } from "node:util";
import { AREAS, listByArea } from "./runner/areas.ts";
import { bundleJobs, programOf } from "./runner/bundle.ts";
import { type Job, jobsOf } from "./runner/jobs.ts";
import { runPool } from "./runner/pool.ts";
import { failureLines, jobText, summarize, timesTable } from "./runner/report.ts";
import { type JobResult, runJob } from "./runner/run-job.ts";
import { ROOT, SUITES, type Suite, testFiles } from "./runner/suites.ts";

const print = (text: string): void => void process.stdout.write(`${text}\n`);

function refuse(text: string): never {
  process.stderr.write(`${text}\n`);
  process.exit(2);
}

function choose<Entry>(kind: string, table: Readonly<Record<string, Entry>>, name: string): Entry {
  const entry = new Map(Object.entries(table)).get(name);
  return entry ?? refuse(`There is no ${kind} "${name}". Choose one of ${Object.keys(table).join(", ")}.`);
}

const { values, positionals } = parseArgs({
  options: { area: { type: "string", multiple: true, default: [] }, rewrite: { type: "boolean" } },
  allowPositionals: true,
});
const [suiteName = "all", ...words] = positionals;
const suite = choose<Suite>("suite", SUITES, suiteName);
const areas = values.area.map((name) => choose("area", AREAS, name));

const files = testFiles()
  .filter((file) => words.length === 0 || words.some((word) => file.includes(word)))
  .filter((file) => areas.length === 0 || areas.some(({ paths }) => paths.test(file)))
  .filter(suite.includes);
if (files.length === 0) refuse(`No file of the suite "${suiteName}" matches ${[...words, ...values.area].join(", ")}.`);

const bundleDirectory = join(ROOT, `dist.tests.${process.pid}`);
const resultsDirectory = join(ROOT, "test-results", suiteName);
rmSync(resultsDirectory, { recursive: true, force: true });
mkdirSync(bundleDirectory, { recursive: true });
process.once("exit", () => rmSync(bundleDirectory, { recursive: true, force: true, maxRetries: 3 }));
for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"]) process.once(signal, () => process.exit(1));

if (values.rewrite) process.env["SYSTOLE_GOLDEN_REWRITE"] = "1";
process.env["SYSTOLE_TEST_QUICK"] = suite.quick ? "1" : "0";
// From Node.js 22 on, this saves a third of the CPU time of short programs, such as exported agents.
process.env["NODE_COMPILE_CACHE"] = join(bundleDirectory, "compile-cache");
// esbuild otherwise spends much of its time collecting garbage.
process.env["GOGC"] ??= "400";

const jobs = jobsOf(files, suite);
print(`Running ${files.length} test files in ${jobs.length} processes on Node.js ${process.versions.node}`);
await bundleJobs(jobs, bundleDirectory);

const results: JobResult[] = [];
const timesFile = join(resultsDirectory, "times.tsv");

async function runAndReport(job: Job): Promise<void> {
  const result = await runJob(job, programOf(job, bundleDirectory), resultsDirectory);
  results.push(result);

  const done = results.reduce((sum, { job }) => sum + job.files.length, 0);
  print(`${`${done}/${files.length}`.padStart(7)} ${jobText(result)}`);
  writeFileSync(timesFile, timesTable(results));
}

const ordinaryJobs = jobs.filter(({ realTime }) => !realTime);
await runPool(ordinaryJobs, runAndReport);
for (const job of jobs.filter(({ realTime }) => realTime)) await runAndReport(job);

if (suite === SUITES.gate) {
  const leftOut = testFiles().filter((file) => !files.includes(file) && SUITES.system.includes(file));
  print(`\nThe slow tests of ${leftOut.length} files are left to .ci/run --full, or npm run test:all -- --area NAME:`);
  for (const line of listByArea(leftOut)) print(line);
}

const records = results.flatMap((result) => result.records);
const { text, ok } = summarize(records, {
  requireAll: process.env["SYSTOLE_REQUIRE_ALL"] === "1",
  hasShared: existsSync(join(ROOT, "../shared")),
});
if (!ok) writeFileSync(join(resultsDirectory, "failures.txt"), `${failureLines(records).join("\n")}\n`);
print(`\nThe run took ${Math.round(process.uptime())} s; all times are in ${relative(".", timesFile)}.\n${text}`);
process.exitCode = ok ? 0 : 1;
