// Reports ineffective configuration: monitors that never run, and unparsable patterns and host maps. A change that
// introduces one is refused, but a CIB imported from Pacemaker may contain it.

import { childrenNamed, type Element, element, withChildren } from "../../../kernel/cib/element.ts";
import { filterChildren } from "../../../model/cib/sections.ts";
import { ITEMS_PER_STEP, type Steps } from "../../../model/steps.ts";
import { type Diagnostic, Diagnostics } from "../../../model/validate/diagnostic.ts";
import { checkIneffective } from "../../../model/validate/ineffective.ts";
import { surveyConfiguration } from "../../../model/validate/structure.ts";

/** Cached, because every status needs it. */
const known = new WeakMap<Element, readonly Diagnostic[]>();
/** Section children known to be free of such problems, regardless of their siblings. */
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

function* withoutSound(section: Element): Steps<Element> {
  const unknown = section.children.filter((child) => !sound.has(child) && !sharesOperations(child));
  for (let at = 0; at < unknown.length; at += ITEMS_PER_STEP) {
    const some = unknown.slice(at, at + ITEMS_PER_STEP);
    if (diagnose([withChildren(section, some)]).length === 0) for (const child of some) sound.add(child);
    yield;
  }
  return filterChildren(section, (child) => !sound.has(child));
}

/** A template's operations must be checked together with those of its users. */
function sharesOperations(one: Element): boolean {
  if (one.name === "template") return true;
  if (one.name !== "primitive") return one.children.some(sharesOperations);
  return one.attributes["template"] !== undefined && childrenNamed(one, "operations").length > 0;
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
