// Location constraints with a rule, from their text. Two notations share one condition syntax (rule-syntax.ts):
//
//   web never-on nodes where CONDITION          as constraints are listed
//   web rule score=-INFINITY CONDITION          as pcs writes it; crmsh writes `-inf:` for the score

import { type Element, element } from "../../kernel/cib/element.ts";
import { LAST_RESORT_SCORE } from "../constraint-text.ts";
import { SCORE } from "../validate/values.ts";
import { type Condition, parseCondition } from "../values/rule-syntax.ts";
import type { Refused } from "./plan.ts";

/** The <rule> attributes that define its effect. */
type Effect = Readonly<Partial<Record<"role" | "score" | "score-attribute", string>>>;

/** A finite score, which other preferences can outweigh. */
export const DEFAULT_SCORE = "100";

const ROLES: ReadonlyMap<string, string> = new Map([
  ["promoted", "Promoted"],
  ["master", "Promoted"],
  ["unpromoted", "Unpromoted"],
  ["slave", "Unpromoted"],
  ["started", "Started"],
]);

const OPTION = /^\s*(?:\$?(role|score|score-attribute)=(\S+)|([^\s()"']+):(?=\s))/;

function invalid(fault: string): Refused {
  return { refused: `The rule is not valid. ${fault}`, code: "rule" };
}

/** Also accepts `inf` and `-infinity`. */
function scoreOf(token: string): string | undefined {
  const score = token.replace(/inf(inity)?$/i, "INFINITY");
  return SCORE.accepts(score) ? score : undefined;
}

/** Builds the constraint for `web rule …`. `text`: what follows the word `rule`. */
export function locationByRule(resource: string, isPromoted: boolean, text: string): Element | Refused {
  const effect: Record<string, string> = isPromoted ? { role: "Promoted" } : {};
  let rest = text;
  for (let found = OPTION.exec(rest); found !== null; found = OPTION.exec(rest)) {
    const [all, written, value, label = ""] = found;
    const name = written ?? (scoreOf(label) === undefined ? "score-attribute" : "score");
    const token = value ?? label;
    const parsed = name === "role" ? ROLES.get(token.toLowerCase()) : name === "score" ? scoreOf(token) : token;
    if (parsed === undefined)
      return invalid(`"${token}" is not ${name === "role" ? "promoted, unpromoted or started" : SCORE.wanted}.`);
    if (Object.hasOwn(effect, name)) return invalid(`${name} is given twice.`);
    effect[name] = parsed;
    rest = rest.slice(all.length);
  }
  // pcs would assume INFINITY, which turns a rule that was meant as a ban into its opposite.
  if (Object.hasOwn(effect, "score") === Object.hasOwn(effect, "score-attribute"))
    return invalid('Give either score=SCORE or score-attribute=NAME after "rule". score=-INFINITY bans the nodes.');
  const condition = parseCondition(rest);
  if ("fault" in condition) return invalid(condition.fault);
  return condition.rest.length > 0 ? trailing(condition.rest) : location(resource, effect, condition);
}

/** Builds the constraint for `web VERB nodes where …`. `text`: what follows `nodes where`. */
export function locationWhere(resource: string, isPromoted: boolean, verb: string, text: string): Element | Refused {
  const condition = parseCondition(text);
  if ("fault" in condition) return invalid(condition.fault);
  const weight = weightOf(verb, condition.rest);
  if (weight === undefined) return trailing(condition.rest);
  return location(resource, { ...(isPromoted && { role: "Promoted" }), ...weight }, condition);
}

/**
 * Builds the constraint for `last-resort-on`. A negative score would ban the node, so all other nodes get a positive
 * score instead.
 */
export function lastResortOn(resource: string, node: string): Element {
  const id = `${resource}-last-resort-on-${node}`;
  const isOther = element("expression", { attribute: "#uname", operation: "ne", value: node });
  const rule = element("rule", { score: LAST_RESORT_SCORE }, [isOther]);
  return element("rsc_location", { id, rsc: resource }, [withIds(rule, `${id}-rule`)]);
}

function weightOf(verb: string, tokens: readonly string[]): Effect | undefined {
  const [first = DEFAULT_SCORE, attribute] = tokens;
  if (verb === "never-on") return tokens.length === 0 ? { score: "-INFINITY" } : undefined;
  if (verb === "prefers" && first === "by" && attribute !== undefined && tokens.length === 2)
    return { "score-attribute": attribute };
  if (tokens.length > 1 || !/^(\d{1,18}|INFINITY)$/.test(first)) return undefined;
  return { score: verb === "avoids" ? `-${first}` : first };
}

function trailing(tokens: readonly string[]): Refused {
  return invalid(`Expected "and", "or" or the end, found "${tokens.join(" ")}". Put a value with spaces in quotes.`);
}

function location(resource: string, effect: Effect, { operator, terms }: Condition): Element {
  const { score = "" } = effect;
  const verb = score === "-INFINITY" ? "never-on" : score.startsWith("-") ? "avoids" : "prefers";
  const id = `${resource}-${verb}-${subjectOf(terms)}`;
  const rule = element("rule", { ...effect, "boolean-op": operator }, terms);
  return element("rsc_location", { id, rsc: resource }, [withIds(rule, `${id}-rule`)]);
}

/** The first term's attribute, for use in the id. */
function subjectOf([first]: readonly Element[]): string {
  if (first?.name === "rule") return subjectOf(first.children);
  return first?.attributes["attribute"]?.replace(/^#/, "").slice(0, 40) ?? "date";
}

export function withIds({ name, attributes, children }: Element, id: string): Element {
  const inner = children.map((child, at) => withIds(child, `${id}-${at + 1}`));
  return element(name, { id, ...attributes }, inner);
}
