// Marks a CIB of which ACLs hide a part. A plan for it would be a guess, because what is hidden can move and stop what
// is shown.

import { childNamed, type Element, element, withAttributes, withChildren } from "../../kernel/cib/element.ts";

/**
 * The attribute that marks a partial view. It is on <status>, so that applying a saved view does not bring it into the
 * cluster.
 */
const MARK = "systole-partial";

export const PLAN_UNKNOWN =
  "ACLs hide a part of the cluster from you, so its decisions cannot be predicted or explained.";

export function markedPartial(view: Element): Element {
  const status = withAttributes(childNamed(view, "status") ?? element("status"), { [MARK]: "true" });
  return withChildren(view, [...view.children.filter(({ name }) => name !== "status"), status]);
}

export function isPartialView(cib: Element): boolean {
  return childNamed(cib, "status")?.attributes[MARK] !== undefined;
}
