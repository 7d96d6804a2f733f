// The constraints by which DRBD's fence-peer handler keeps a node with outdated data from being promoted.
//
// Unlike changes of safety state (../safety-state.ts), changes of these constraints are ordinary for the coordinator:
// two primaries race for the same constraint, and the loser's change must be refused as stale. An operator may also
// delete such a constraint.

import { diffElements } from "../../../kernel/cib/diff.ts";
import { childNamed, type Element, element } from "../../../kernel/cib/element.ts";
import { idOf } from "../../cib/elements.ts";
import { constraintsOf, filterChildren, mapChildrenNamed } from "../../cib/sections.ts";

/** The handler's default. The whole id is PREFIX-RESOURCE-CLONE. */
const ID_PREFIX = "drbd-fence-by-handler-";

export const isDrbdFence = (constraint: Element): boolean =>
  constraint.name === "rsc_location" && idOf(constraint).startsWith(ID_PREFIX);

export function mapConstraints(cib: Element, change: (section: Element) => Element): Element {
  return mapChildrenNamed(cib, "configuration", (part) => mapChildrenNamed(part, "constraints", change));
}

/**
 * Whether a change is one that the handler makes. DRBD freezes all writes until it is done, so nothing may delay or
 * refuse it.
 */
export function changesOnlyDrbdFences(before: Element, after: Element): boolean {
  const [was, is] = [before, after].map((cib) => constraintsOf(cib).filter(isDrbdFence));
  if (diffElements(element("constraints", {}, was), element("constraints", {}, is)).length === 0) return false;
  const [restBefore, restAfter] = [before, after].map((cib) =>
    childNamed(
      mapConstraints(cib, (section) => filterChildren(section, (constraint) => !isDrbdFence(constraint))),
      "configuration",
    ),
  );
  return restBefore !== undefined && restAfter !== undefined && diffElements(restBefore, restAfter).length === 0;
}
