// The cases of work by hand, each drawn from a seed. docs/internals/simulator.md describes them.

import { Random } from "../../../../runtime/sim/random.ts";

const PARTS = {
  /** What is unmanaged: by maintenance, or as a resource with is-managed=false. */
  scope: ["cluster", "node", "resource", "unmanaged"],
  monitorOnFail: ["restart", "ignore", "block", "stop", "standby", "fence", "demote"],
  stopOnFail: ["default", "block", "fence"],
  /** What has happened before the maintenance. */
  past: ["nothing", "failure", "failed-stop", "failed-stop-depleted"],
  /** `tool`: the flag is cleared without a preview, also while something runs twice. */
  ending: ["command", "lifetime", "tool"],
  /** What goes wrong at the end. */
  mishap: ["none", "failing-node", "crash", "coordinator-crash"],
} as const;

/** By their weights. */
const STEPS = {
  start: 2,
  stop: 3,
  move: 6,
  promote: 1,
  demote: 1,
  switchover: 3,
  failure: 1,
  crash: 2,
  "coordinator-crash": 2,
  "crash-loop": 1,
  restart: 2,
  reboot: 1,
} as const;
const MAX_STEPS = 5;

export type Step = keyof typeof STEPS;

export type HandCase = { readonly [Part in keyof typeof PARTS]: (typeof PARTS)[Part][number] } & {
  readonly seed: number;
  readonly steps: readonly Step[];
};

export function drawCase(seed: number): HandCase {
  const random = new Random(`hand-${seed}`);
  const usually = <Value>(values: readonly [Value, ...Value[]]) =>
    random.chance(0.4) ? values[0] : random.pick(values);

  const scope = random.pick(PARTS.scope);
  const steps = Array.from({ length: random.integer(1, MAX_STEPS) }, () => random.weighted(STEPS) ?? "move");
  return {
    seed,
    scope,
    monitorOnFail: usually(PARTS.monitorOnFail),
    stopOnFail: usually(PARTS.stopOnFail),
    past: usually(PARTS.past),
    ending: random.pick(PARTS.ending),
    mishap: usually(PARTS.mishap),
    // The primary on another node is managed, so the cluster may replace it at any time before the end.
    steps: steps.filter((step, at) => scope !== "node" || step !== "promote" || at === steps.length - 1),
  };
}

export function formatCase({ seed, scope, monitorOnFail, stopOnFail, past, steps, ending, mishap }: HandCase): string {
  return `${seed} (${[scope, monitorOnFail, stopOnFail, past, steps.join(), ending, mishap].join("/")})`;
}
