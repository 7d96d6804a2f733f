// Turns the claims about an instance, such as "stop" and "no start", into its path: the steps that it takes, in order.
//
// step.ts explains the claims. `claims(instance, claim)` returns why the claim holds, or undefined if it does not.

import { flat } from "../../../kernel/objects.ts";
import type { Verb } from "../compile/cluster.ts";
import type { Role } from "../define/definitions.ts";
import { isActiveOn, isOffLimits, runningRoleOf } from "../observe/queries.ts";
import type { Fact, Instance, Node } from "../observe/state.ts";
import { type Fences, unreachable } from "./fencing.ts";
import { type Goal, leftoverNode } from "./goal.ts";
import type { Claims } from "./inference.ts";
import { claimOf } from "./rules.ts";
import type { Path, Premise, RoleStep } from "./step.ts";

export function pathOf(goal: Goal, claims: Claims, fences: Fences): Path {
  const { instance, migration } = goal;
  const migrates = migration !== undefined && claims(instance, "no migrate") === undefined;
  const down = migrates ? migrationSteps(goal, migration) : stepsDown(goal, claims, fences);
  const up = migrates ? [] : stepsUp(goal, claims);
  const steps = flat([leftoverStops(goal, fences), down, up, roleSteps(goal, claims, "promote")]);

  // A held step is still wanted, and is shown as blocked.
  const isOvertaken = ({ operation, node }: RoleStep) =>
    steps.some((step) => step.operation === operation || (step.operation === "start" && step.node !== node));
  for (const step of goal.held) if (!isOvertaken(step)) steps.push(step);
  return pathAlong(instance, steps);
}

/** The step on the assigned node, if it is needed. */
function roleSteps(goal: Goal, claims: Claims, operation: Verb): RoleStep[] {
  const { instance, node } = goal;
  const why = claims(instance, operation);
  if (why === undefined || node === undefined) return [];

  const implied = operation === "start" && expectedCopy(goal, claims) !== undefined ? "expected" : undefined;
  const blocked = claims(instance, claimOf("no step", operation));
  return [{ kind: "role", operation, instance, node, why, implied, blocked }];
}

/** The stops that clean up after an unfinished migration, on a node where the instance does not count as active. */
function leftoverStops({ instance }: Goal, fences: Fences): RoleStep[] {
  if (instance.frozen !== undefined || instance.migrations.length === 0) return [];

  return instance.migrations.flatMap((migration) => {
    const node = leftoverNode(migration);
    if (node === undefined || isOffLimits(instance, node) || isActiveOn(instance, node)) return [];

    const why: Premise = { kind: "unfinished-migration", instance, migration };
    const implied = fences.has(node) ? "fence" : undefined;
    return { kind: "role", operation: "stop", instance, node, why, implied, blocked: unreachable(node, fences) };
  });
}

function migrationSteps({ instance }: Goal, { source, target, halfDone }: NonNullable<Goal["migration"]>): RoleStep[] {
  const why: Premise = { kind: "placement", instance };
  const step = { kind: "role", instance, why, migration: { source, target } } as const;
  const steps: RoleStep[] = [
    { operation: "migrate_to", node: source, ...step },
    { operation: "migrate_from", node: target, ...step },
    { operation: "stop", node: source, ...step },
    { operation: "start", node: target, implied: "migration", ...step },
  ];
  return halfDone ? steps.slice(1) : steps;
}

/**
 * The demotions and stops, one for each node on which the instance is active. A step is blocked if its node is out of
 * reach. Otherwise it is implied, so that nothing runs, if the node is fenced or the copy is the one that
 * stop_unexpected keeps. Otherwise a claim such as "no stop" blocks it.
 */
function stepsDown(goal: Goal, claims: Claims, fences: Fences): RoleStep[] {
  const { instance } = goal;
  const steps: RoleStep[] = [];
  for (const operation of ["demote", "stop"] as const) {
    const why = claims(instance, operation);
    if (why === undefined) continue;

    // A node that is out of reach does not hold up the copies on other nodes.
    const claim = claims(instance, claimOf("no step", operation));
    const isLocal = claim?.kind === "unreachable" && goal.copies.some(({ node }) => node === claim.node);
    const denial = isLocal || claim?.kind === "unfenceable" ? undefined : claim;

    for (const fact of operation === "demote" ? copiesToDemote(instance) : instance.active) {
      const { node } = fact;
      const obstacle = unreachable(node, fences);
      const substitute = fences.has(node) ? "fence" : fact === expectedCopy(goal, claims) ? "expected" : undefined;
      const implied = obstacle === undefined ? substitute : undefined;
      const blocked = implied === undefined ? (obstacle ?? denial) : undefined;
      steps.push({ kind: "role", operation, instance, node, why, implied, blocked });
    }
  }
  return steps;
}

/**
 * The copies that a demotion runs on. A deleted clone is one instance on many nodes, and all are demoted with its
 * primary. The failed demotion of an unpromoted copy is not repeated: it could abort every plan before the primary's
 * turn.
 */
function copiesToDemote({ active }: Instance): readonly Fact[] {
  return active.filter(({ role, failed }) => role === "Promoted" || failed?.failure.operation !== "demote");
}

function stepsUp(goal: Goal, claims: Claims): RoleStep[] {
  const { instance } = goal;
  const starts = roleSteps(goal, claims, "start");
  if (starts.length > 0) return starts;

  const fact = goal.copies[0];
  if (fact === undefined || instance.frozen !== undefined || claims(instance, "stop") !== undefined) return [];

  // A start in flight is planned again, so that what follows it waits for its result.
  const step = { kind: "role", instance, node: fact.node } as const;
  if (fact.pending === "start") return [{ operation: "start", why: { kind: "pending", instance, fact }, ...step }];
  if (fact.changed !== "reload") return [];
  return [{ operation: "reload-agent", why: { kind: "changed", instance, fact }, ...step }];
}

/** With multiple-active=stop_unexpected, the healthy copy on the assigned node keeps running. */
function expectedCopy({ instance, node }: Goal, claims: Claims): Fact | undefined {
  if (instance.primitive.settings.multipleActive !== "stop_unexpected") return undefined;
  if (claims(instance, "stop")?.kind !== "multiple-active" || claims(instance, "no start")) return undefined;
  return instance.active.find((fact) => fact.node === node && fact.changed === undefined);
}

/** The path of these steps, with the node and role in which those that can run leave the instance. */
export function pathAlong(instance: Instance, steps: readonly RoleStep[]): Path {
  const fact = instance.active[0];
  if (steps.length === 0) return { steps, node: fact?.node, role: fact?.role ?? "Stopped" };

  const roles = new Map<Node, Role>(instance.active.map(({ node, role }) => [node, role]));
  for (const { operation, node, blocked } of steps) {
    if (blocked !== undefined) continue;

    if (operation === "stop") roles.delete(node);
    if (operation === "start" || operation === "demote") roles.set(node, runningRoleOf(instance));
    if (operation === "promote") roles.set(node, "Promoted");
  }

  // The first node on which it remains active, if any.
  const [[node, role] = [undefined, "Stopped"] as const] = roles;
  return { steps, node, role };
}
