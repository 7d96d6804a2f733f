// A promotion that is wrong, but on which Pacemaker comes to rest. It is kept with a warning, so that an upgrade
// promotes nothing.

import { flatMap, NONE } from "../../../kernel/objects.ts";
import type { Problem } from "../result.ts";
import type { Steps } from "./step.ts";

/** Orderings have no say in the choice of a primary, so it may fall on a copy that lacks its interleaved peer. */
export function blockedPromotions({ paths }: Steps): Problem[] {
  return flatMap(paths, ({ steps }): readonly Problem[] => {
    const step = steps.at(-1);
    if (step?.operation !== "promote") return NONE;

    let cause = step.blocked;
    while (cause?.kind === "derived" && cause.tie === undefined) cause = cause.premise;
    const ordering = cause?.kind === "missing" && cause.tie.kind === "ordering" ? cause.tie.ordering : undefined;
    if (ordering === undefined || ordering.minimum !== undefined) return NONE;

    const { id } = step.instance.service;
    const peer = ordering.first[0]?.subject.id;
    const text = `"${id}" is not promoted: its best candidate is on ${step.node.name}, where it waits for "${peer}" (order ${ordering.origin.constraint}). Colocate "${id}" with "${peer}", so that another node is chosen.`;
    return [{ severity: "warning", code: "promotion-without-peer", element: id, text }];
  });
}
