// The rules that force and block steps. Each derives one claim from others; step.ts explains the claims. For example,
// "cannot-run" says that an instance with the claim "no start" also has "stop". A rule only adds a claim, so the order
// of the rules does not change the result.

import type { Dependency, DependencyKind } from "./dependency.ts";
import { type Goal, isActive, isHeld, survives } from "./goal.ts";
import type { Claim } from "./step.ts";

/** If an instance has all claims of `when`, it has `gives` too. The first of them is the premise. */
export interface InstanceRule {
  readonly name: string;
  readonly when: readonly Claim[];
  readonly gives: Claim;
  readonly only?: (goal: Goal) => boolean;
}

/** "step" stands for the verb that the dependency names on that side. */
export type Pattern = Claim | "step" | "no step" | "no new step";

/** If one side of a dependency has the claim `when`, the instances on the other side have `gives`. */
export interface DependencyRule {
  readonly name: string;
  readonly along: readonly DependencyKind[];
  readonly when: Pattern;
  readonly gives: Pattern;
  /** From the dependents to `first`. */
  readonly backwards?: true;
  /** A condition on the instance that would get the claim. */
  readonly only?: (goal: Goal) => boolean;
}

const isPromoted = (goal: Goal) => goal.promoted;
const isManaged = (goal: Goal) => goal.instance.frozen === undefined;
const isMigrating = (goal: Goal) => goal.migration !== undefined;
const isNotMigrating = (goal: Goal) => goal.migration === undefined;

// biome-ignore format: a table
export const INSTANCE_RULES: readonly InstanceRule[] = [
  // An instance goes through all roles on its way down, and comes back to the one that it is assigned.
  { name: "stop-before-start",    when: ["start"],                     gives: "stop" },
  { name: "demote-before-stop",   when: ["stop"],                      gives: "demote" },
  { name: "start-again",          when: ["stop"],                      gives: "start" },
  { name: "promote-after-start",  when: ["start"],                     gives: "promote" },
  { name: "promote-again",        when: ["demote"],                    gives: "promote" },
  { name: "restart",              when: ["stop", "start"],             gives: "restart" },

  // What could not be started must not go on running.
  { name: "cannot-run",           when: ["no start"],                  gives: "stop" },

  // A blocked step blocks the rest of the path.
  { name: "not-demoted",          when: ["no demote"],                 gives: "no stop", only: isPromoted },
  { name: "not-demoted",          when: ["no demote", "demote"],       gives: "no promote" },
  { name: "not-stopped",          when: ["no stop", "stop"],           gives: "no start" },
  { name: "not-started",          when: ["no start"],                  gives: "no promote" },

  // A step that may not be taken again is blocked once it is needed.
  { name: "needed-again",         when: ["no new demote", "demote"],   gives: "no demote" },
  { name: "needed-again",         when: ["no new stop", "stop"],       gives: "no stop" },
  { name: "needed-again",         when: ["no new start", "start"],     gives: "no start" },
  { name: "needed-again",         when: ["no new promote", "promote"], gives: "no promote" },

  // A live migration has the effect of a stop and a start. Without it, they are carried out.
  { name: "migration-stops",      when: ["no stop"],                   gives: "no migrate" },
  { name: "migration-stops",      when: ["no new stop"],               gives: "no migrate" },
  { name: "migration-starts",     when: ["no new start"],              gives: "no migrate" },
  { name: "migration-impossible", when: ["stop"],                      gives: "no migrate" },
  { name: "cold-move",            when: ["no migrate"],                gives: "stop", only: isMigrating },
];

