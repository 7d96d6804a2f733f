// Resource parameters for display, split into unconditional and rule-based ones.

import { childNamed, childrenNamed, type Element, withChildren } from "../../kernel/cib/element.ts";
import type { RuleInput } from "../values/rule.ts";
import { valuesOf } from "./attribute-sets.ts";

type Values = Readonly<Record<string, string>>;

export interface ParameterSets {
  readonly parameters: Values;
  /** Sets with a rule, by their id. */
  readonly conditionalParameters: Readonly<Record<string, Values>>;
}

export function parameterSets(resource: Element, input: RuleInput): ParameterSets {
  const values = (sets: readonly Element[]): Values =>
    Object.fromEntries(valuesOf(withChildren(resource, sets), "instance_attributes", input));
  const sets = childrenNamed(resource, "instance_attributes").flatMap((set) => input.resolve(set) ?? []);
  const conditional = sets.filter((set) => childNamed(set, "rule") !== undefined);
  return {
    parameters: values(sets.filter((set) => !conditional.includes(set))),
    conditionalParameters: Object.fromEntries(
      conditional.map((set) => [set.attributes["id"] ?? "", values([withChildren(set, childrenNamed(set, "nvpair"))])]),
    ),
  };
}
