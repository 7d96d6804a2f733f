// An instance's goal: its observed state set against its assignment.

import { NONE } from "../../../kernel/objects.ts";
import type { Cluster, Verb } from "../compile/cluster.ts";
import type { Role } from "../define/definitions.ts";
import { mustNotMigrate } from "../observe/broken-migrations.ts";
import { requiresFencing } from "../observe/queries.ts";
import type { Fact, Instance, Migration, Node } from "../observe/state.ts";
import type { Assignment, Holds, Placement, Term } from "../place/placement.ts";
import type { BlockedStep } from "./step.ts";

export interface Goal {
  readonly instance: Instance;
  /** The assigned node and role. */
  readonly node: Node | undefined;
  readonly role: Role;
  /**
   * Where it is active. If it does not require fencing, a copy on an unclean node is disregarded beside one elsewhere.
   */
  readonly copies: readonly Fact[];
  /** It is promoted now. */
  readonly promoted: boolean;
  /** The steps that an earlier round has found blocked. */
  readonly held: readonly BlockedStep[];
  /** The steps that a lost quorum or ticket demands. They wait for no dependent that cannot stop. */
  readonly imperative: readonly Verb[];
  /** The live migration that takes it to its node, unless a rule forbids it. */
  readonly migration: { readonly source: Node; readonly target: Node; readonly halfDone: boolean } | undefined;
}

export type Goals = (instance: Instance) => Goal;

export function goalsOf(cluster: Cluster, placement: Placement, holds: Holds<BlockedStep>): Goals {
  const goals = cluster.instances.map((instance) => goalOf(cluster, placement, holds, instance));
  return (instance) => goals[instance.index] ?? goalOf(cluster, placement, holds, instance);
}

function goalOf(cluster: Cluster, placement: Placement, holds: Holds<BlockedStep>, instance: Instance): Goal {
  const { node, role = "Stopped" } = placement.assignments[instance.index] ?? {};
  const promoted = instance.active.some((fact) => fact.role === "Promoted");
  const migration = node === undefined || isOnUnfitNode(cluster, instance) ? undefined : migrationTo(instance, node);
  const held = holds.get(instance) ?? NONE;

  // A remote node would be fenced for what is left behind its connection.
  const isRemote = instance.primitive.connectsTo !== undefined && instance.primitive.hostedBy === undefined;
  const imperative = isRemote ? NONE : imperativeSteps(placement.assignments[instance.index]);
  return { instance, node, role, copies: copiesThatCount(cluster, instance), promoted, held, imperative, migration };
}

/** The steps that the assignment demands because of a lost quorum or ticket. */
function imperativeSteps(assignment: Assignment | undefined): readonly Verb[] {
  const isLoss = ({ why }: Pick<Term, "why">) => why.kind === "ticket" || why.kind === "no-quorum";
  if (assignment === undefined || assignment.role === "Promoted") return NONE;

  const { node, terms, promotion } = assignment;
  if (node === undefined) return isLoss(assignment) || terms.some(isLoss) ? ["demote", "stop"] : NONE;
  return promotion !== undefined && (isLoss(promotion) || promotion.terms.some(isLoss)) ? ["demote"] : NONE;
}

export function isHeld({ held }: Goal, verb: Verb): boolean {
  return held.some(({ operation }) => operation === verb);
}

/**
 * Whether the instance stays healthy and keeps serving its dependents, because the step is held or it is not managed.
 */
export function survives(goal: Goal, verb: "stop" | "demote"): boolean {
  const { instance, held, copies } = goal;
  if (instance.frozen === undefined && !isHeld(goal, verb)) return false;

  const isLost = held.some(
    ({ blocked, implied }) => implied || blocked.kind === "unfenceable" || blocked.kind === "unreachable",
  );
  return !isLost && copies.length === 1 && copies[0]?.failed === undefined;
}

function copiesThatCount({ distrusted }: Cluster, instance: Instance): readonly Fact[] {
  const { active } = instance;
  if (active.length < 2 || requiresFencing(instance)) return active;

  const trusted = active.filter(({ node }) => !distrusted.has(node));
  return trusted.length === 0 ? active : trusted;
}

/**
 * An agent cannot be relied on to migrate from a node that is to be fenced, or that the configuration no longer knows.
 */
function isOnUnfitNode({ links, distrusted }: Cluster, { active, primitive }: Instance): boolean {
  const isUnfit = ({ node }: Fact) => distrusted.has(node) || links.get(node)?.connection.removed === true;
  return primitive.settings.allowMigrate && active.some(isUnfit);
}

/** The live migration to the target, or the rest of one. Undefined if the instance has to stop and start instead. */
function migrationTo(instance: Instance, target: Node): Goal["migration"] {
  const { active, frozen, primitive, migrations } = instance;
  if (!primitive.settings.allowMigrate || frozen !== undefined || !active.every(isMovable)) return undefined;

  const unfinished = migrations.find((migration) => migration.kind === "half-done");
  if (unfinished !== undefined) {
    const { source } = unfinished;
    const resumes = unfinished.target === target && active.every(({ node }) => node === source || node === target);
    return resumes ? { source, target, halfDone: true } : undefined;
  }

  const source = active.length === 1 ? active[0]?.node : undefined;
  if (source === undefined || source === target) return undefined;

  // After a failed migration, decide/deferred.ts holds the next one until a cleanup. But a node's shutdown cannot wait
  // for the operator, so the instance then stops and starts.
  const mustStopAndStart = mustNotMigrate(instance, target) ? source.leaving : migrations.length > 0;
  return mustStopAndStart ? undefined : { source, target, halfDone: false };
}

function isMovable({ role, failed, pending, node }: Fact): boolean {
  return role !== "Promoted" && failed === undefined && pending !== "start" && node.presence === "online";
}

/** The node on which a migration has left something to be stopped, although the instance is not active there. */
export function leftoverNode({ kind, source, target }: Migration): Node | undefined {
  if (kind === "source-not-stopped") return source;
  return kind === "target-not-stopped" ? target : undefined;
}

export function isActive({ instance }: Goal): boolean {
  return instance.active.length > 0;
}

/** Whether a failure, a second copy or a lost ticket has frozen the instance, so that nothing can rely on its state. */
export function isStuck({ frozen }: Instance): boolean {
  return frozen === "failed" || frozen === "multiple-active" || frozen === "ticket";
}
