// Finds the steps of a healthy instance that are put off, because they would fail: a live migration that has failed
// before, and a restart or promotion while the agent cannot report the state. rounds.ts holds them like blocked steps.

import type { Decisions } from "../explain/decisions.ts";
import { mustNotMigrate } from "../observe/broken-migrations.ts";
import { blindnessOf, copiesOf, factOn, isUnknown } from "../observe/queries.ts";
import { type BlockedStep, chainOf, type Premise, type RoleStep } from "../steps/step.ts";

/**
 * The causes for which a restart is not put off, because another service cannot recover without it. `distrust` is a
 * node that has to be fenced.
 */
const PRESSING: ReadonlySet<Premise["kind"]> = new Set(["failure", "distrust", "multiple-active", "unfencing"]);

export function deferredSteps(decisions: Decisions, steps: readonly RoleStep[]): BlockedStep[] {
  return [...blindSteps(decisions, steps), ...steps.flatMap(repeatedMigration)];
}

function repeatedMigration(step: RoleStep): BlockedStep[] {
  const { instance, operation, migration } = step;
  if (operation !== "stop" || !migration || !mustNotMigrate(instance, migration.target)) return [];
  return [{ ...step, migration: undefined, blocked: { kind: "failed-migration", instance, node: migration.target } }];
}

/**
 * The promotions, and the restarts in place, of instances whose state no monitor can confirm. They could only end in a
 * fence.
 */
function blindSteps({ steps: { paths } }: Decisions, steps: readonly RoleStep[]): BlockedStep[] {
  // A promotion can always wait. So can the stop or demotion of a restart in place, unless it takes the promoted role
  // away for good, or any cause in its chain is pressing.
  const canWait = ({ instance, node, operation, why, blocked, implied }: RoleStep): boolean => {
    if (blocked || implied) return false;

    const path = paths[instance.index];
    const restarts = path?.node === node && path.steps.some((step) => step.operation === "stop");
    if (!restarts) return operation === "promote";

    const keepsRole = factOn(instance, node)?.role !== "Promoted" || path.role === "Promoted";
    const goesDown = operation === "stop" || operation === "demote";
    return goesDown && keepsRole && !chainOf(why, () => false).some(({ kind }) => PRESSING.has(kind));
  };

  return steps.flatMap((step) => {
    const { instance, node } = step;
    const kind = blindnessOf(instance, factOn(instance, node));
    if (kind === undefined || !canWait(step)) return [];

    const isHere = kind === "uncallable" || factOn(instance, node)?.isAssumed;
    const unknown = isHere ? undefined : copiesOf(instance).flatMap(({ facts }) => facts.filter(isUnknown))[0];
    return { ...step, blocked: { kind, instance, node: unknown?.node ?? node } };
  });
}
