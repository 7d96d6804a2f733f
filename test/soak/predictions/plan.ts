// Draws the cluster of a run. The modes and the defect follow a schedule, so that every campaign covers them all. The
// rest is random.

import assert from "node:assert/strict";
import { Random } from "../../../runtime/sim/random.ts";
import { DEFECTS, type Defect } from "./defects.ts";
import { AGENTS, ALL_MODES, type Layout, type Modes, nodeCount } from "./layout.ts";

/** The schedule repeats after so many seeds. */
export const SCHEDULE_LENGTH = 60;

export interface Plan extends Layout {
  readonly seed: number;
  readonly defect: Defect | undefined;
  /** The server crashes before its node is lost. */
  readonly isSequence: boolean;
}

interface Slot extends Modes {
  readonly defect: Defect | undefined;
}

/** The kinds take turns, and each round has their next variants. */
function defectAt(turn: number): Defect | undefined {
  const kinds = Object.values(DEFECTS);
  const variants = kinds[turn % kinds.length] ?? [];
  return variants[Math.floor(turn / kinds.length) % variants.length];
}

/** A new combination comes first, and then one of rare modes. */
function rarestModes(candidates: readonly Modes[], taken: readonly Modes[]): Modes {
  const uses = ({ quorum, fencing }: Modes): number => {
    const ofQuorum = taken.filter((one) => one.quorum === quorum);
    const ofFencing = taken.filter((one) => one.fencing === fencing);
    const ofBoth = ofQuorum.filter((one) => one.fencing === fencing);
    return SCHEDULE_LENGTH * ofBoth.length + ofQuorum.length + ofFencing.length;
  };

  const [rarest] = candidates.toSorted((one, other) => uses(one) - uses(other));
  assert.ok(rarest);
  return rarest;
}

/** Even seeds have a defect. */
function schedule(): Slot[] {
  const random = new Random("predictions");
  const slots: Slot[] = [];
  for (let at = 0; at < SCHEDULE_LENGTH; at += 1) {
    const defect = at % 2 === 0 ? defectAt(at / 2) : undefined;
    const candidates = random.shuffled(ALL_MODES.filter((modes) => defect?.fits?.(modes) ?? true));
    slots.push({ ...rarestModes(candidates, slots), defect });
  }
  return slots;
}

const SCHEDULE = schedule();

export function drawPlan(seed: number): Plan {
  const slot = SCHEDULE[seed % SCHEDULE_LENGTH];
  assert.ok(slot, "a seed is a whole number, and not negative");

  const random = new Random(`predictions/${seed}`);
  const agent = random.pick(slot.defect?.agents ?? AGENTS);
  return { ...slot, seed, agent, home: random.integer(1, nodeCount(slot)), isSequence: random.chance(0.5) };
}

export function describePlan({ seed, quorum, fencing, agent, home, defect, isSequence }: Plan): string {
  const faults = isSequence ? "a crash and a loss" : "a loss";
  return `seed ${seed}: ${quorum}, fencing ${fencing}, ${agent} on n${home}, ${defect?.name ?? "no defect"}, ${faults}`;
}
