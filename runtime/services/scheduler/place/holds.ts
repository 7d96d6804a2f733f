// Holds: the steps that an earlier round of planning has found blocked. Placement does not ask for them again.
//
// "What cannot happen is decided first" in ../decide/README.md has an example.

import { INFINITY } from "../../../model/values/score.ts";
import type { Cluster } from "../compile/cluster.ts";
import { copiesOf } from "../observe/queries.ts";
import type { Instance, Node } from "../observe/state.ts";
import type { Hold, Holds, Limit } from "./placement.ts";
import { currentNodeOf, isPromoted, leadOf } from "./rows.ts";
import { ban, termOn } from "./terms.ts";

export function holdOn(holds: Holds, instance: Instance, verb: string): Hold | undefined {
  return holds.get(instance)?.find(({ operation }) => operation === verb);
}

/** Whether the instance cannot leave its node: it is frozen, or its stop is held. */
export function isPinned(holds: Holds, instance: Instance): boolean {
  return instance.frozen !== undefined || holdOn(holds, instance, "stop") !== undefined;
}

/**
 * The terms that follow from the holds. A held stop keeps the instance on its node. A held start or promotion bans the
 * step's node, or all nodes but the current one if it would be blocked everywhere.
 */
export function limitsOf({ nodes }: Cluster, holds: Holds): Limit[] {
  return [...holds.values()].flat().flatMap((step) => {
    const { operation, instance, node } = step;
    const why = { kind: "blocked", step } as const;
    if (operation === "stop") return { instance, isForPromotion: false, term: termOn(why, node, INFINITY) };

    const isForPromotion = operation === "promote";
    if (!isForPromotion && (operation !== "start" || isPinned(holds, instance))) return [];

    // After its first hold, the instance may stay as it is, since it may have needed the step only for a move or a
    // restart. A second hold of the same step bans its current node too.
    const mayStay = step === holdOn(holds, instance, operation);
    // The start is held too, and that hold already limits the instance.
    if (isForPromotion && mayStay && holdOn(holds, instance, "start")) return [];

    return copiesOf(instance).map((copy) => {
      const home = isForPromotion && !isPromoted(copy) ? undefined : currentNodeOf(copy);
      const isBanned = (other: Node) =>
        other === home ? other === node && !mayStay : other === node || step.isEverywhere;
      const holder = (isForPromotion && leadOf(copy.row)) || copy;
      return { instance: holder, isForPromotion, term: ban(nodes, why, isBanned) };
    });
  });
}
