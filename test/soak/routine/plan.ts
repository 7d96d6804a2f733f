// The options of a routine campaign.

import { numberOption, textOption } from "../../bench/options.ts";
import { ROUTINES, type Routine } from "./routines.ts";

export const ROUTINE_USAGE = `routine [--minutes N] [--seed N] [--only ${Object.keys(ROUTINES)}] [--from-release] [--keep]`;

export interface Plan {
  /** The last round is completed, so each routine runs at least once. */
  readonly minutes: number;
  readonly seed: number;
  readonly routines: readonly Routine[];
  /** The stack is set up on nodes of the latest release, which are then upgraded. */
  readonly fromRelease: boolean;
  /** Keep the logs even without a violation. */
  readonly keep: boolean;
}

/** Undefined if a routine is unknown. */
export function parsePlan(options: readonly string[]): Plan | undefined {
  const names = textOption(options, "only")?.split(",") ?? Object.keys(ROUTINES);
  const routines = names.flatMap((name) => ROUTINES[name] ?? []);
  if (routines.length < names.length) return undefined;
  return {
    minutes: numberOption(options, "minutes", 20),
    seed: numberOption(options, "seed", 1),
    routines,
    fromRelease: options.includes("--from-release"),
    keep: options.includes("--keep"),
  };
}
