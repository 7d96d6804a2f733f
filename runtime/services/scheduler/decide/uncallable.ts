// The steps that wait while the agent of a healthy instance cannot be called. They could only end in a fence.

import type { Decisions } from "../explain/decisions.ts";
import { factOn } from "../observe/queries.ts";
import { type BlockedStep, chainOf, type Premise, type RoleStep } from "../steps/step.ts";

/** Another service cannot recover without the step. */
const PRESSING: ReadonlySet<Premise["kind"]> = new Set(["failure", "distrust", "multiple-active", "unfencing"]);

/** A promotion, and a restart in place. */
export function deferredSteps({ steps: { paths } }: Decisions, steps: readonly RoleStep[]): BlockedStep[] {
  const canWait = ({ instance, node, operation, why, blocked, implied }: RoleStep): boolean => {
    if (blocked || implied || factOn(instance, node)?.uncallable !== true) return false;

    const path = paths[instance.index];
    const restarts = path?.node === node && path.steps.some((step) => step.operation === "stop");
    if (!restarts) return operation === "promote";

    const keepsRole = factOn(instance, node)?.role !== "Promoted" || path.role === "Promoted";
    const goesDown = operation === "stop" || operation === "demote";
    return goesDown && keepsRole && !chainOf(why, () => false).some(({ kind }) => PRESSING.has(kind));
  };

  return steps
    .filter(canWait)
    .map((step) => ({ ...step, blocked: { kind: "uncallable", instance: step.instance, node: step.node } }));
}
