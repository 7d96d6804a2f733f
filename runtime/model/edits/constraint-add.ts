// `constraint add`: parses text such as `web with db` into a constraint. It replaces an existing constraint on the same resources and nodes, so that the two
// cannot contradict each other.

import { childNamed, type Element, element, withAttributes, withChildren } from "../../kernel/cib/element.ts";
import type { CibPath } from "../../kernel/messages.ts";
import { constraintText, VERBS, type Verb } from "../constraint-words.ts";
import { didYouMean } from "../nearest.ts";
import { ID, SCORE } from "../validate/values.ts";
import { conditionText } from "../values/rule-syntax.ts";
import { objectionTo, unknownNodeWarnings } from "./constraint-check.ts";
import { ACTIONS, type Action, orderOf, phaseOf, type Step } from "./constraint-order.ts";
import { locationByRule, locationWhere, USUAL_SCORE } from "./constraint-rule.ts";
import { onlyOn } from "./create.ts";
import {
  type EditResult,
  findAnyNode,
  findResource,
  idMaker,
  plan,
  type Refused,
  resourcePlaces,
  stepTo,
} from "./plan.ts";
import { tagsOf } from "./tag.ts";

const CONSTRAINTS: CibPath = [{ name: "configuration" }, { name: "constraints" }];
/** The attributes of a constraint that name a resource. */
const NAMING = ["rsc", "with-rsc", "first", "then"];

/** `db`, `promoted db` or `stop of db`. */
interface Party {
  readonly id: string;
  readonly promoted: boolean;
  readonly action?: Action;
}

interface Sentence {
  readonly words: readonly string[];
  readonly who: Party;
  readonly verb: Verb;
  readonly rest: readonly string[];
}

/** Parses a constraint. Its ids are derived from the text and may already be taken. */
export function constraintOf(cib: Element, text: string): Element | Refused {
  const parsed = parse(text.trim().split(/\s+/));
  if ("refused" in parsed) return parsed;
  const id = constrainedId(cib, parsed.who.id);
  if (typeof id !== "string") return id;
  const sentence = { ...parsed, who: { ...parsed.who, id } };
  const { words, who, verb, rest } = sentence;
  if (verb === "before" || verb === "after") return order(cib, sentence);
  if (who.action !== undefined) return unclear(words);
  if (verb === "with-ticket") return withTicket(sentence);
  if (verb === "with" || verb === "apart-from") return colocation(cib, sentence);
  // Whitespace within a rule's quoted values is significant.
  const textAfter = (count: number): string => text.replace(new RegExp(`^(\\s*\\S+){${count}}`), "");
  const verbEnd = words.length - rest.length;
  if (verb === "rule") return locationByRule(id, who.promoted, textAfter(verbEnd));
  if (rest[0] !== "nodes" || rest[1] !== "where") return onNodes(cib, sentence);
  return verb === "only-on" ? unclear(words) : locationWhere(id, who.promoted, verb, textAfter(verbEnd + 2));
}

export function addConstraint(cib: Element, words: readonly string[], ownId?: string): EditResult {
  const made = constraintOf(cib, words.join(" "));
  if ("refused" in made) return made;
  if (ownId !== undefined && !ID.accepts(ownId)) return { refused: `"${ownId}" is not ${ID.wanted}.`, code: "id" };
  const key = keyOf(cib, made);
  const old = key === undefined ? undefined : constraintsOf(cib).find((one) => keyOf(cib, one) === key);
  const text = constraintText(made);
  if (old !== undefined && constraintText(old) === text) {
    return plan([], `That is so already: ${text} (${old.attributes["id"]}).`);
  }
  const wanted = ownId ?? made.attributes["id"] ?? "";
  // The id describes the constraint, so a changed constraint gets a new id.
  const isSame = old?.attributes["id"] === wanted;
  const fresh = idMaker(cib);
  const id = isSame ? wanted : fresh(wanted);
  const named = withAttributes(withFreshIds(made, fresh), { id });
  const objection = objectionTo(cib, named, old);
  if (objection !== undefined) return objection;
  const put = { edit: "put", parent: CONSTRAINTS, element: named } as const;
  const notes = [...cloneNotes(cib, words, made), ...unknownNodeWarnings(cib, made)];
  if (old === undefined) return plan([put], `Added: ${text} (${id}).`, notes);
  const edits = isSame ? [put] : [{ edit: "delete", path: [...CONSTRAINTS, stepTo(old)] } as const, put];
  return plan(edits, `Added: ${text} (${id}).`, [...notes, `It replaces: ${constraintText(old)}.`]);
}

