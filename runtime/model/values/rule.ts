// Rule evaluation. A condition that is malformed or unknown does not hold.

import type { Element } from "../../kernel/cib/element.ts";
import { isComment } from "../cib/elements.ts";
import { parseIntervalMs } from "./duration.ts";
import { attributeHolds } from "./rule-attributes.ts";
import { dateHolds } from "./rule-dates.ts";
import type { RuleInput } from "./rule-input.ts";

export type { RuleInput };

const EXPRESSIONS = new Map<string, (expression: Element, input: RuleInput) => boolean>([
  ["expression", attributeHolds],
  ["date_expression", dateHolds],
  ["rsc_expression", agentMatches],
  ["op_expression", operationMatches],
]);

/**
 * Whether a rule holds. Evaluation ends with the condition that decides, so later dates are not reported to
 * `changesAt`.
 */
export function ruleHolds(rule: Element, input: RuleInput): boolean {
  return holdsWithin([], rule, input);
}

/** `enclosing` are the rules under evaluation; a reference back to one of them does not hold. */
function holdsWithin(enclosing: readonly Element[], written: Element, input: RuleInput): boolean {
  const rule = input.resolve(written);
  if (rule === undefined || enclosing.includes(rule)) return false;

  const operator = rule.attributes["boolean-op"]?.toLowerCase() ?? "and";
  if (operator !== "and" && operator !== "or") return false;

  let holds = true;
  for (const condition of rule.children) {
    if (isComment(condition)) continue;

    holds =
      condition.name === "rule"
        ? holdsWithin([...enclosing, rule], condition, input)
        : (EXPRESSIONS.get(condition.name)?.(condition, input) ?? false);
    if (holds === (operator === "or")) break;
  }
  return holds;
}

function agentMatches({ attributes }: Element, input: RuleInput): boolean {
  const matches = (name: string, actual: string | undefined): boolean => (attributes[name] ?? actual) === actual;
  return matches("class", input.resourceClass) && matches("provider", input.provider) && matches("type", input.type);
}

function operationMatches({ attributes: { name, interval } }: Element, { operation }: RuleInput): boolean {
  if (operation === undefined || name !== operation.name) return false;
  return interval === undefined || parseIntervalMs(interval) === operation.intervalMs;
}
