// npm run sim: simulates whole clusters under seeds, on one process per core, and exits with status 1 on a violation.
// With --inject the product has that bug, and the status is 0 if it was found. See docs/internals/simulator.md for the
// options.

import { availableParallelism } from "node:os";
import { parseArgs } from "node:util";
import { given } from "../../runtime/kernel/objects.ts";
import type { InjectedBug } from "./bugs/patches.ts";
import { Coverage, describe } from "./coverage.ts";
import { INJECTED_BUGS, isInjectableBug } from "./injected-bugs.ts";
import { runPatchedTask, runTasks, type WorkerResponse } from "./pool.ts";
import { BACKENDS, FENCING_KINDS, QUORUM_MODES, setupsFor } from "./setups.ts";
import { runTask, type Task, taskFor } from "./worker.ts";

/** With more seeds than this only those with a violation get a line of their own. */
const SEEDS_WITH_LINES = 200;
/** Interval of the progress line. */
const PROGRESS_MS = 15_000;

const { values } = parseArgs({
  options: {
    seed: { type: "string" },
    seeds: { type: "string", default: "1" },
    nodes: { type: "string" },
    minutes: { type: "string" },
    layer: { type: "string" },
    workers: { type: "string" },
    inject: { type: "string" },
    trace: { type: "boolean", default: false },
    codec: { type: "boolean", default: false },
    quick: { type: "boolean", default: false },
    remote: { type: "boolean", default: false },
    backend: { type: "string" },
    quorum: { type: "string" },
    fencing: { type: "string" },
    dials: { type: "string" },
  },
});

function wholeNumber(name: string, text: string, least: number, most: number): number {
  const value = Number(text);
  if (Number.isInteger(value) && value >= least && value <= most) return value;
  return refuse(`--${name} is ${text}; give a whole number from ${least} to ${most}.`);
}

function refuse(sentence: string): never {
  process.stderr.write(`${sentence}\n`);
  process.exit(2);
}

function print(line: string): void {
  process.stdout.write(`${line}\n`);
}

function oneOf<Word extends string>(name: string, text: string | undefined, words: readonly Word[]): Word | undefined {
  if (text === undefined) return undefined;
  return words.find((word) => word === text) ?? refuse(`--${name} is ${text}; give one of ${words.join(", ")}.`);
}

function commonTask(): Omit<Task, "seed"> {
  const injectedBug = parseInjectedBug(values.inject);
  const row = injectedBug === undefined ? undefined : taskFor(injectedBug, 0);
  const nodes = values.nodes === undefined ? row?.nodes : wholeNumber("nodes", values.nodes, 2, 64);
  const setup = {
    ...row?.setup,
    ...given({
      backend: oneOf("backend", values.backend, BACKENDS),
      quorum: oneOf("quorum", values.quorum, QUORUM_MODES),
      fencing: oneOf("fencing", values.fencing, [...FENCING_KINDS, "none"]),
    }),
  };
  if (values.remote && (!["power", "watchdog"].includes(setup.fencing ?? "power") || values.layer === "kernel"))
    refuse("--remote needs the services and fencing by power or by watchdog.");
  if (setupsFor(setup, nodes).length === 0)
    refuse("No setup fits these options. test/sim/setups.ts says which there are.");
  return {
    nodes,
    minutes: wholeNumber("minutes", values.minutes ?? `${row?.minutes ?? (values.quick ? 1 : 5)}`, 1, 24 * 60),
    layer: oneOf("layer", values.layer, ["kernel", "all"]) ?? row?.layer ?? "all",
    codec: values.codec,
    setup,
    small: values.quick,
    remote: values.remote || row?.remote === true,
    injectedBug,
    dials: values.dials === undefined ? undefined : JSON.parse(values.dials),
  };
}

function parseInjectedBug(name: string | undefined): InjectedBug | undefined {
  if (name === undefined || isInjectableBug(name)) return name;
  return refuse(`--inject is ${name}; give one of ${Object.keys(INJECTED_BUGS).join(", ")}.`);
}

/** The command that reproduces one seed of this run. */
function again(seed: number): string {
  const { seed: _first, seeds: _seeds, workers: _workers, trace: _trace, ...kept } = values;
  const words = Object.entries(kept).flatMap(([name, value]) => {
    if (typeof value === "boolean") return value ? [`--${name}`] : [];
    return [`--${name} ${name === "dials" ? `'${value}'` : value}`];
  });
  return ["npm run sim --", `--seed ${seed}`, ...words, "--trace"].join(" ");
}

async function main(): Promise<void> {
  const common = commonTask();
  // The default seed comes from the wall clock, and is printed first so that the run can be reproduced.
  const first = values.seed === undefined ? Date.now() % 1_000_000_000 : wholeNumber("seed", values.seed, 0, 2 ** 48);
  const seeds = wholeNumber("seeds", values.seeds, 1, 1_000_000);
  const workers = Math.min(seeds, wholeNumber("workers", values.workers ?? `${availableParallelism()}`, 1, 64));
  print(`first seed ${first}`);
  const coverage = new Coverage();
  const begin = performance.now();
  let stop = false;
  const done = ({ result, tookMs }: WorkerResponse): void => {
    coverage.add(result);
    const bad = result.violations.length > 0;
    if (bad || seeds <= SEEDS_WITH_LINES) print(describe(result, tookMs));
    for (const { checker, atMs, text } of result.violations)
      print(`  ${checker} at ${(atMs / 1000).toFixed(3)} s: ${text}`);
    if (bad) print(`  again: ${again(result.seed)}`);
    stop ||= bad && common.injectedBug !== undefined;
  };
  function* tasks(): Generator<Task, undefined> {
    for (let seed = first; seed < first + seeds && !stop; seed += 1) yield { ...common, seed };
  }
  const progress = setInterval(() => printProgress(coverage, seeds, performance.now() - begin), PROGRESS_MS);
  const isPatched = common.injectedBug !== undefined;
  const runHere = isPatched ? runPatchedTask : runTask;
  if (seeds === 1 || values.trace)
    for (const task of tasks()) done(await runHere(task, values.trace ? print : undefined));
  else await runTasks(tasks(), { workers, isPatched }, done);
  clearInterval(progress);
  for (const line of coverage.lines(performance.now() - begin)) print(line);
  process.exitCode = coverage.violations > 0 === isPatched ? 0 : 1;
}

function printProgress(coverage: Coverage, seeds: number, tookMs: number): void {
  const perSecond = coverage.seeds / (tookMs / 1000);
  const leftMinutes = perSecond > 0 ? `${((seeds - coverage.seeds) / perSecond / 60).toFixed(0)} min` : "unknown";
  process.stderr.write(
    `${coverage.seeds} of ${seeds} seeds, ${perSecond.toFixed(2)}/s, ${coverage.violations} violations, left: ${leftMinutes}\n`,
  );
}

await main();