function constraintsOf(cib: Element): readonly Element[] {
  return childNamed(childNamed(cib, "configuration"), "constraints")?.children ?? [];
}

function withFreshIds(parent: Element, fresh: (wanted: string) => string): Element {
  const renamed = (child: Element): Element => withAttributes(child, { id: fresh(child.attributes["id"] ?? "") });
  return withChildren(
    parent,
    parent.children.map((child) => withFreshIds(renamed(child), fresh)),
  );
}

/** Parses the leading operand, and returns the remaining tokens too. */
function partyOf(words: readonly string[]): readonly [Party, readonly string[]] {
  const [first = "", second = "", third = ""] = words;
  if (first === "promoted") return [{ id: second, promoted: true }, words.slice(2)];
  const action = second === "of" ? ACTIONS.find((one) => one === first) : undefined;
  if (action !== undefined) return [{ id: third, promoted: false, action }, words.slice(3)];
  return [{ id: first, promoted: false }, words.slice(1)];
}

function parse(words: readonly string[]): Sentence | Refused {
  const [who, [typed = "", ...rest]] = partyOf(words);
  const verb = VERBS.find((one) => one === typed);
  if (verb !== undefined && rest.length > 0) return { words, who, verb, rest };
  return unclear(words, typed === "" || verb !== undefined ? "" : didYouMean(typed, VERBS));
}

function unclear(words: readonly string[], hint = ""): Refused {
  return {
    refused: `"${words.join(" ")}" is no constraint.${hint} Nothing was changed. The forms are:`,
    code: "usage",
  };
}

function cloneAround(cib: Element, id: string): string | undefined {
  const parents = resourcePlaces(cib).get(id)?.parents;
  return parents?.find(({ name }) => name === "clone" || name === "master")?.attributes["id"];
}

/** The id that a constraint must use for a resource or tag. A constraint on a clone's member is ignored while that member has no history. */
function constrainedId(cib: Element, id: string): string | Refused {
  const place = findResource(cib, id);
  if ("refused" in place) return tagsOf(cib).has(id) ? id : place;
  const own = place.element.attributes["id"] ?? id;
  return cloneAround(cib, own) ?? own;
}

function cloneNotes(cib: Element, words: readonly string[], { attributes }: Element): string[] {
  const named = NAMING.flatMap((name) => attributes[name] ?? []);
  return [...new Set(words.join(" ").split(/\s+/))].flatMap((word) => {
    const clone = cloneAround(cib, word);
    const isReplaced = clone !== undefined && named.includes(clone);
    return isReplaced ? [`${word} is inside ${clone}, so the constraint names ${clone}.`] : [];
  });
}

const LOSS_POLICIES = ["stop", "demote", "fence", "freeze"];

function withTicket({ words, who, verb, rest }: Sentence): Element | Refused {
  const [ticket = "", policy, ...more] = rest;
  if (more.length > 0 || (policy !== undefined && !LOSS_POLICIES.includes(policy))) return unclear(words);
  return element("rsc_ticket", {
    id: `${who.id}-${verb}-${ticket}`,
    rsc: who.id,
    ...(who.promoted ? { "rsc-role": "Promoted" } : {}),
    ticket,
    ...(policy === undefined ? {} : { "loss-policy": policy }),
  });
}

function otherId(cib: Element, who: Party, other: Party): string | Refused {
  const id = constrainedId(cib, other.id);
  if (id !== who.id) return id;
  const why = id === other.id ? "" : ` ${other.id} is inside it.`;
  return { refused: `"${id}" cannot stand on both sides.${why}`, code: "same" };
}

