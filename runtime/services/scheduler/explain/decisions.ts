// The results of all stages, from which the explanations are read.

import { assert } from "../../../kernel/assert.ts";
import type { Cluster } from "../compile/cluster.ts";
import type { Instance } from "../observe/state.ts";
import type { Assignment, Holds, Placement } from "../place/placement.ts";
import type { HeldStep, RoleStep, Steps } from "../steps/step.ts";

export interface Decisions {
  readonly cluster: Cluster;
  readonly placement: Placement;
  readonly holds: Holds<HeldStep>;
  readonly steps: Steps;
}

export function assignmentOf({ placement }: Decisions, instance: Instance): Assignment {
  const assignment = placement.assignments[instance.index];
  assert(assignment !== undefined, "an instance without an assignment");
  return assignment;
}

export function stepsOf({ steps }: Decisions, instance: Instance): readonly RoleStep[] {
  return steps.paths[instance.index]?.steps ?? [];
}
