// What the configuration says in vain: monitors of which none runs, patterns and maps that cannot be read. A change that brings such a
// thing is refused; a CIB taken over from Pacemaker may have it, and then the status says so.

import { childrenNamed, type Element, element, withChildren } from "../../kernel/cib/element.ts";
import { ITEMS_A_STEP, type Steps } from "../steps.ts";
import { Problems } from "../validate/problem.ts";
import { surveyConfiguration } from "../validate/structure.ts";
import { checkWithoutEffect } from "../validate/without-effect.ts";

/** Asked for with every status, and changes seldom. */
const known = new WeakMap<Element, readonly string[]>();
/** Children of sections that have nothing of that kind, whatever stands beside them. */
const sound = new WeakSet<Element>();

/** A sentence or two for each. */
export function* saidInVain(configuration: Element): Steps<readonly string[]> {
  const remembered = known.get(configuration);
  if (remembered !== undefined) return remembered;
  const sections: Element[] = [];
  for (const section of configuration.children) sections.push(yield* withoutSound(section));
  const texts = textsOf(sections);
  known.set(configuration, texts);
  return texts;
}

function* withoutSound(section: Element): Steps<Element> {
  const unknown = section.children.filter((child) => !sound.has(child) && !sharesOperations(child));
  for (let at = 0; at < unknown.length; at += ITEMS_A_STEP) {
    const some = unknown.slice(at, at + ITEMS_A_STEP);
    if (textsOf([withChildren(section, some)]).length === 0) for (const child of some) sound.add(child);
    yield;
  }
  return withChildren(
    section,
    section.children.filter((child) => !sound.has(child)),
  );
}

/** The operations of a template and those of a resource that uses it are looked at together. */
function sharesOperations(one: Element): boolean {
  if (one.name === "template") return true;
  if (one.name !== "primitive") return one.children.some(sharesOperations);
  return one.attributes["template"] !== undefined && childrenNamed(one, "operations").length > 0;
}

function textsOf(sections: readonly Element[]): string[] {
  const problems = new Problems("errors");
  const above = { parent: undefined, name: "cib", id: undefined };
  checkWithoutEffect(
    surveyConfiguration(element("configuration", {}, sections), above, new Problems("errors")),
    problems,
  );
  return problems.list().map((problem) => problem.text);
}