function colocation(cib: Element, { words, who, verb, rest }: Sentence): Element | Refused {
  const [other, [score, ...more]] = partyOf(rest);
  if (other.id === "" || other.action !== undefined || more.length > 0 || !/^\d+$/.test(score ?? "0"))
    return unclear(words);
  const id = otherId(cib, who, other);
  if (typeof id !== "string") return id;
  const roleOf = (party: Party): string | undefined => (party.promoted ? "Promoted" : undefined);
  return element("rsc_colocation", {
    id: `${who.id}-${verb}-${id}`,
    rsc: who.id,
    "with-rsc": id,
    score: `${verb === "apart-from" ? "-" : ""}${score ?? "INFINITY"}`,
    "rsc-role": roleOf(who),
    "with-rsc-role": roleOf(other),
  });
}

function order(cib: Element, { words, who, verb, rest }: Sentence): Element | Refused {
  const [other, [option = "symmetrical=true", ...more]] = partyOf(rest);
  if (other.id === "" || more.length > 0 || !/^symmetrical=(true|false)$/.test(option)) return unclear(words);
  const id = otherId(cib, who, other);
  if (typeof id !== "string") return id;
  const stepOf = ({ id, promoted, action }: Party): Step => ({
    id,
    action: action ?? (promoted ? "promote" : "start"),
  });
  const [first, next] = verb === "before" ? [who, { ...other, id }] : [{ ...other, id }, who];
  return orderOf(stepOf(first), stepOf(next), option === "symmetrical=true", constraintsOf(cib));
}

function onNodes(cib: Element, { words, who, verb, rest }: Sentence): Element | Refused {
  const isWish = verb === "prefers" || verb === "avoids";
  const score = isWish && rest.length > 1 ? rest[rest.length - 1] : undefined;
  const names: string[] = [];
  for (const word of score === undefined ? rest : rest.slice(0, -1)) {
    const node = findAnyNode(cib, word);
    if ("refused" in node) return node;
    names.push(node.name);
  }
  const [node = "", ...others] = names;
  if (verb === "only-on") {
    return who.promoted ? unclear(words) : onlyOn(who.id, names, (id) => id);
  }
  const isScore = score === undefined || (SCORE.accepts(score) && !score.startsWith("-"));
  if (others.length > 0 || !isScore) return unclear(words);
  const own =
    verb === "prefers" ? (score ?? USUAL_SCORE) : verb === "avoids" ? `-${score ?? USUAL_SCORE}` : "-INFINITY";
  const role = who.promoted ? "Promoted" : undefined;
  return element("rsc_location", { id: `${who.id}-${verb}-${node}`, rsc: who.id, role, node, score: own });
}

/** The identity of a constraint: a new one replaces an existing one with the same key. */
function keyOf(cib: Element, constraint: Element): string | undefined {
  const { name, attributes, children } = constraint;
  const { id = "", score, kind, symmetrical, "loss-policy": loss, ...others } = attributes;
  const { "first-action": first, "then-action": next, ...rest } = others;
  // Earlier releases wrote the member of a clone; repeating the command corrects that.
  const about = Object.entries(rest)
    .map(([key, value]) => [key, (NAMING.includes(key) ? cloneAround(cib, value) : undefined) ?? value])
    .sort();
  const key = (...more: readonly unknown[]): string => JSON.stringify([name, about, more]);
  if (constraintText(constraint).startsWith(`${attributes["rsc"]} only-on `)) return key("only-on");
  const [rule] = children;
  // Constraints with sets or several rules, and those from "resource move", are never replaced.
  if (/^cli-(prefer|ban)-/.test(id) || children.length > 1 || (rule !== undefined && rule.name !== "rule"))
    return undefined;
  if (rule !== undefined) return key(rule.attributes["role"], conditionText(rule));
  return name === "rsc_order" ? key(phaseOf(constraint)) : key();
}
