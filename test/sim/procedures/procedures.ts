// `npm run soak -- procedures`: explores sequences of operator steps and faults. docs/internals/simulator.md describes it.

import { availableParallelism } from "node:os";
import { parseArgs } from "node:util";
import { Random } from "../../../runtime/sim/random.ts";
import { withBundle } from "../bugs/build.ts";
import { runWorker } from "../pool.ts";
import { allBatches, KNOWN_SEQUENCES, sample } from "./enumeration.ts";
import type { Results } from "./explorer.ts";
import { withRelease } from "./release.ts";
import { formatResults } from "./report.ts";
import { formatKinds, formatSequence, hasUpgrade, parseSequence, type Sequence } from "./sequence.ts";
import type { Batch } from "./worker.ts";

const WORKER = "test/sim/procedures/worker.ts";
const PROGRESS_INTERVAL_MS = 60_000;

const OPTIONS = {
  workers: { type: "string", default: `${availableParallelism()}` },
  only: { type: "string", default: "" },
  every: { type: "string", default: "1" },
  minutes: { type: "string" },
  seed: { type: "string", default: "0" },
  "one-target": { type: "boolean", default: false },
  known: { type: "boolean", default: false },
  thorough: { type: "boolean", default: false },
  list: { type: "boolean", default: false },
  replay: { type: "string", multiple: true },
  trace: { type: "boolean", default: false },
} as const;

interface PoolOptions extends Pick<Batch, "isThorough" | "hasOneTarget" | "output"> {
  /** For fewer than some hundred sequences, optimising the code takes longer than it saves. */
  readonly isShort: boolean;
  readonly workers: number;
  readonly needsRelease: boolean;
}

/** The matching sequences of one in `every` pairs of kinds. A hash chooses them, because a stride could miss a kind. */
export function* slice(every: number, pattern = /^/, seed = 0): Generator<readonly Sequence[]> {
  const isChosen = (sequence: Sequence) =>
    pattern.test(formatSequence(sequence)) && new Random(formatKinds(sequence)).uint32() % every === 0;
  for (const batch of allBatches(seed)) {
    const chosen = batch.filter(isChosen);
    if (chosen.length > 0) yield chosen;
  }
}

function* samples(minutes: number, pattern: RegExp, firstSeed: number): Generator<readonly Sequence[]> {
  const endMs = performance.now() + minutes * 60_000;
  for (let seed = firstSeed; performance.now() < endMs; seed += 1) {
    const sequence = sample(seed);
    if (pattern.test(formatSequence(sequence))) yield [sequence];
  }
}

/** Ends the batches after Ctrl-C, so that the results so far are printed. */
function* untilAborted<Item>(items: Iterable<Item>, signal: AbortSignal): Generator<Item> {
  for (const item of items) {
    if (signal.aborted) return;
    yield item;
  }
}

export async function exploreInPool(batches: Iterable<readonly Sequence[]>, options: PoolOptions): Promise<Results> {
  const { workers, needsRelease, isShort, ...settings } = options;
  const total: Results = { findings: [], counts: {} };
  const add = ({ findings, counts }: Results) => {
    total.findings.push(...findings);
    for (const { check, sequence } of isShort ? [] : findings)
      process.stderr.write(`${check}: ${formatSequence(sequence)}\n`);
    for (const [key, count] of Object.entries(counts)) total.counts[key] = (total.counts[key] ?? 0) + count;
  };

  function* tasksWith(releaseBundle: string | undefined): Generator<Batch> {
    for (const sequences of batches) yield { sequences, releaseBundle, ...settings };
  }
  const run = (releaseBundle?: string) => {
    const tasks = tasksWith(releaseBundle);
    return withBundle(WORKER, { isPatched: false, hasSourceMap: settings.output === "trace" }, (bundle) =>
      Promise.all(Array.from({ length: workers }, () => runWorker(bundle, tasks, add, isShort ? ["--no-opt"] : []))),
    );
  };

  const showProgress = () =>
    process.stderr.write(`${total.counts["sequences"]} sequences, ${total.findings.length} findings\n`);
  const timer = setInterval(showProgress, PROGRESS_INTERVAL_MS);
  await (needsRelease ? withRelease(run) : run()).finally(() => clearInterval(timer));
  return total;
}

export async function procedures(args: readonly string[]): Promise<boolean> {
  const { values } = parseArgs({ args: [...args], options: OPTIONS });
  const pattern = new RegExp(values.only);
  const seed = Number(values.seed);
  const named = values.known ? KNOWN_SEQUENCES : values.replay?.map(parseSequence);
  const generated =
    values.minutes === undefined
      ? slice(Number(values.every), pattern, seed)
      : samples(Number(values.minutes), pattern, seed);

  const interruption = new AbortController();
  process.on("SIGINT", () => interruption.abort());
  const batches = untilAborted(named?.map((sequence) => [sequence]) ?? generated, interruption.signal);

  const results = await exploreInPool(batches, {
    workers: named === undefined ? Number(values.workers) : 1,
    needsRelease: named?.some(hasUpgrade) ?? true,
    isShort: named !== undefined,
    hasOneTarget: values["one-target"],
    isThorough: named !== undefined || values.thorough,
    output: values.replay && (values.trace ? "trace" : "actions"),
  });
  process.stdout.write(`${formatResults(results, values.list)}\n`);
  return !interruption.signal.aborted && results.findings.length === 0 && (results.counts["sequences"] ?? 0) > 0;
}
