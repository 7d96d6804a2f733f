// Holds: the steps that an earlier round of planning has found blocked. Placement does not ask for them again.

import { INFINITY } from "../../../model/values/score.ts";
import type { Cluster } from "../compile/cluster.ts";
import { copiesOf } from "../observe/queries.ts";
import type { Instance, Node } from "../observe/state.ts";
import { chainOf, type Premise, type RoleStep } from "../steps/step.ts";
import type { Assignment, Limit } from "./placement.ts";
import { currentNodeOf, isPromoted, leadOf } from "./rows.ts";
import { ban, termOn } from "./terms.ts";

export type BlockedStep = RoleStep & { readonly blocked: Premise };

/** `wanted` is the assignment that needed the step. */
export type Hold = BlockedStep & { readonly wanted: Assignment };

/** In the order in which they were found. */
export type Holds = ReadonlyMap<Instance, readonly Hold[]>;

export const NO_HOLDS: Holds = new Map();

export function holdOn(holds: Holds, instance: Instance, verb: RoleStep["operation"]): BlockedStep | undefined {
  return holds.get(instance)?.find(({ operation }) => operation === verb);
}

/** It cannot leave its node. */
export function isPinned(holds: Holds, instance: Instance): boolean {
  return instance.frozen !== undefined || holdOn(holds, instance, "stop") !== undefined;
}

export function limitsOf({ nodes }: Cluster, holds: Holds): Limit[] {
  return [...holds.values()].flat().flatMap((step) => {
    const { operation, instance, node } = step;
    const why = { kind: "blocked", step } as const;
    if (operation === "stop") return { instance, isForPromotion: false, term: termOn(nodes, why, node, INFINITY) };

    const isForPromotion = operation === "promote";
    if (!isForPromotion && (operation !== "start" || isPinned(holds, instance))) return [];

    // At first the instance may stay as it is, since it may have needed the step only for a move or a restart.
    const mayStay = step === holdOn(holds, instance, operation);
    if (isForPromotion && mayStay && holdOn(holds, instance, "start")) return [];

    const everywhere = isBlockedEverywhere(step);
    return copiesOf(instance).map((copy) => {
      const home = isForPromotion && !isPromoted(copy) ? undefined : currentNodeOf(copy);
      const isBanned = (other: Node) => (other === home ? other === node && !mayStay : other === node || everywhere);
      return {
        instance: (isForPromotion && leadOf(copy.row)) || copy,
        isForPromotion,
        term: ban(nodes, why, isBanned),
      };
    });
  });
}

/** What blocks a copy of a clone may be peculiar to its node. */
function isBlockedEverywhere({ instance: { service }, blocked }: BlockedStep): boolean {
  const cause = chainOf(blocked).find((link) => link.kind !== "derived" || link.tie !== undefined);
  if (service.definition.kind !== "clone") return service.pool === undefined;
  if (cause?.kind !== "derived") return cause?.kind === "no-quorum";

  const lacksPrerequisite =
    cause.tie?.kind === "ordering" && (cause.claim === "no start" || cause.claim === "no promote");
  return cause.tie?.kind === "promotion" || (lacksPrerequisite && !service.definition.pool.interleave);
}
