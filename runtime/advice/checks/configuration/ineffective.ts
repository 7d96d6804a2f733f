// Reports ineffective configuration: monitors that never run, and unparsable patterns and host maps. A change that
// introduces one is refused, but a CIB imported from Pacemaker may contain it.

import { childrenNamed, type Element, element, withChildren } from "../../../kernel/cib/element.ts";
import { filterChildren } from "../../../model/cib/sections.ts";
import { ITEMS_PER_STEP, type Steps } from "../../../model/steps.ts";
import { type Diagnostic, Diagnostics } from "../../../model/validate/diagnostic.ts";
import { checkIneffective } from "../../../model/validate/ineffective.ts";
import { surveyConfiguration } from "../../../model/validate/structure.ts";

/** The diagnostics of each <configuration>. They are cached, because every status needs them. */
const known = new WeakMap<Element, readonly Diagnostic[]>();
/** Children of a section, such as single resources, that have passed the check whatever their siblings are. */
const sound = new WeakSet<Element>();

export function* ineffectiveSettings(configuration: Element): Steps<readonly Diagnostic[]> {
  const remembered = known.get(configuration);
  if (remembered !== undefined) return remembered;
  const sections: Element[] = [];
  for (const section of configuration.children) sections.push(yield* withoutSound(section));
  const diagnostics = diagnose(sections);
  known.set(configuration, diagnostics);
  return diagnostics;
}

/** The section without the children that pass the check. Those are remembered, so a later call skips them. */
function* withoutSound(section: Element): Steps<Element> {
  const unknown = section.children.filter((child) => !sound.has(child) && !sharesOperations(child));
  for (let at = 0; at < unknown.length; at += ITEMS_PER_STEP) {
    const some = unknown.slice(at, at + ITEMS_PER_STEP);
    if (diagnose([withChildren(section, some)]).length === 0) for (const child of some) sound.add(child);
    yield;
  }
  return filterChildren(section, (child) => !sound.has(child));
}

/**
 * Whether the element is or contains a template, or a user of a template with operations of its own. These must be
 * checked together.
 */
function sharesOperations(part: Element): boolean {
  if (part.name === "template") return true;
  if (part.name !== "primitive") return part.children.some(sharesOperations);
  return part.attributes["template"] !== undefined && childrenNamed(part, "operations").length > 0;
}

function diagnose(sections: readonly Element[]): Diagnostic[] {
  const problems = new Diagnostics("errors");
  const above = { parent: undefined, name: "cib", id: undefined };
  checkIneffective(
    surveyConfiguration(element("configuration", {}, sections), above, new Diagnostics("errors")),
    problems,
  );
  return problems.list();
}
