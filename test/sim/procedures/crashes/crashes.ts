// `npm run soak -- crashes`: crashes the processes of nodes at each step of an action. docs/internals/simulator.md
// describes it.

import { availableParallelism } from "node:os";
import { parseArgs } from "node:util";
import { withBundle } from "../../bugs/build.ts";
import { runWorker } from "../../pool.ts";
import { withRelease } from "../release.ts";
import { allCrashes, type Crash, parseCrash } from "./cases.ts";
import type { Outcome, Task } from "./worker.ts";

const WORKER = "test/sim/procedures/crashes/worker.ts";

const OPTIONS = {
  workers: { type: "string", default: `${availableParallelism()}` },
  only: { type: "string", default: "" },
  every: { type: "string", default: "1" },
  seed: { type: "string", default: "0" },
  replay: { type: "string" },
} as const;

interface PlayOptions {
  readonly workers?: number;
  readonly isTraced?: boolean;
  readonly onFinding?: (outcome: Outcome) => void;
}

/** Resolves with the outcomes of the cases that occur. */
export async function playCrashes(cases: Iterable<Crash>, options: PlayOptions = {}): Promise<Outcome[]> {
  const { workers = 1, isTraced = false, onFinding } = options;
  const outcomes: Outcome[] = [];
  const add = (outcome: Outcome) => {
    if (outcome.isPlayed) outcomes.push(outcome);
    if (outcome.finding !== undefined) onFinding?.(outcome);
  };

  function* tasksWith(releaseBundle: string): Generator<Task> {
    for (const crash of cases) yield { crash, releaseBundle, isTraced };
  }
  await withRelease((releaseBundle) => {
    const tasks = tasksWith(releaseBundle);
    return withBundle(WORKER, { isPatched: false, hasSourceMap: isTraced }, (bundle) =>
      Promise.all(Array.from({ length: workers }, () => runWorker(bundle, tasks, add))),
    );
  });
  return outcomes;
}

export async function crashes(args: readonly string[]): Promise<boolean> {
  const { replay, only, every, seed, workers } = parseArgs({ args: [...args], options: OPTIONS }).values;
  const cases = replay === undefined ? allCrashes(new RegExp(only), Number(every), Number(seed)) : [parseCrash(replay)];

  const outcomes = await playCrashes(cases, {
    workers: replay === undefined ? Number(workers) : 1,
    isTraced: replay !== undefined,
    onFinding: ({ name, finding }) => process.stdout.write(`${name}  ${finding?.check}: ${finding?.text}\n`),
  });

  const failed = outcomes.filter(({ finding }) => finding !== undefined);
  process.stdout.write(`${outcomes.length} crashes, ${failed.length} with a finding\n`);
  return outcomes.length > 0 && failed.length === 0;
}
