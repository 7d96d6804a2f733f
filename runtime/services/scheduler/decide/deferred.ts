// The steps of a healthy instance that wait, because they would fail.

import type { Decisions } from "../explain/decisions.ts";
import { mustNotMigrate } from "../observe/broken-migrations.ts";
import { factOn } from "../observe/queries.ts";
import { type BlockedStep, chainOf, type Premise, type RoleStep } from "../steps/step.ts";

/** Another service cannot recover without the step. */
const PRESSING: ReadonlySet<Premise["kind"]> = new Set(["failure", "distrust", "multiple-active", "unfencing"]);

export function deferredSteps(decisions: Decisions, steps: readonly RoleStep[]): BlockedStep[] {
  return [...uncallableSteps(decisions, steps), ...steps.flatMap(repeatedMigration)];
}

function repeatedMigration(step: RoleStep): BlockedStep[] {
  const { instance, operation, migration } = step;
  if (operation !== "stop" || !migration || !mustNotMigrate(instance, migration.target)) return [];
  return [{ ...step, migration: undefined, blocked: { kind: "failed-migration", instance, node: migration.target } }];
}

/** A promotion, and a restart in place, could only end in a fence while the agent cannot be called. */
function uncallableSteps({ steps: { paths } }: Decisions, steps: readonly RoleStep[]): BlockedStep[] {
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
