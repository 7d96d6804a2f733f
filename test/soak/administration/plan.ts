// The trials of a run: the cross product of its dimensions, in the order of a seed.

import { Random } from "../../../runtime/sim/random.ts";
import { SERVICES, type Service } from "./services.ts";
import { STEPS, type Step } from "./steps.ts";

/** The agent `systemd-unit`, the class `systemd`, or the agent with the instance behind a wrapper unit. */
const CONTROLS = ["agent", "class", "instance"] as const;
const PLACES = ["active", "standby"] as const;
const PHASES = ["starting", "running", "stopping"] as const;

export type Control = (typeof CONTROLS)[number];

export interface Trial {
  readonly service: Service;
  readonly control: Control;
  readonly step: Step;
  readonly place: (typeof PLACES)[number];
  readonly phase: (typeof PHASES)[number];
}

export const DIMENSIONS = {
  services: SERVICES.map(({ name }) => name),
  controls: CONTROLS,
  steps: STEPS.map(({ name }) => name),
  places: PLACES,
  phases: PHASES,
} as const;

export const TRIALS: readonly Trial[] = SERVICES.flatMap((service) =>
  CONTROLS.filter((control) => control !== "instance" || service.instance !== undefined).flatMap((control) =>
    STEPS.filter(({ needsDaemon }) => !needsDaemon || service.daemon !== undefined).flatMap((step) =>
      PLACES.flatMap((place) => PHASES.map((phase) => ({ service, control, step, place, phase }))),
    ),
  ),
);

/** Its value in each dimension. */
export function coordinatesOf({ service, control, step, place, phase }: Trial): Record<string, string> {
  return { services: service.name, controls: control, steps: step.name, places: place, phases: phase };
}

/** Such as "nginx agent restart active running". */
export function nameOf(trial: Trial): string {
  return Object.values(coordinatesOf(trial)).join(" ");
}

/** The steps take turns, so that a short run has each of them. */
export function ordered(trials: readonly Trial[], seed: number): Trial[] {
  const turns = new Map<Step, number>();
  const numbered = new Random(`administration/${seed}`).shuffled(trials).map((trial) => {
    const turn = turns.get(trial.step) ?? 0;
    turns.set(trial.step, turn + 1);
    return { trial, turn };
  });
  return numbered.sort((a, b) => a.turn - b.turn).map(({ trial }) => trial);
}
