// The cases of the exploration of crashes. docs/internals/simulator.md describes them.

import assert from "node:assert/strict";
import { Random } from "../../../../runtime/sim/random.ts";
import { FENCING_KINDS } from "../../setups.ts";

const PARTS = {
  cluster: ["trio", "depleted", "pair"],
  fencing: FENCING_KINDS,
  release: ["current", "old-first", "old-rest", "old"],
  action: ["idle", "move", "failed-stop", "loss"],
  victims: ["actor", "coordinator", "two", "all"],
  fault: [
    "none",
    "late",
    "loop",
    "programs",
    "mute",
    "device",
    "partition",
    "power",
    "undo",
    "slow",
    "unnoticed",
    "dies",
    "cut-off",
  ],
} as const;

export type Crash = { readonly [Part in keyof typeof PARTS]: (typeof PARTS)[Part][number] } & {
  /** Counts what agents and fence devices do after the action has begun. */
  readonly step: number;
  readonly seed: number;
};

/** More than any action has. A case whose step does not occur is not counted. */
const MAX_STEPS = { idle: 1, move: 48, "failed-stop": 48, loss: 32 } as const;

/** CLUSTER/FENCING/RELEASE/ACTION/VICTIMS/FAULT/STEP@SEED */
export function formatCrash({ cluster, fencing, release, action, victims, fault, step, seed }: Crash): string {
  return `${[cluster, fencing, release, action, victims, fault, step].join("/")}@${seed}`;
}

export function parseCrash(text: string): Crash {
  const [cluster, fencing, release, action, victims, fault, step, seed = "0"] = text.split(/[/@]/);
  const oneOf = <Value extends string>(values: readonly Value[], word: string | undefined): Value =>
    values.find((value) => value === word) ?? assert.fail(`${text}: ${word} is none of ${values.join(", ")}`);

  return {
    cluster: oneOf(PARTS.cluster, cluster),
    fencing: oneOf(PARTS.fencing, fencing),
    release: oneOf(PARTS.release, release),
    action: oneOf(PARTS.action, action),
    victims: oneOf(PARTS.victims, victims),
    fault: oneOf(PARTS.fault, fault),
    step: Number(step),
    seed: Number(seed),
  };
}

/** One in `every` of those that match. Clusters that run only the last release have to be asked for. */
export function* allCrashes(pattern: RegExp, every: number, seed: number): Generator<Crash> {
  const random = new Random(`crashes-${seed}`);
  const names = Object.values(PARTS).reduce(
    (prefixes, values) => prefixes.flatMap((prefix) => values.map((value) => `${prefix}${value}/`)),
    [""],
  );

  for (const name of random.shuffled(names)) {
    const first = parseCrash(`${name}0@${seed}`);
    const isRedundant = first.victims === "two" && first.cluster !== "trio";
    if (isRedundant || (first.release === "old" && !/\bold\b(?!-)/.test(pattern.source))) continue;

    for (let step = 0; step < MAX_STEPS[first.action]; step += 1)
      if (pattern.test(`${name}${step}`) && random.chance(1 / every)) yield { ...first, step };
  }
}
