// The differential campaign, inside private namespaces: plays the sequences that have no recording yet, and prints a
// verdict for each.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { numberOption, textOption } from "../../bench/options.ts";
import { PROGRAM } from "../../lab/cluster.ts";
import { onStopRequest } from "../../lab/namespaces.ts";
import { type Manager, PACEMAKER, systole } from "./managers.ts";
import { play } from "./player.ts";
import { type Recording, Recordings } from "./recording.ts";
import { drawSequence, type Sequence } from "./sequence.ts";
import { Stage } from "./stage.ts";
import { judge, type Verdict } from "./verdict.ts";

const options = process.argv.slice(2);
const directory = mkdtempSync(join(tmpdir(), "systole-differential-"));
const recordings = new Recordings(textOption(options, "recordings") ?? join(directory, "recordings"));
const print = (line: string) => process.stdout.write(`${line}\n`);

async function record(manager: Manager, sequence: Sequence): Promise<Recording> {
  const stage = new Stage(mkdtempSync(join(directory, `${manager.name}-${sequence.seed}-`)), manager);
  const recording = await play(sequence, stage);
  if (recording.failure === undefined) recordings.save(manager.name, sequence, recording);
  else print(`seed ${sequence.seed}: ${manager.name} failed at ${recording.failure}`);
  return recording;
}

async function run(sequence: Sequence): Promise<Verdict> {
  const saved = options.includes("--resume") ? recordings.load("systole", sequence).at(-1) : undefined;
  const [ours] = await Promise.all([
    saved ?? record(systole(PROGRAM), sequence),
    recordings.load("pacemaker", sequence).length === 0 && record(PACEMAKER, sequence),
  ]);
  for (let retries = numberOption(options, "retries", 0); ; retries -= 1) {
    const verdict = judge(sequence, recordings.load("pacemaker", sequence), ours);
    if (verdict.problems.length === 0 || retries === 0) return verdict;
    await record(PACEMAKER, sequence);
  }
}

function summary(verdicts: readonly Verdict[], playedSteps: number): string {
  const count = (isSo: (verdict: Verdict) => boolean) => verdicts.filter(isSo).length;
  const names = [...new Set(verdicts.flatMap(({ classes }) => [...classes]))].sort();
  const classes = names.map((name) => `${name}: ${count((verdict) => verdict.classes.has(name))}`);
  const steps = verdicts.reduce((sum, { comparedSteps }) => sum + comparedSteps, 0);
  const failed = count(({ problems }) => problems.length > 0);
  const figures = `${verdicts.length} sequences, ${steps} of ${playedSteps} steps compared, ${failed} with unexplained differences`;
  return `${figures}. Sequences with known differences: ${classes.join(", ") || "none"}`;
}

onStopRequest(() => process.exit(1));
const firstSeed = numberOption(options, "seed", 1);
const sequences = Array.from({ length: numberOption(options, "sequences", 10) }, (_, index) => {
  const sequence = drawSequence(firstSeed + index);
  return { ...sequence, steps: sequence.steps.slice(0, numberOption(options, "steps", sequence.steps.length)) };
});
print(`The logs are in ${directory}`);
const waiting = sequences.values();
const verdicts: Verdict[] = [];
async function work(): Promise<void> {
  for (const sequence of waiting) {
    const verdict = await run(sequence);
    verdicts.push(verdict);
    const outcome = verdict.problems.length > 0 ? "DIFFERENT" : "as Pacemaker";
    print(`seed ${sequence.seed}: ${outcome} in ${verdict.comparedSteps} steps [${[...verdict.classes].join(", ")}]`);
    for (const problem of verdict.problems) print(`  ${problem}`);
  }
}
await Promise.all(Array.from({ length: numberOption(options, "together", 2) }, work));
const playedSteps = sequences.reduce((sum, { steps }) => sum + steps.length + 1, 0);
print(summary(verdicts, playedSteps));
const hasPassed = verdicts.every(({ problems }) => problems.length === 0);
if (hasPassed) rmSync(directory, { recursive: true, force: true });
process.exit(hasPassed ? 0 : 1);
