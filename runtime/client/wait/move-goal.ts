// The goal that the arguments of `resource move` mean.

import type { Element } from "../../kernel/cib/element.ts";
import { onlyNodeOf } from "../../model/edits/move.ts";
import { findAnyNode } from "../../model/edits/plan.ts";
import type { MoveGoal } from "./goal.ts";

/** Undefined when the node is unknown or ambiguous; the move is then refused. */
export function moveGoal(
  cib: Element,
  resource: string,
  { to, from, promoted = false }: { readonly to?: string; readonly from?: string; readonly promoted?: boolean },
): MoveGoal | undefined {
  const named = to ?? from;
  const node = named === undefined ? onlyNodeOf(cib, resource, promoted) : findAnyNode(cib, named);
  if ("refused" in node) return undefined;
  const place = to === undefined ? "absent" : promoted ? "promoted" : "runs";
  return { kind: "moved", resource, node: node.name, place, promoted };
}
