// `npm run soak -- kits`: measures how many mechanical mistakes in plugins the conformance kits catch.

import { chmodSync, mkdtempSync, rmSync } from "node:fs";
import { availableParallelism, tmpdir } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { requires } from "../../lab/requires.ts";
import { ROOT } from "../../runner/suites.ts";
import { LABELS_FILE, readLabels } from "./labels.ts";
import { writeRelease } from "./release.ts";
import { formatMutant, formatOutcome, formatReport, meetsAim } from "./report.ts";
import { drawSample, type Mutant } from "./sample.ts";
import { realServiceOf } from "./subjects.ts";
import { kitsOf, Trials } from "./trials.ts";

const STORE = join(ROOT, "node_modules/.cache/systole-kits");
const DIGEST_DIGITS = 12;
const CONTEXT_LINES = 8;
/** The check of a real service mostly waits. */
const SERVICES_PER_CORE = 5;

const OPTIONS = {
  seed: { type: "string", default: "1" },
  mutants: { type: "string", default: "100" },
  only: { type: "string" },
  together: { type: "string", default: `${SERVICES_PER_CORE * availableParallelism()}` },
  list: { type: "boolean", default: false },
  repeat: { type: "boolean", default: false },
} as const;

function print(text: string): void {
  process.stdout.write(`${text}\n`);
}

function refuse(reason: string): false {
  process.stderr.write(`Nothing was run: ${reason}\n`);
  return false;
}

async function openTrials(together: number, repeats: boolean): Promise<Trials> {
  const directory = mkdtempSync(join(tmpdir(), "systole-kits-"));
  process.once("exit", () => rmSync(directory, { recursive: true, force: true }));
  for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => process.exit(1));
  // The sandbox runs as another user.
  chmodSync(directory, 0o755);

  const release = join(directory, "release");
  const store = join(STORE, (await writeRelease(release)).slice(0, DIGEST_DIGITS));
  print(`The outcomes are stored in ${store}.`);

  return new Trials({
    release,
    store,
    together,
    repeats,
    onOutcome: (id, kit, outcome) => print(`${id}, ${kit} kit: ${formatOutcome(outcome)}`),
  });
}

async function measure(mutants: readonly Mutant[], together: number, repeats: boolean): Promise<boolean> {
  const labels = readLabels();
  const unlabelled = mutants.map(({ id }) => id).filter((id) => labels[id] === undefined);
  if (unlabelled.length > 0)
    return refuse(`${LABELS_FILE} lacks ${unlabelled.join(",")}. Label them first, from the output of --list.`);

  const programs = new Set(mutants.flatMap(({ subject }) => realServiceOf(subject)?.requires ?? []));
  const missing = requires("namespaces", "overlays", ...programs);
  if (missing !== false) return refuse(missing);

  const trials = await openTrials(together, repeats);
  // The other plugins use the CPU while the real services wait.
  const agentsFirst = mutants.toSorted((a, b) => kitsOf(b.subject).length - kitsOf(a.subject).length);
  const results = await Promise.all(
    agentsFirst.map(async (mutant) => ({ mutant, label: labels[mutant.id], outcomes: await trials.judge(mutant) })),
  );

  print(`\n${formatReport(results)}`);
  return meetsAim(results);
}

export async function kits(args: readonly string[]): Promise<boolean> {
  const { values } = parseArgs({ args: [...args], options: OPTIONS });
  const [size, together] = [Number(values.mutants), Number(values.together)];
  if (!(size >= 1 && together >= 1)) return refuse("--mutants and --together take a positive number.");

  const sample = await drawSample(values.seed, size);
  const prefixes = values.only?.split(",") ?? [""];
  const unknown = prefixes.find((prefix) => !sample.mutants.some(({ id }) => id.startsWith(prefix)));
  if (unknown !== undefined) return refuse(`the sample has no mutant ${unknown}. --list shows the ids.`);

  const mutants = sample.mutants.filter(({ id }) => prefixes.some((prefix) => id.startsWith(prefix)));
  print(`Seed ${values.seed}: ${mutants.length} of ${sample.population} possible mutants.`);
  if (!values.list) return await measure(mutants, together, values.repeat);

  for (const mutant of mutants) print(`\n${formatMutant(mutant, CONTEXT_LINES)}`);
  return true;
}
