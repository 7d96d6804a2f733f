// The test runner: `run.ts SUITE [WORD...] [--rewrite]`. suites.ts defines the suites, words select files by a part of their path, and
// --rewrite updates the golden texts. At the end it lists the slowest files and the reason of each skipped test.
//
// With SYSTOLE_REQUIRE_ALL=1 (as .ci/run sets it) a skipped test fails the run, unless no installation could help:
// its reason then begins with "not on this kernel: ".

import { rmSync } from "node:fs";
import { availableParallelism } from "node:os";
import { dirname, join, relative } from "node:path";
import { run } from "node:test";
import { spec } from "node:test/reporters";
import { bundleTests } from "./bundle.ts";
import { LEFT_TO_FULL_RUN } from "./runs.ts";
import { SUITES, TEST_DIRECTORY, testFiles } from "./suites.ts";

const ROOT = dirname(TEST_DIRECTORY);

/** Concurrent files per core. Many files mostly wait; but at 2, their real-time nodes starve other tests into timeouts. */
const FILES_PER_CORE = 1.5;

/** A file that runs longer is stuck, even on a busy machine. */
const FILE_TIMEOUT_MS = 1_500_000;

const SLOWEST_SHOWN = 10;

/** Prefix of the skip reason of a test that needs another kernel, or other boot options. */
const KERNEL = "not on this kernel: ";

interface Skipped {
  readonly name: string;
  readonly file: string;
  readonly reason: string;
}

const [suiteName = "all", ...words] = process.argv.slice(2);
const suite = new Map(Object.entries(SUITES)).get(suiteName);
if (suite === undefined) {
  process.stderr.write(`There is no suite called ${suiteName}; choose one of ${Object.keys(SUITES).join(", ")}.\n`);
  process.exit(2);
}
if (words.includes("--rewrite")) process.env["SYSTOLE_GOLDEN_REWRITE"] = "1";
process.env["SYSTOLE_TEST_QUICK"] = suite.quick ? "1" : "0";
const parts = words.filter((word) => word !== "--rewrite");
const files = testFiles()
  .filter((file) => suite.includes(file) && (parts.length === 0 || parts.some((part) => file.includes(part))))
  .map((file) => join(TEST_DIRECTORY, file));

const skipped: Skipped[] = [];
const durationsMs = new Map<string, number>();
let failed = 0;
let passed = 0;
let leftOut = 0;

const directory = join(ROOT, `dist.tests.${process.pid}`);
process.once("exit", () => rmSync(directory, { recursive: true, force: true }));
for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => process.exit(1));
const bundles = await bundleTests(files, ROOT, directory);
// Child processes of the runner inherit these; bundles need no loader.
process.execArgv = ["--enable-source-maps"];

/** The test file of a bundle, or of a location in a source. */
const testFileOf = (path = ""): string => relative(ROOT, bundles.get(path) ?? path);

const concurrency = Math.ceil(FILES_PER_CORE * availableParallelism());
const stream = run({ files: [...bundles.keys()], concurrency, timeout: FILE_TIMEOUT_MS });
stream.on("test:pass", (data) => {
  if (data.skip === LEFT_TO_FULL_RUN) {
    leftOut += 1;
  } else if (data.skip !== undefined) {
    const reason = typeof data.skip === "string" ? data.skip : "no reason given";
    skipped.push({ name: data.name, file: testFileOf(data.file), reason });
  } else if (data.details.type !== "suite") {
    passed += 1;
  }
});
stream.on("test:fail", () => {
  failed += 1;
});
stream.on("test:complete", ({ name, details }) => {
  if (bundles.has(name)) durationsMs.set(testFileOf(name), details.duration_ms);
});
stream.compose(new spec()).pipe(process.stdout);
stream.on("end", () => process.once("beforeExit", summarize));

function summarize(): void {
  const print = (line: string): void => void process.stdout.write(`${line}\n`);
  print("\nSlowest files:");
  for (const [file, durationMs] of [...durationsMs].sort((a, b) => b[1] - a[1]).slice(0, SLOWEST_SHOWN))
    print(`${(durationMs / 1_000).toFixed(1).padStart(7)} s  ${file}`);
  print("");
  for (const { name, file, reason } of skipped) print(`skipped: ${name} (${file}): ${reason}`);
  const missing = skipped.filter(({ reason }) => !reason.startsWith(KERNEL));
  const refused = process.env["SYSTOLE_REQUIRE_ALL"] === "1" ? missing.length : 0;
  if (refused > 0) print("Nothing may be skipped here (SYSTOLE_REQUIRE_ALL=1): install what is missing, named above.");
  if (leftOut > 0) print(`${leftOut} tests of these files are ${LEFT_TO_FULL_RUN}.`);
  print(`${passed} passed, ${failed} failed, ${skipped.length} skipped in ${Math.round(process.uptime())} s`);
  process.exitCode = failed + refused > 0 || passed === 0 ? 1 : 0;
}
