// Compares Systole's recording of a sequence with Pacemaker's, step by step.

import { type Facts, factsOf, formatCall } from "./facts.ts";
import { type Expectation, excuseFor, expectationsOf } from "./known.ts";
import type { Call, Observation, Recording } from "./recording.ts";
import { plansFor } from "./schedulers.ts";
import { formatStep, type Sequence } from "./sequence.ts";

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

interface Difference {
  readonly fact: string;
  readonly pacemaker: string | undefined;
  readonly systole: string | undefined;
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

function compareStep(theirs: Expectation, ours: Observation, before: Observation | undefined, { cloned }: Sequence) {
  const differences = differencesOf(factsOf(theirs, cloned), factsOf(ours, cloned));
  const classes = new Set(theirs.classes);
  let disputed: Set<string> | undefined;
  const isDisputed = (fact: string): boolean => {
    disputed ??= disputedResources(theirs);
    return fact.split(/[ #-]/).some((word) => disputed?.has(word));
  };
  const unexplained = differences.filter(({ fact }) => {
    const name = excuseFor(fact, ours, before) ?? (isDisputed(fact) ? SCHEDULER : undefined);
    if (name !== undefined) classes.add(name);
    return name === undefined;
  });
  return { classes, unexplained, hasDiverged: differences.some(({ fact }) => STATE.test(fact)) };
}

/** Different calls entail different variables, which would bury them. */
function formatDifferences(differences: readonly Difference[]): string[] {
  const others = differences.filter(({ fact }) => !fact.startsWith("variable "));
  return (others.length > 0 ? others : differences).map(
    ({ fact, pacemaker = "(none)", systole = "(none)" }) => `${fact}: Pacemaker ${pacemaker}; Systole ${systole}`,
  );
}

/** Pacemaker has races of its own, so a step is compared with each of its recordings that had the same state before, and the closest counts. */
export function judge(sequence: Sequence, pacemaker: readonly Recording[], systole: Recording): Verdict {
  const classes = new Set<string>();
  const problems = systole.failure === undefined ? [] : [`Systole failed at ${systole.failure}`];
  if (pacemaker.length === 0) problems.push("Pacemaker has not completed the sequence");
  let candidates = pacemaker.map((recording) => expectationsOf(recording, sequence));
  let comparedSteps = 0;
  for (const [index, ours] of systole.observations.entries()) {
    const results = candidates.flatMap((recording) => {
      const theirs = recording[index];
      return theirs === undefined
        ? []
        : [{ recording, ...compareStep(theirs, ours, systole.observations[index - 1], sequence) }];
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
