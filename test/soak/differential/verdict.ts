// Compares Systole's recording of a sequence with Pacemaker's, step by step.

import { type Facts, factsOf, formatCall } from "./facts.ts";
import { type Expectation, excuseFor, expectationsOf } from "./known.ts";
import { type Difference, raceFor, withoutPostponedCalls } from "./races.ts";
import type { Call, Observation, Recording } from "./recording.ts";
import { plansFor } from "./schedulers.ts";
import { formatStep, type Sequence, type Step } from "./sequence.ts";

const SCHEDULER = "scheduler of 2.1.5";

/** The facts that the next step starts from. */
const STATE = /^(placement|attribute) /;

export interface Verdict {
  /** Including the initial configuration. Fewer than were played if the states have diverged. */
  readonly comparedSteps: number;
  /** The classes of the explained differences. */
  readonly classes: ReadonlySet<string>;
  /** A line for each difference that is not explained. */
  readonly problems: readonly string[];
}

/** What led to a step. */
interface Prelude {
  readonly sequence: Sequence;
  readonly step: Step | undefined;
  /** The previous observation of each manager. */
  readonly pacemaker: Observation | undefined;
  readonly systole: Observation | undefined;
}

function differencesOf(pacemaker: Facts, systole: Facts): Difference[] {
  return [...new Set([...pacemaker.keys(), ...systole.keys()])]
    .map((fact) => ({ fact, pacemaker: pacemaker.get(fact), systole: systole.get(fact) }))
    .filter((difference) => difference.pacemaker !== difference.systole);
}

/** The resources for which the two schedulers plan different calls, given the same input. */
function disputedResources({ inputs }: Observation): Set<string> {
  const key = (call: Call) => `${call.resource} ${call.node} ${formatCall(call)}`;
  const without = (some: readonly Call[], others: readonly Call[]) =>
    some.filter((call) => !others.map(key).includes(key(call)));
  const disputed = inputs
    .map(plansFor)
    .flatMap(({ pacemaker, systole }) => [...without(pacemaker, systole), ...without(systole, pacemaker)]);
  return new Set(disputed.map(({ resource }) => resource));
}

function compareFacts(theirs: Expectation, ours: Observation, { sequence: { cloned }, step, ...before }: Prelude) {
  const isRestartDue = step?.type === "pcs" && step.args.some((arg) => arg.startsWith("fixed="));
  const differences = differencesOf(factsOf(theirs, cloned), factsOf(ours, cloned));
  const classes = new Set(theirs.classes);
  let disputed: Set<string> | undefined;
  const isDisputed = (fact: string): boolean => {
    disputed ??= disputedResources(theirs);
    return fact.split(/[ #-]/).some((word) => disputed?.has(word));
  };
  const unexplained = differences.filter((difference) => {
    const { fact } = difference;
    const name =
      excuseFor(fact, ours, before.systole) ??
      raceFor(difference, { theirs, ours, before: before.pacemaker, isRestartDue }) ??
      (isDisputed(fact) ? SCHEDULER : undefined);
    if (name !== undefined) classes.add(name);
    return name === undefined;
  });
  return { classes, unexplained, hasDiverged: differences.some(({ fact }) => STATE.test(fact)) };
}

function compareStep(theirs: Expectation, ours: Observation, prelude: Prelude) {
  const result = compareFacts(theirs, ours, prelude);
  const shorter = result.unexplained.length > 0 ? withoutPostponedCalls(theirs, ours) : undefined;
  if (shorter === undefined) return result;
  const { classes, unexplained } = compareFacts(theirs, shorter, prelude);
  // Pacemaker does the work in a later step, mixed with that step's own.
  return unexplained.length > 0
    ? result
    : { classes: classes.add("postponed by Pacemaker"), unexplained, hasDiverged: true };
}

/** Different calls entail different variables, which would bury them. */
function formatDifferences(differences: readonly Difference[]): string[] {
  const others = differences.filter(({ fact }) => !fact.startsWith("variable "));
  return (others.length > 0 ? others : differences).map(
    ({ fact, pacemaker = "(none)", systole = "(none)" }) => `${fact}: Pacemaker ${pacemaker}; Systole ${systole}`,
  );
}

/**
 * Pacemaker has races of its own, so a step is compared with each of its recordings that had the same state before, and
 * the closest counts.
 */
export function judge(sequence: Sequence, pacemaker: readonly Recording[], systole: Recording): Verdict {
  const classes = new Set<string>();
  const problems = systole.failure === undefined ? [] : [`Systole failed at ${systole.failure}`];
  if (pacemaker.length === 0) problems.push("Pacemaker has not completed the sequence");
  let candidates = pacemaker.map((recording) => expectationsOf(recording, sequence));
  let comparedSteps = 0;
  for (const [index, ours] of systole.observations.entries()) {
    const results = candidates.flatMap((recording) => {
      const theirs = recording[index];
      const before = { pacemaker: recording[index - 1], systole: systole.observations[index - 1] };
      const prelude = { sequence, step: sequence.steps[index - 1], ...before };
      return theirs === undefined ? [] : [{ recording, ...compareStep(theirs, ours, prelude) }];
    });
    const [closest] = results.sort(
      (a, b) => a.unexplained.length - b.unexplained.length || a.classes.size - b.classes.size,
    );
    if (closest === undefined) break;
    comparedSteps += 1;
    for (const name of closest.classes) classes.add(name);
    const step = `step ${index} (${formatStep(sequence.steps[index - 1])})`;
    problems.push(...formatDifferences(closest.unexplained).map((line) => `${step}: ${line}`));
    candidates = results.filter(({ hasDiverged }) => !hasDiverged).map(({ recording }) => recording);
  }
  return { comparedSteps, classes, problems };
}
