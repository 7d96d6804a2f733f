// Draws a cluster for one run: its quorum, its fencing and its service, and in every second run a hidden defect.

import { Random } from "../../../runtime/sim/random.ts";
import { DEFECTS, type DefectName } from "./defects.ts";
import { drawLayout, type Layout } from "./layout.ts";

export interface Plan extends Layout {
  readonly seed: number;
  readonly defect: DefectName | undefined;
  /** The server crashes before its node is lost. */
  readonly isSequence: boolean;
}

export function drawPlan(seed: number): Plan {
  const random = new Random(`predictions/${seed}`);
  const layout = drawLayout(random);

  const possible = (Object.keys(DEFECTS) as DefectName[]).filter((name) => DEFECTS[name].fits(layout));
  return {
    ...layout,
    seed,
    defect: seed % 2 === 0 ? random.pick(possible) : undefined,
    isSequence: random.chance(0.5),
  };
}

export function describePlan({ seed, quorum, fencing, agent, victim, defect, isSequence }: Plan): string {
  const faults = `${isSequence ? "a crash, then " : ""}the loss of n${victim}`;
  return `seed ${seed}: ${quorum}, fencing ${fencing}, ${agent}, ${defect ?? "no defect"}, ${faults}`;
}
