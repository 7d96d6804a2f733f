// The constraint by which a rolling restart takes the promoted role off a node.
//
// The command may die before it deletes the constraint. So the constraint expires, and is a preference for the other
// nodes instead of a ban.

import { type Element, element } from "../../kernel/cib/element.ts";
import { baseId, primitiveIds } from "../cib/resources.ts";
import { constraintsOf } from "../cib/sections.ts";
import { deleteConstraint, type EditPlan, plan } from "../edits/plan.ts";
import type { NodeStatus } from "../status/schema.ts";

/** Finite, so that the agent's scores still rank the other instances, and `resource move` outweighs it. */
const PREFERENCE = "500000";

export function handoverId(clone: string): string {
  return `cli-handover-${clone}`;
}

/** `until`: ISO 8601. */
export function handoverConstraint(clone: Element, from: string, nodes: readonly NodeStatus[], until: string): Element {
  const rsc = clone.attributes["id"] ?? "";
  const id = handoverId(rsc);

  // Prefer only nodes with a promotion score of at least 0. Otherwise the preference would also promote an instance to
  // which its agent has given no score, or a negative score.
  const isScored = scoreAttributes(clone, nodes).map((attribute, index) =>
    element("expression", { id: `${id}-score-${index}`, attribute, operation: "gte", value: "0", type: "integer" }),
  );

  const rule = element("rule", { id: `${id}-rule`, score: PREFERENCE, "boolean-op": "and", role: "Promoted" }, [
    element("expression", { id: `${id}-node`, attribute: "#uname", operation: "ne", value: from, type: "string" }),
    element("date_expression", { id: `${id}-end`, operation: "lt", end: until }),
    element("rule", { id: `${id}-scores`, score: "0", "boolean-op": "or" }, isScored),
  ]);
  return element("rsc_location", { id, rsc }, [rule]);
}

export function endHandoverEdits(cib: Element, clone: string): EditPlan {
  const own = constraintsOf(cib).find(({ attributes }) => attributes["id"] === handoverId(clone));
  const summary = `The rolling restart of "${clone}" has ended.`;
  return plan(own === undefined ? [] : [deleteConstraint(own)], summary);
}

/** The names of the node attributes with a clone's promotion scores. Each instance of a unique clone has its own. */
function scoreAttributes(clone: Element, nodes: readonly NodeStatus[]): string[] {
  const shared = primitiveIds(clone).map((primitive) => `master-${primitive}`);
  const own = nodes
    .flatMap(({ attributes }) => Object.keys(attributes))
    .filter((name) => shared.includes(baseId(name)));
  return [...new Set([...shared, ...own])].sort();
}
