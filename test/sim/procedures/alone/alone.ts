// `npm run soak -- alone`: a site without an operator must recover from faults that pass. docs/internals/simulator.md
// describes it.

import { availableParallelism } from "node:os";
import { parseArgs } from "node:util";
import { groupBy } from "../../../../runtime/kernel/objects.ts";
import { withBundle } from "../../bugs/build.ts";
import { runWorker } from "../../pool.ts";
import type { Outcome, Task } from "./worker.ts";

const WORKER = "test/sim/procedures/alone/worker.ts";

const OPTIONS = {
  workers: { type: "string", default: `${availableParallelism()}` },
  seed: { type: "string", default: "1" },
  seeds: { type: "string", default: "1000" },
  shrink: { type: "boolean", default: false },
  replay: { type: "string" },
} as const;

interface PlayOptions extends Partial<Omit<Task, "name">> {
  readonly workers?: number;
  readonly onOutcome?: (outcome: Outcome) => void;
}

export async function playAlone(names: readonly string[], options: PlayOptions = {}): Promise<Outcome[]> {
  const { workers = 1, shrinks = false, isTraced = false, onOutcome } = options;
  const outcomes: Outcome[] = [];
  const add = (outcome: Outcome) => {
    outcomes.push(outcome);
    onOutcome?.(outcome);
  };

  const tasks = names.map((name): Task => ({ name, shrinks, isTraced })).values();
  await withBundle(WORKER, { isPatched: false, hasSourceMap: isTraced }, (bundle) =>
    Promise.all(Array.from({ length: workers }, () => runWorker(bundle, tasks, add))),
  );
  return outcomes;
}

function printFindings({ name, description, findings }: Outcome): void {
  if (findings.length > 0) process.stdout.write(`${name}  ${description}\n`);
  for (const { check, text } of findings) process.stdout.write(`  ${check}: ${text}\n`);
}

function tally(words: readonly string[]): string {
  const counts = [...groupBy(words.toSorted(), (word) => word)].map(([word, { length }]) => `${word} ${length}`);
  return counts.join(", ") || "none";
}

export async function alone(args: readonly string[]): Promise<boolean> {
  const { replay, seed, seeds, workers, shrink } = parseArgs({ args: [...args], options: OPTIONS }).values;
  const all = Array.from({ length: Number(seeds) }, (_, index) => `${Number(seed) + index}`);

  const outcomes = await playAlone(replay === undefined ? all : [replay], {
    workers: replay === undefined ? Number(workers) : 1,
    shrinks: shrink,
    isTraced: replay !== undefined,
    onOutcome: printFindings,
  });

  const failed = outcomes.filter(({ findings }) => findings.length > 0);
  const checks = failed.flatMap(({ findings }) => findings.map(({ check }) => check));
  process.stdout.write(`${outcomes.length} cases, ${failed.length} with a finding: ${tally(checks)}\n`);
  process.stdout.write(`Exempt waits: ${tally(outcomes.flatMap(({ exemptions }) => exemptions))}\n`);
  return outcomes.length > 0 && failed.length === 0;
}
