// Holds: the steps that an earlier round of planning has found blocked. Placement does not ask for them again.

import type { Instance } from "../observe/state.ts";
import type { Premise, RoleStep } from "../steps/step.ts";

export type BlockedStep = RoleStep & { readonly blocked: Premise };

/** In the order in which they were found. */
export type Holds = ReadonlyMap<Instance, readonly BlockedStep[]>;

export const NO_HOLDS: Holds = new Map();

export function holdOn(holds: Holds, instance: Instance, verb: RoleStep["operation"]): BlockedStep | undefined {
  return holds.get(instance)?.find(({ operation }) => operation === verb);
}

/** It cannot leave its node. */
export function isPinned(holds: Holds, instance: Instance): boolean {
  return instance.frozen !== undefined || holdOn(holds, instance, "stop") !== undefined;
}
