// The options of a routine campaign.

import { numberOption, textOption } from "../../bench/options.ts";
import { REMOTE_ROUTINES, ROUTINES, type Routine } from "./routines.ts";

export const ROUTINE_USAGE = `routine [--minutes N] [--seed N] [--only ${Object.keys(REMOTE_ROUTINES)}] [--from-release] [--remote] [--keep]`;

export interface Plan {
  /** The last round is completed, so each routine runs at least once. */
  readonly minutes: number;
  readonly seed: number;
  readonly routines: readonly Routine[];
  /** The stack is set up on nodes of the latest release, which are then upgraded. */
  readonly fromRelease: boolean;
  /** The services run on remote nodes, one of which is killed after each step. */
  readonly remote: boolean;
  /** Keep the logs even without a violation. */
  readonly keep: boolean;
}

/** Undefined if a routine is unknown. */
export function parsePlan(options: readonly string[]): Plan | undefined {
  const remote = options.includes("--remote");
  const known = remote ? REMOTE_ROUTINES : ROUTINES;
  const names = textOption(options, "only")?.split(",") ?? Object.keys(known);
  const routines = names.flatMap((name) => known[name] ?? []);
  if (routines.length < names.length) return undefined;
  return {
    minutes: numberOption(options, "minutes", 20),
    seed: numberOption(options, "seed", 1),
    routines,
    fromRelease: options.includes("--from-release"),
    remote,
    keep: options.includes("--keep"),
  };
}
