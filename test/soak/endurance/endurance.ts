// `npm run soak -- endurance`: one cluster under constant changes and failures, whose use of memory, descriptors and
// disk must level off. This is the launcher.

import { numberOption, numbersOption } from "../../bench/options.ts";
import { requires } from "../../lab/requires.ts";
import { runCampaign } from "../chaos/chaos.ts";
import { CHAOS } from "../chaos/rig.ts";

/** Options of campaign.ts. */
export interface EnduranceOptions {
  readonly folder: string;
  /** The time that is judged. */
  readonly minutes: number;
  /** The time before it, in which the nodes load and compile their code. */
  readonly warmUpMinutes: number;
  /** Multiplies the pauses between the activities, for a machine with little CPU time to spare. */
  readonly slowdown: number;
  /** Write heap snapshots before and after the judged time. */
  readonly snapshots: boolean;
  readonly seed: number;
  /** For an overloaded machine, on which the default would get a healthy node fenced. It is the timeout of the disk too. */
  readonly detectionTimeoutMs?: number | undefined;
  /** Keep logs, stores and samples even without a finding. */
  readonly keep: boolean;
}

/** Runs the campaign. Returns true if it has no finding. */
export async function endurance(args: readonly string[]): Promise<boolean> {
  const missing = requires(...CHAOS);
  if (missing !== false) {
    process.stderr.write(`The campaign cannot run: ${missing}.\n`);
    return false;
  }

  const options: Omit<EnduranceOptions, "folder"> = {
    minutes: numberOption(args, "minutes", 60),
    warmUpMinutes: numberOption(args, "warm-up", 30),
    slowdown: numberOption(args, "slowdown", 1),
    snapshots: args.includes("--snapshots"),
    seed: numberOption(args, "seed", 1),
    detectionTimeoutMs: numbersOption(args, "detection-ms", [])[0],
    keep: args.includes("--keep") || args.includes("--snapshots"),
  };
  return await runCampaign("endurance", new URL("./campaign.ts", import.meta.url), options);
}
