// `--against COMMIT`: runs a benchmark alternately with the nodes of an earlier commit and those of the working tree.

import { execFileSync, spawnSync } from "node:child_process";
import { appendFileSync, existsSync, mkdtempSync, readFileSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { PROGRAM } from "../lab/cluster.ts";
import { RELEASES, releaseProgram } from "../releases.ts";
import { median } from "./figures.ts";

const PROJECT = join(import.meta.dirname, "../..");
const WORKING_TREE = "working tree";
/** The environment variable that names the file for the figures of one side of a pair. */
const FIGURES_FILE = "SYSTOLE_BENCH_FIGURES";

export function isPaired(): boolean {
  return process.env[FIGURES_FILE] !== undefined;
}

/** Adds the figure to the ratios that follow the last pair. Does nothing without `--against`. */
export function reportPaired(name: string, value: number): void {
  const file = process.env[FIGURES_FILE];
  if (file !== undefined) appendFileSync(file, `${JSON.stringify([name, value])}\n`);
}

function readFigures(file: string): ReadonlyMap<string, number> {
  const lines = existsSync(file) ? readFileSync(file, "utf8").trimEnd().split("\n") : [];
  return new Map(lines.map((line) => JSON.parse(line)));
}

function printRatios(commit: string, pairs: number, fileOf: (pair: number, isEarlier: boolean) => string): void {
  const ratios = new Map<string, number[]>();
  for (let pair = 1; pair <= pairs; pair += 1) {
    const earlier = readFigures(fileOf(pair, true));
    for (const [name, value] of readFigures(fileOf(pair, false))) {
      const baseline = earlier.get(name);
      if (baseline !== undefined) ratios.set(name, [...(ratios.get(name) ?? []), value / baseline]);
    }
  }

  if (ratios.size > 0) console.log(`--- ${WORKING_TREE} / ${commit}: median (each pair)`);
  for (const [name, values] of ratios)
    console.log(`${name}: ${median(values).toFixed(2)} (${values.map((ratio) => ratio.toFixed(2)).join(", ")})`);
}

/** A release comes from the cache. Any other commit is built with the packages that are installed here. */
function build(commit: string, directory: string): string {
  const release = RELEASES.find(({ name }) => name === commit);
  if (release !== undefined) return releaseProgram(release.name);

  const archive = join(directory, "source.tar");
  execFileSync("git", ["archive", "--output", archive, commit], { cwd: PROJECT });
  execFileSync("tar", ["-xf", archive], { cwd: directory });
  symlinkSync(join(PROJECT, "node_modules"), join(directory, "node_modules"));
  // The path of the build script differs between commits.
  execFileSync("npm", ["run", "build", "--prefix", directory], { cwd: directory });
  return join(directory, "dist/systole.mjs");
}

/** Runs the benchmark with the given name and options against both builds. */
export function runInPairs(commit: string, pairs: number, args: readonly string[]): void {
  const directory = mkdtempSync(join(tmpdir(), "systole-against-"));
  const fileOf = (pair: number, isEarlier: boolean) => join(directory, `figures-${pair}-${isEarlier ? "old" : "new"}`);
  try {
    const programs = { [commit]: build(commit, directory), [WORKING_TREE]: PROGRAM };
    for (let pair = 1; pair <= pairs; pair += 1) {
      // The builds take turns to go first, so that drift on the machine favours neither.
      const order = pair % 2 === 1 ? Object.entries(programs) : Object.entries(programs).reverse();
      for (const [name, program] of order) {
        process.stdout.write(`--- pair ${pair}: ${name}\n`);
        const env = { ...process.env, SYSTOLE_TEST_PROGRAM: program, [FIGURES_FILE]: fileOf(pair, name === commit) };
        const command = [...process.execArgv, join(import.meta.dirname, "main.ts"), ...args];
        if (spawnSync(process.execPath, command, { env, stdio: "inherit" }).status !== 0) process.exitCode = 1;
      }
    }
    printRatios(commit, pairs, fileOf);
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}
