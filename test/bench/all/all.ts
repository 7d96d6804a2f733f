// `npm run bench -- all`: runs every benchmark of docs/performance.md, one after the other, and saves the results in
// one directory:
//
//   all.log            the whole output, also of repetitions
//   NAME.log           the output of a benchmark's last run; NAME.jsonl has its comparisons, and NAME.outcome its line of the summary
//   summary.md         the outcomes, and the table of ratios
//   performance.svg    the chart of ratios

import { execFileSync } from "node:child_process";
import { appendFileSync, existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { parseArgs } from "node:util";
import { nodeRelease } from "../../../runtime/packaging/node-release.ts";
import { mergeRuns, readComparisons } from "../comparison.ts";
import { handicapOf } from "./handicaps.ts";
import { describeCommit, describeMachine, machineBusy, machineMissing, PROJECT } from "./machine.ts";
import { ratioChart, ratioTable } from "./ratios.ts";
import { runStep } from "./run-step.ts";
import { LEFT_OUT, STEPS, type Step } from "./steps.ts";

const OPTIONS = {
  into: { type: "string" },
  only: { type: "string" },
  /** Replaces the options of the chosen benchmarks. */
  options: { type: "string" },
  /** Measures although the machine is not idle. */
  busy: { type: "boolean" },
} as const;

/** A step may take this much longer than expected: the speed of a virtual machine varies by half. */
const EXTRA = { share: 0.5, leastSeconds: 60 };

/** A build has just ended, and the kernel may still write its files. */
const IDLE_WAIT_SECONDS = 10;

interface Run {
  readonly directory: string;
  readonly shippedNode: string;
  readonly interrupted: AbortSignal;
  readonly print: (text: string) => void;
}

/** Resolves with whether the benchmark succeeded. */
async function measure(step: Step, { directory, shippedNode, interrupted, print }: Run): Promise<boolean> {
  const { name, options, expectedSeconds, compares, isOnShippedNode } = step;
  const fileOf = (extension: string): string => join(directory, `${name}.${extension}`);
  for (const extension of ["log", "jsonl", "outcome"]) rmSync(fileOf(extension), { force: true });
  const write = (text: string): void => {
    appendFileSync(fileOf("log"), text);
    print(text);
  };
  const args = [name, ...options.split(" ").filter((word) => word !== "")];
  const command = `\`npm run bench -- ${args.join(" ")}\`${isOnShippedNode ? " on the shipped Node.js" : ""}`;
  const began = `${new Date().toISOString().slice(0, 19)}Z at ${describeCommit()}`;
  write(`\n=== ${command}: ${began}, about ${expectedSeconds} s\n`);
  const beganMs = performance.now();
  const ended = await runStep({
    node: isOnShippedNode ? shippedNode : process.execPath,
    args,
    comparisonsFile: fileOf("jsonl"),
    timeoutMs: Math.round(expectedSeconds + Math.max(EXTRA.leastSeconds, EXTRA.share * expectedSeconds)) * 1_000,
    interrupted,
    write,
  });
  const failure = ended ?? (compares && !existsSync(fileOf("jsonl")) ? "reported no comparison" : undefined);
  const seconds = ((performance.now() - beganMs) / 1_000).toFixed(0);
  const outcome = failure === undefined ? `done in ${seconds} s` : `FAILED after ${seconds} s: ${failure}`;
  write(`=== ${name}: ${outcome}\n`);
  writeFileSync(fileOf("outcome"), `${command}: ${outcome} (${began})`);
  return failure === undefined;
}

/** Writes the summary and the chart of all that the directory holds, and returns the summary. */
function summarize(directory: string, machine: string): string {
  const outcomes = STEPS.map(({ name }) => {
    const file = join(directory, `${name}.outcome`);
    return `- ${existsSync(file) ? readFileSync(file, "utf8") : `${name}: not run`}\n`;
  });
  const leftOut = Object.entries(LEFT_OUT).map(([name, reason]) => `- ${name}: left out (${reason})\n`);
  const comparisons = STEPS.flatMap(({ name }) => mergeRuns(readComparisons(join(directory, `${name}.jsonl`))));
  const rows = comparisons.map((comparison) => ({ ...comparison, handicap: handicapOf(comparison) }));
  const summary = `${machine}\n\n${[...outcomes, ...leftOut].join("")}\n${ratioTable(rows)}`;
  writeFileSync(join(directory, "summary.md"), summary);
  writeFileSync(join(directory, "performance.svg"), ratioChart(rows));
  return summary;
}

function chooseSteps(only: string | undefined, options: string | undefined): Step[] {
  const names = only?.split(",") ?? STEPS.map(({ name }) => name);
  return names.map((name) => {
    const step = STEPS.find((one) => one.name === name);
    if (step === undefined) throw new Error(`"${name}" is none of ${STEPS.map((one) => one.name).join(", ")}.`);
    return { ...step, options: options ?? step.options };
  });
}

/** Continues after a failure, and then sets the exit code. */
export async function benchAll(args: readonly string[]): Promise<void> {
  const { values } = parseArgs({ args: [...args], options: OPTIONS });
  const steps = chooseSteps(values.only, values.options);
  const lacking = machineMissing();
  if (lacking) throw new Error(`The benchmarks cannot run: ${lacking}.`);
  const { program: shippedNode, version: shippedVersion } = await nodeRelease();
  // Does nothing if the build is current.
  execFileSync(process.execPath, ["runtime/packaging/build/main.mjs"], { cwd: PROJECT, stdio: "inherit" });
  const busy = await machineBusy(values.busy ? 1 : IDLE_WAIT_SECONDS);
  if (busy && !values.busy) throw new Error(`The machine is not idle: ${busy}. Stop other work, or add --busy.`);

  const now = new Date().toISOString().slice(0, 19);
  const directory = resolve(values.into ?? join(tmpdir(), `systole-performance-${now.replaceAll(":", "")}`));
  mkdirSync(directory, { recursive: true });
  const print = (text: string): void => {
    process.stdout.write(text);
    appendFileSync(join(directory, "all.log"), text);
  };
  const machine = `${describeMachine(shippedVersion)}${busy ? `\nThe machine was not idle: ${busy}.` : ""}`;
  const minutes = steps.reduce((sum, { expectedSeconds }) => sum + expectedSeconds, 0) / 60;
  print(`Date: ${now}Z\nCommit: ${describeCommit()}\n${machine}\nLeft out: ${Object.keys(LEFT_OUT).join("; ")}\n`);
  print(`About ${minutes.toFixed(0)} minutes. The results go to ${directory}\n`);

  const interruption = new AbortController();
  for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => interruption.abort());
  const run = { directory, shippedNode, interrupted: interruption.signal, print };
  const undone: string[] = [];
  for (const step of steps) {
    if (interruption.signal.aborted || !(await measure(step, run))) undone.push(step.name);
    summarize(directory, machine);
  }
  print(`\n${summarize(directory, machine)}\nThe summary and the chart are in ${directory}\n`);
  if (undone.length === 0) return;
  print(`For what is missing: npm run bench -- all --into ${directory} --only ${undone.join(",")}\n`);
  process.exitCode = 1;
}
