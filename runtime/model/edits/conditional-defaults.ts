// `defaults set --when`: defaults that apply only at certain times. Each condition has an attribute set with a rule.

import { childNamed, childrenNamed, type Element, element } from "../../kernel/cib/element.ts";
import { idOf, subtree } from "../cib/elements.ts";
import { conditionText, parseCondition } from "../values/rule-syntax.ts";
import { parseScore } from "../values/score.ts";
import { withIds } from "./constraint-rule.ts";
import { type DefaultsOf, defaultsTarget, KNOWN } from "./meta.ts";
import { refusedOption } from "./options.ts";
import { type EditResult, freshId, plan, type Refused, stepTo, withCautions } from "./plan.ts";

export interface ConditionalDefault {
  readonly name: string;
  readonly value: string;
  /** The condition, in the syntax of rules. */
  readonly when: string;
}

interface Found extends ConditionalDefault {
  readonly set: Element;
  readonly pair: Element;
}

function findAll(cib: Element, of: DefaultsOf): Found[] {
  return childrenNamed(defaultsTarget(cib, of).owner, "meta_attributes").flatMap((set) => {
    const rule = childNamed(set, "rule");
    if (rule === undefined) return [];

    return childrenNamed(set, "nvpair").flatMap((pair) => {
      const { name, value = "" } = pair.attributes;
      return name === undefined ? [] : { name, value, when: conditionText(rule), set, pair };
    });
  });
}

export function conditionalDefaults(cib: Element, of: DefaultsOf): ConditionalDefault[] {
  return findAll(cib, of).map(({ name, value, when }) => ({ name, value, when }));
}

/** Sets (a string) or deletes (undefined) the default that applies while the condition holds. */
export function conditionalDefaultEdits(
  cib: Element,
  of: DefaultsOf,
  { name, value, when }: Omit<ConditionalDefault, "value"> & { readonly value: string | undefined },
  anyName = false,
): EditResult {
  const rule = dateRule(when);
  const text = "refused" in rule ? when : conditionText(rule);
  const found = findAll(cib, of).find((other) => other.name === name && other.when === text);
  if (value === undefined) return deletion(cib, of, found, `"${name}" when ${text}`);
  if ("refused" in rule) return rule;

  const refused = refusedOption(KNOWN[of], "meta attribute", [name, value], anyName);
  if (refused !== undefined) return refused;
  if (found?.value === value) return plan([], `The default ${name} is already "${value}" when ${text}.`);

  const { owner, path } = defaultsTarget(cib, of);
  const summary = `The conditional default ${name} is now "${value}".`;
  const effect = `When ${text}, in the nodes' time zone, ${of} that do not override it have ${name}=${value}.`;
  if (found !== undefined) {
    const pairPath = [...path, stepTo(found.set), stepTo(found.pair)];
    return withCautions(plan([{ edit: "set", path: pairPath, attributes: { value } }], summary), [effect]);
  }

  // The set with the highest score wins.
  const scores = childrenNamed(owner, "meta_attributes").map(({ attributes: { score = "0" } }) => parseScore(score));
  const score = `${Math.max(0, ...scores.map((other) => other ?? 0)) + 1}`;
  const id = freshId(cib, `${owner?.name ?? of}-${name}-when`);
  const content = [withIds(rule, `${id}-rule`), element("nvpair", { id: `${id}-value`, name, value })];
  const set = element("meta_attributes", { id, score }, content);
  return withCautions(plan([{ edit: "put", parent: path, element: set }], summary), [effect]);
}

function deletion(cib: Element, of: DefaultsOf, found: Found | undefined, label: string): EditResult {
  if (found === undefined)
    return { refused: `There is no default ${label}. "systole defaults get" shows the conditions.` };

  const { set, pair } = found;
  const setPath = [...defaultsTarget(cib, of).path, stepTo(set)];
  const isLast = childrenNamed(set, "nvpair").every((other) => idOf(other) === idOf(pair));
  const path = isLast ? setPath : [...setPath, stepTo(pair)];
  return plan([{ edit: "delete", path }], `The default ${label} is deleted.`);
}

/**
 * Parses the condition of a default. It may test only the time: a default is the same on all nodes, so its rule cannot
 * test their attributes.
 */
function dateRule(text: string): Element | Refused {
  const invalid = (fault: string): Refused => ({ refused: `The condition is not valid. ${fault}`, code: "rule" });
  const condition = parseCondition(text);
  if ("fault" in condition) return invalid(condition.fault);
  if (condition.rest.length > 0)
    return invalid(`Expected "and", "or" or the end, found "${condition.rest.join(" ")}".`);

  // Pacemaker's schemas before 4.0 require a score of every rule.
  const rule = element("rule", { score: "0", "boolean-op": condition.operator }, condition.terms);
  if (!subtree(rule).some(({ name }) => name === "expression")) return rule;
  return invalid('A default can depend only on the time, as in "date-spec hours=9-16 weekdays=1-5".');
}