// biome-ignore format: a table
export const DEPENDENCY_RULES: readonly DependencyRule[] = [
  // Constraints.
  { name: "repeat-after",         along: ["repeated"],              when: "step",       gives: "step", only: isNotMigrating },
  { name: "prerequisite-blocked", along: ["required", "colocated"], when: "no step",    gives: "no step" },
  { name: "prerequisite-blocked", along: ["one-way"],               when: "no step",    gives: "no new step" },
  { name: "dependent-stays",      along: ["stacked"],               when: "no step",    gives: "no step" },
  { name: "dependent-frozen",     along: ["stacked"],               when: "frozen",     gives: "no step", only: isManaged },
  { name: "dependent-stays",      along: ["beneath", "sequence"],   when: "no stop",    gives: "no new start", backwards: true },
  { name: "base-missing",         along: ["repeated", "sequence"],  when: "no restart", gives: "no new step" },
  { name: "base-missing",         along: ["repeated", "sequence"],  when: "no restart", gives: "no restart" },
  { name: "base-stops",           along: ["vacating"],              when: "stop",       gives: "no migrate" },
  { name: "base-restarts",        along: ["underlying"],            when: "restart",    gives: "no migrate" },
  { name: "base-restarts",        along: ["underlying-role"],       when: "demote",     gives: "no migrate" },

  // Groups, and what runs in a machine or container.
  { name: "repeat-after",         along: ["sequence", "hosted"],    when: "start",      gives: "start" },
  { name: "repeat-after",         along: ["sequence"],              when: "promote",    gives: "promote" },
  { name: "prerequisite-blocked", along: ["sequence", "hosted"],    when: "no start",   gives: "no start" },
  { name: "prerequisite-blocked", along: ["sequence"],              when: "no promote", gives: "no promote" },
  { name: "dependent-stays",      along: ["sequence", "hosted"],    when: "no stop",    gives: "no stop", backwards: true },
  { name: "dependent-frozen",     along: ["sequence"],              when: "frozen",     gives: "no stop", backwards: true, only: isManaged },
  { name: "dependent-frozen",     along: ["sequence"],              when: "frozen",     gives: "no new start", backwards: true },

  // A container and its address.
  { name: "prerequisite-blocked", along: ["addressed"],             when: "no start",   gives: "no start" },
  { name: "dependent-stays",      along: ["addressed"],             when: "no stop",    gives: "no stop", backwards: true },

  // Remote and guest nodes.
  { name: "not-connected",        along: ["connected"],             when: "no start",   gives: "no start" },
  { name: "not-connected",        along: ["cut-off"],               when: "no start",   gives: "no stop" },
  { name: "not-connected",        along: ["cut-off"],               when: "no start",   gives: "no demote" },
  { name: "dependent-stays",      along: ["reached"],               when: "no stop",    gives: "no stop", backwards: true, only: isActive },

  // There are never too many primaries.
  { name: "old-primary-stays",    along: ["succession"],            when: "no demote",  gives: "no new promote" },
  { name: "old-primary-stays",    along: ["succession"],            when: "frozen",     gives: "no new promote" },
];

const DENIALS = {
  demote: { "no step": "no demote", "no new step": "no new demote" },
  stop: { "no step": "no stop", "no new step": "no new stop" },
  start: { "no step": "no start", "no new step": "no new start" },
  promote: { "no step": "no promote", "no new step": "no new promote" },
} as const;

/** The claim that a pattern stands for on one side of a dependency: "no step" with "start" is "no start". */
export function claimOf(pattern: Pattern, verb: Dependency["firstVerb"]): Claim {
  if (pattern === "step") return verb;
  return pattern === "no step" || pattern === "no new step" ? DENIALS[verb][pattern] : pattern;
}

/**
 * Whether the instance can have the claim. It can need only a step that leaves its present role, or leads to its
 * assigned one. So "start-again" gives no start to an instance without a node.
 */
export function admits(goal: Goal, claim: Claim): boolean {
  const isFree = isManaged(goal);
  switch (claim) {
    case "demote":
      return isFree && goal.promoted && !survives(goal, "demote");
    case "stop":
      return isFree && isActive(goal) && !survives(goal, "stop");
    case "start":
      return isFree && goal.node !== undefined && !isHeld(goal, "stop");
    case "promote":
      return isFree && goal.role === "Promoted" && !isHeld(goal, "demote");
    default:
      return true;
  }
}

/**
 * The claim that an instance takes from one that arrives along a dependency: the same, a weaker one, or none. `isLoss`
 * tells whether the claim stems from a lost quorum or ticket.
 */
export function received(goal: Goal, claim: Claim, { kind }: Dependency, isLoss: () => boolean): Claim | undefined {
  // Nothing but a missing connection blocks a step that a lost quorum or ticket demands.
  if (kind !== "cut-off" && goal.imperative.some((verb) => claim.endsWith(` ${verb}`))) return undefined;
  if (kind === "hosted" || kind === "connected" || (claim !== "no start" && claim !== "no promote")) return claim;

  // An instance that cannot go down keeps serving its dependents, so it takes only "no restart". But the loss of a
  // ticket or of quorum reaches all dependents, also those above one that stays.
  if (!survives(goal, claim === "no start" ? "stop" : "demote") || isLoss()) return claim;
  return claim === "no start" ? "no restart" : undefined;
}
