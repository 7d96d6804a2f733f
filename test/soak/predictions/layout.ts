// The kinds of cluster that the campaign builds.

import type { Random } from "../../../runtime/sim/random.ts";

/** With the number of nodes. */
export const QUORUM_MODES = { majority: 3, "two-node": 2, arbiter: 2, "tie-breaker": 4 } as const;
type Quorum = keyof typeof QUORUM_MODES;

/** `levels`: a power switch first, and the watchdog if that fails. */
type Fencing = "power" | "watchdog" | "levels" | "disabled";

export interface Layout {
  readonly quorum: Quorum;
  readonly fencing: Fencing;
  /** The agent that runs the web server. */
  readonly agent: "nginx" | "process";
  /** The id of the node that runs it, and is lost. */
  readonly victim: number;
}

/** Two nodes without an arbiter are safe only with a power switch. */
function fencingModes(quorum: Quorum): readonly Fencing[] {
  return quorum === "two-node" ? ["power"] : ["power", "watchdog", "levels", "disabled"];
}

export function drawLayout(random: Random): Layout {
  const quorum = random.pick(Object.keys(QUORUM_MODES) as Quorum[]);
  return {
    quorum,
    fencing: random.pick(fencingModes(quorum)),
    agent: random.pick(["nginx", "process"] as const),
    victim: random.integer(1, QUORUM_MODES[quorum]),
  };
}
