// `npm run soak -- hand`: an administrator works by hand during a maintenance. docs/internals/simulator.md describes it.

import { availableParallelism } from "node:os";
import { parseArgs } from "node:util";
import { withBundle } from "../../bugs/build.ts";
import { runWorker } from "../../pool.ts";
import { withRelease } from "../release.ts";
import type { Outcome, Task } from "./worker.ts";

const WORKER = "test/sim/procedures/hand/worker.ts";

const OPTIONS = {
  workers: { type: "string", default: `${availableParallelism()}` },
  seed: { type: "string", default: "1" },
  seeds: { type: "string", default: "2000" },
  "last-release": { type: "boolean", default: false },
  replay: { type: "string" },
} as const;

interface PlayOptions {
  readonly workers?: number;
  readonly isLastRelease?: boolean;
  readonly isTraced?: boolean;
  readonly onFinding?: (outcome: Outcome) => void;
}

export async function playByHand(seeds: readonly number[], options: PlayOptions = {}): Promise<Outcome[]> {
  const { workers = 1, isLastRelease = false, isTraced = false, onFinding } = options;
  const outcomes: Outcome[] = [];
  const add = (outcome: Outcome) => {
    outcomes.push(outcome);
    if (outcome.finding !== undefined) onFinding?.(outcome);
  };

  const run = (releaseBundle?: string) => {
    const tasks = seeds.map((seed): Task => ({ seed, releaseBundle, isTraced })).values();
    return withBundle(WORKER, { isPatched: false, hasSourceMap: isTraced }, (bundle) =>
      Promise.all(Array.from({ length: workers }, () => runWorker(bundle, tasks, add))),
    );
  };
  await (isLastRelease ? withRelease(run) : run());
  return outcomes;
}

export async function hand(args: readonly string[]): Promise<boolean> {
  const { replay, seed, seeds, workers, ...flags } = parseArgs({ args: [...args], options: OPTIONS }).values;
  const all = Array.from({ length: Number(seeds) }, (_, index) => Number(seed) + index);

  const outcomes = await playByHand(replay === undefined ? all : [Number(replay)], {
    workers: replay === undefined ? Number(workers) : 1,
    isLastRelease: flags["last-release"],
    isTraced: replay !== undefined,
    onFinding: ({ name, finding }) => process.stdout.write(`${name}  ${finding?.check}: ${finding?.text}\n`),
  });

  const failed = outcomes.filter(({ finding }) => finding !== undefined);
  process.stdout.write(`${outcomes.length} cases, ${failed.length} with a finding\n`);
  return outcomes.length > 0 && failed.length === 0;
}
