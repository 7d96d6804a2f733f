// Benchmarks the scheduler against crm_simulate in the same run. The result is the CPU time of one pass: a process with
// more passes minus a process with fewer, divided by the difference. That excludes startup and parsing, but includes
// JIT compilation and garbage collection. The programs alternate, so that machine load affects both.

import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { copyFileSync, existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { availableParallelism, tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { PROGRAM } from "../lab/cluster.ts";
import { reportComparison } from "./comparison.ts";
import { median } from "./figures.ts";
import { numberOption } from "./options.ts";
import { scaleCib } from "./scale-cib.ts";

const DEFAULT_ROUNDS = 3;
/** With more, the result is less noisy, and JIT compilation counts for less. */
const DEFAULT_PASSES = 4;
const SHARED = join(dirname(fileURLToPath(import.meta.url)), "../../../shared");
const CASES = join(SHARED, "data/scheduler/cts");
/**
 * Generates the large clusters that the limits refer to. If it is missing, a cluster of the same size with other groups
 * and constraints is used.
 */
const MAKER = join(SHARED, "lab/make-scale-cib");

/** Limits for one pass, as ratios to a baseline. */
const LIMITS = { cases: 0.5, failedNode: 0.04, moreResources: 15, moreNodes: 2.5 };

interface Program {
  readonly command: readonly string[];
  /** The passes of the two processes. */
  readonly few: number;
  readonly many: number;
}

function ourProgram(passes: number): Program {
  return { command: [process.execPath, PROGRAM, "simulate"], few: 2, many: 2 + passes };
}

/** It compiles nothing at run time, so all its passes take equally long: seconds each. */
const THEIRS: Program = { command: ["crm_simulate"], few: 1, many: 2 };

/** CPU time of a whole process. */
function cpuTimeMs(program: Program, path: string, passes: number): number {
  const script = 'TIMEFORMAT="%3U %3S"; time "$@" >/dev/null 2>&1';
  const command = [...program.command, "--profile", path, "--repeat", String(passes)];
  const { status, stderr } = spawnSync("bash", ["-c", script, "bash", ...command], { encoding: "utf8" });
  if (status !== 0) {
    throw new Error(
      `"${command.join(" ")}" ended with exit code ${status}, so it cannot be timed. Run it by itself to see why.`,
    );
  }
  const [user, system] = stderr.trim().split(/\s+/).map(Number);
  return ((user ?? Number.NaN) + (system ?? Number.NaN)) * 1000;
}

function passMs(program: Program, path: string): number {
  const { command, few, many } = program;
  const fewMs = cpuTimeMs(program, path, few);
  const ms = (cpuTimeMs(program, path, many) - fewMs) / (many - few);
  if (ms > 0) return ms;
  throw new Error(
    `${command.join(" ")} took no longer for ${many} passes than for ${few} (${path}), so the machine is too busy to measure. Measure again later.`,
  );
}

/** Prints the median ratio of back-to-back measurements, and returns the median of each side. */
function compare(
  title: string,
  rounds: number,
  limit: number,
  one: () => number,
  other: () => number,
): [number, number] {
  const pairs = Array.from({ length: rounds }, () => ({ left: one(), right: other() }));
  const ratios = pairs.map(({ left, right }) => left / right);
  const spread = `${Math.min(...ratios).toFixed(3)} to ${Math.max(...ratios).toFixed(3)}`;
  const [leftMs, rightMs] = [median(pairs.map(({ left }) => left)), median(pairs.map(({ right }) => right))];
  const times = `${leftMs.toFixed(0)} ms to ${rightMs.toFixed(0)} ms`;
  process.stdout.write(`${title}: ${median(ratios).toFixed(3)} (limit ${limit}; ${spread}; a pass ${times})\n`);
  return [leftMs, rightMs];
}

/** A cluster of that size in which everything runs and one node has just failed. */
function largeCib(nodes: number, resources: number): string {
  if (!existsSync(MAKER)) return scaleCib(nodes, resources);
  const size = [`${nodes}`, `${resources}`, "--running", "--failed-node"];
  const { status, stdout, stderr } = spawnSync(MAKER, size, { encoding: "utf8", maxBuffer: 256 * 1024 * 1024 });
  if (status !== 0) throw new Error(`${MAKER} ${size.join(" ")} ended with exit code ${status}: ${stderr}`);
  return stdout;
}

/** Copies the cases that crm_simulate accepts too. */
async function acceptedCases(directory: string): Promise<number> {
  mkdirSync(directory);
  const names = readdirSync(CASES).filter((name) => name.endsWith(".xml"));
  const check = async (): Promise<void> => {
    for (let name = names.pop(); name !== undefined; name = names.pop()) {
      const child = spawn("crm_simulate", ["--run", "--quiet", "--xml-file", join(CASES, name)], { stdio: "ignore" });
      const [status] = await once(child, "exit");
      if (status === 0) copyFileSync(join(CASES, name), join(directory, name));
    }
  };
  await Promise.all(Array.from({ length: availableParallelism() }, check));
  return readdirSync(directory).length;
}

async function compareWithTheirs(
  systole: Program,
  directory: string,
  failedNode: string,
  rounds: number,
): Promise<void> {
  if (spawnSync("crm_simulate", ["--version"]).status !== 0) {
    process.stdout.write("crm_simulate is not installed, so there is nothing to compare with.\n");
    return;
  }
  const against = (name: string, path: string, limit: number): void => {
    const [ours, theirs] = compare(
      `${name}: systole to crm_simulate`,
      rounds,
      limit,
      () => passMs(systole, path),
      () => passMs(THEIRS, path),
    );
    reportComparison({ name, peer: "Pacemaker", ours, theirs, unit: "ms", runs: rounds });
  };
  against("Plan for 16 nodes, 1,000 resources", failedNode, LIMITS.failedNode);
  if (!existsSync(CASES)) {
    process.stdout.write(`The reference cases are not there (${CASES}), so there are none to compare on.\n`);
    return;
  }
  const cases = join(directory, "cases");
  against(`Plans for ${await acceptedCases(cases)} reference cases`, cases, LIMITS.cases);
}

/** Prints each ratio with its limit. */
export async function benchScheduler(options: readonly string[]): Promise<void> {
  const rounds = numberOption(options, "runs", DEFAULT_ROUNDS);
  const systole = ourProgram(numberOption(options, "passes", DEFAULT_PASSES));
  const directory = mkdtempSync(join(tmpdir(), "systole-bench-"));
  try {
    const scale = (nodes: number, resources: number) => {
      // Uses a separate directory, because crm_simulate profiles only directories.
      const place = join(directory, `${nodes}-${resources}`);
      mkdirSync(place);
      writeFileSync(join(place, "cib.xml"), largeCib(nodes, resources));
      return place;
    };
    const maker = existsSync(MAKER) ? "the reference maker's" : "this bench's own";
    process.stdout.write(`Large clusters: ${maker}; ${rounds} rounds, each the median of its pairs.\n`);
    const usual = scale(16, 1000);
    await compareWithTheirs(systole, directory, usual, rounds);
    if (options.includes("--no-growth")) return;
    const resources = scale(16, 10_000);
    const nodes = scale(32, 1000);
    const base = () => passMs(systole, usual);
    compare("ten times the resources", rounds, LIMITS.moreResources, () => passMs(systole, resources), base);
    compare("twice the nodes", rounds, LIMITS.moreNodes, () => passMs(systole, nodes), base);
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}
