// `constraint add`: parses text such as `web with db` into a constraint. It replaces an existing constraint on the same
// resources and nodes, so that the two cannot contradict each other.

import { type Element, element, withAttributes } from "../../kernel/cib/element.ts";
import { configurationAt } from "../cib/configuration.ts";
import { lastWritten } from "../cib/moment.ts";
import { isPromotable } from "../cib/pools.ts";
import { propertiesOf } from "../cib/properties.ts";
import { isClone, readResource } from "../cib/resources.ts";
import { constraintsOf, mapChildren, RESOURCE_ATTRIBUTES } from "../cib/sections.ts";
import { commandLine } from "../command-line.ts";
import { constraintText, lastResortNode, onlyNodes, VERBS, type Verb } from "../constraint-text.ts";
import { didYouMean } from "../nearest.ts";
import { ID, SCORE } from "../validate/values.ts";
import { conditionText } from "../values/rule-syntax.ts";
import { ACTIONS, type Action, orderOf, phaseOf, type Step } from "./constraint-order.ts";
import { expanded } from "./constraint-replica.ts";
import { DEFAULT_SCORE, lastResortOn, locationByRule, locationWhere } from "./constraint-rule.ts";
import { onlyOn } from "./create.ts";
import {
  deleteConstraint,
  type EditResult,
  findAnyNode,
  findResource,
  type IdMaker,
  idMaker,
  joinPlans,
  plan,
  planInTurn,
  putConstraint,
  type Refused,
  resourcePlaces,
  withCautions,
} from "./plan.ts";
import { tagsOf } from "./tag.ts";

/** `db`, `promoted db` or `stop of db`. */
interface Operand {
  readonly id: string;
  readonly promoted: boolean;
  readonly action?: Action;
}

interface Statement {
  readonly tokens: readonly string[];
  readonly subject: Operand;
  readonly verb: Verb;
  readonly rest: readonly string[];
}

/** Parses a constraint. Its ids are derived from the text and may already be taken. */
export function constraintOf(cib: Element, text: string): Element | Refused {
  const parsed = parse(text.trim().split(/\s+/));
  if ("refused" in parsed) return parsed;
  const id = constrainedId(cib, parsed.subject.id);
  if (typeof id !== "string") return id;
  const statement = { ...parsed, subject: { ...parsed.subject, id } };
  const { tokens, subject, verb, rest } = statement;
  if (verb === "before" || verb === "after") return order(cib, statement);
  if (subject.action !== undefined) return syntaxError(tokens);
  if (verb === "with-ticket") return withTicket(statement);
  if (verb === "with" || verb === "apart-from") return colocation(cib, statement);
  // Whitespace within a rule's quoted values is significant.
  const textAfter = (count: number): string => text.replace(new RegExp(`^(\\s*\\S+){${count}}`), "");
  const verbEnd = tokens.length - rest.length;
  if (verb === "rule") return locationByRule(id, subject.promoted, textAfter(verbEnd));
  if (rest[0] !== "nodes" || rest[1] !== "where") return onNodes(cib, statement);
  if (verb === "only-on" || verb === "last-resort-on") return syntaxError(tokens);
  return locationWhere(id, subject.promoted, verb, textAfter(verbEnd + 2));
}

/** The existing constraint that `created` replaces, if any. */
export function replacedBy(cib: Element, created: Element): Element | undefined {
  const key = keyOf(cib, created);
  return key === undefined ? undefined : constraintsOf(cib).find((constraint) => keyOf(cib, constraint) === key);
}

/**
 * Adds all constraints that a sentence stands for (constraint-replica.ts). `ownId` is the id for the main constraint.
 * `kept` may return a plan for a constraint that exists and is not to be replaced.
 */
export function addConstraint(
  cib: Element,
  tokens: readonly string[],
  ownId?: string,
  kept?: (cib: Element, sentence: string, id: string | undefined) => EditResult | undefined,
): EditResult {
  const sentences = expanded(cib, tokens.join(" "));
  if ("refused" in sentences) return sentences;

  const parts = planInTurn(cib, sentences, (now, sentence) => {
    const id = sentence === sentences[0] ? ownId : undefined;
    return kept?.(now, sentence, id) ?? addSingle(now, sentence, id);
  });
  return "refused" in parts ? parts : joinPlans(parts, parts.map(({ summary }) => summary).join("\n"));
}

function addSingle(cib: Element, sentence: string, ownId: string | undefined): EditResult {
  const created = constraintOf(cib, sentence);
  if ("refused" in created) return created;
  if (ownId !== undefined && !ID.accepts(ownId)) return { refused: `"${ownId}" is not ${ID.wanted}.`, code: "id" };

  const old = replacedBy(cib, created);
  const text = constraintText(created);
  if (old !== undefined && constraintText(old) === text) {
    return plan([], `The constraint already exists: ${text} (${old.attributes["id"]}).`);
  }

  const wanted = ownId ?? created.attributes["id"] ?? "";
  // The id describes the constraint, so a changed constraint gets a new id.
  const isSame = old?.attributes["id"] === wanted;
  const fresh = idMaker(cib);
  const id = isSame ? wanted : fresh(wanted);
  const named = withAttributes(withFreshIds(created, fresh), { id });
  const refusal = named.name === "rsc_order" ? unpromotable(cib, named) : undefined;
  if (refusal !== undefined) return refusal;

  const edits = old === undefined || isSame ? [putConstraint(named)] : [deleteConstraint(old), putConstraint(named)];
  const notes = cloneNotes(cib, sentence, created);
  if (old !== undefined) notes.push(`It replaces: ${constraintText(old)}.`);
  const cautions = unknownNodes(cib, created).map((finding) => `Warning: ${finding}`);
  return withCautions(plan(edits, `Added: ${text} (${id}).`, notes), cautions);
}

function withFreshIds(parent: Element, fresh: IdMaker): Element {
  const renamed = (child: Element): Element => withAttributes(child, { id: fresh(child.attributes["id"] ?? "") });
  return mapChildren(parent, (child) => withFreshIds(renamed(child), fresh));
}

/** Parses the leading operand, and returns the remaining tokens too. */
function parseOperand(tokens: readonly string[]): readonly [Operand, readonly string[]] {
  const [first = "", second = "", third = ""] = tokens;
  if (first === "promoted") return [{ id: second, promoted: true }, tokens.slice(2)];
  const action = second === "of" ? ACTIONS.find((one) => one === first) : undefined;
  if (action !== undefined) return [{ id: third, promoted: false, action }, tokens.slice(3)];
  return [{ id: first, promoted: false }, tokens.slice(1)];
}

function parse(tokens: readonly string[]): Statement | Refused {
  const [subject, [typed = "", ...rest]] = parseOperand(tokens);
  const verb = VERBS.find((one) => one === typed);
  if (verb !== undefined && rest.length > 0) return { tokens, subject, verb, rest };
  return syntaxError(tokens, typed === "" || verb !== undefined ? "" : didYouMean(typed, VERBS));
}

function syntaxError(tokens: readonly string[], hint = ""): Refused {
  return {
    refused: `"${tokens.join(" ")}" is not a valid constraint.${hint} Nothing was changed. The forms are:`,
    code: "usage",
  };
}

function enclosingClone(cib: Element, id: string): string | undefined {
  const parents = resourcePlaces(cib).get(id)?.parents;
  return parents?.find(isClone)?.attributes["id"];
}

/**
 * The id that a constraint must use for a resource or tag. A constraint on a clone's member is ignored while that
 * member has no history.
 */
function constrainedId(cib: Element, id: string): string | Refused {
  const place = findResource(cib, id);
  if ("refused" in place) return tagsOf(cib).has(id) ? id : place;
  const own = place.element.attributes["id"] ?? id;
  return enclosingClone(cib, own) ?? own;
}

function cloneNotes(cib: Element, sentence: string, { attributes }: Element): string[] {
  const named = RESOURCE_ATTRIBUTES.flatMap((name) => attributes[name] ?? []);
  return [...new Set(sentence.split(/\s+/))].flatMap((token) => {
    const clone = enclosingClone(cib, token);
    const isReplaced = clone !== undefined && named.includes(clone);
    return isReplaced ? [`${token} is inside ${clone}, so the constraint names ${clone}.`] : [];
  });
}

const LOSS_POLICIES = ["stop", "demote", "fence", "freeze"];

function withTicket({ tokens, subject, verb, rest }: Statement): Element | Refused {
  const [ticket = "", policy, ...more] = rest;
  if (more.length > 0 || (policy !== undefined && !LOSS_POLICIES.includes(policy))) return syntaxError(tokens);
  return element("rsc_ticket", {
    id: `${subject.id}-${verb}-${ticket}`,
    rsc: subject.id,
    ...(subject.promoted ? { "rsc-role": "Promoted" } : {}),
    ticket,
    ...(policy === undefined ? {} : { "loss-policy": policy }),
  });
}

function otherId(cib: Element, subject: Operand, other: Operand): string | Refused {
  const id = constrainedId(cib, other.id);
  if (id !== subject.id) return id;
  const why = id === other.id ? "" : ` ${other.id} is inside it.`;
  return { refused: `"${id}" cannot be on both sides.${why}`, code: "same" };
}

function colocation(cib: Element, { tokens, subject, verb, rest }: Statement): Element | Refused {
  const isOfReplica = verb === "with" && rest[0] === "unpromoted" && rest.length > 1;
  const hasInfluence = rest.at(-1) !== "influence=false";
  const [other, [score, ...more]] = parseOperand(rest.slice(isOfReplica ? 1 : 0, hasInfluence ? undefined : -1));
  const isOperand = other.id !== "" && other.action === undefined && !(isOfReplica && other.promoted);
  if (!isOperand || more.length > 0 || !/^\d+$/.test(score ?? "0")) return syntaxError(tokens);

  const id = otherId(cib, subject, other);
  if (typeof id !== "string") return id;
  const roleOf = (operand: Operand): string | undefined => (operand.promoted ? "Promoted" : undefined);
  return element("rsc_colocation", {
    id: `${subject.id}-${verb}-${isOfReplica ? "unpromoted-" : ""}${id}`,
    rsc: subject.id,
    "with-rsc": id,
    score: `${verb === "apart-from" ? "-" : ""}${score ?? "INFINITY"}`,
    "rsc-role": roleOf(subject),
    "with-rsc-role": isOfReplica ? "Unpromoted" : roleOf(other),
    influence: hasInfluence ? undefined : "false",
  });
}

function order(cib: Element, { tokens, subject, verb, rest }: Statement): Element | Refused {
  const [other, [option = "symmetrical=true", ...more]] = parseOperand(rest);
  if (other.id === "" || more.length > 0 || !/^symmetrical=(true|false)$/.test(option)) return syntaxError(tokens);
  const id = otherId(cib, subject, other);
  if (typeof id !== "string") return id;
  const stepOf = ({ id, promoted, action }: Operand): Step => ({
    id,
    action: action ?? (promoted ? "promote" : "start"),
  });
  const [first, next] = verb === "before" ? [subject, { ...other, id }] : [{ ...other, id }, subject];
  return orderOf(stepOf(first), stepOf(next), option === "symmetrical=true", constraintsOf(cib));
}

function onNodes(cib: Element, { tokens, subject, verb, rest }: Statement): Element | Refused {
  const isPreference = verb === "prefers" || verb === "avoids";
  const score = isPreference && rest.length > 1 ? rest[rest.length - 1] : undefined;
  const names: string[] = [];
  for (const token of score === undefined ? rest : rest.slice(0, -1)) {
    const node = findAnyNode(cib, token);
    if ("refused" in node) return node;
    names.push(node.name);
  }
  const [node = "", ...others] = names;
  if (verb === "only-on") {
    return subject.promoted ? syntaxError(tokens) : onlyOn(subject.id, names, (id) => id);
  }
  if (verb === "last-resort-on") {
    return subject.promoted || others.length > 0 ? syntaxError(tokens) : lastResort(cib, subject.id, node);
  }
  const isScore = score === undefined || (SCORE.accepts(score) && !score.startsWith("-"));
  if (others.length > 0 || !isScore) return syntaxError(tokens);
  const own =
    verb === "prefers" ? (score ?? DEFAULT_SCORE) : verb === "avoids" ? `-${score ?? DEFAULT_SCORE}` : "-INFINITY";
  const role = subject.promoted ? "Promoted" : undefined;
  return element("rsc_location", { id: `${subject.id}-${verb}-${node}`, rsc: subject.id, role, node, score: own });
}

function lastResort(cib: Element, resource: string, node: string): Element | Refused {
  if (propertiesOf(cib, lastWritten(cib)).symmetric) return lastResortOn(resource, node);

  const command = commandLine("constraint", "add", resource, "prefers", node, "0");
  return {
    refused: `With symmetric-cluster=false, last-resort-on would allow ${resource} on every other node. Give ${node} the lowest score instead: ${command}`,
    code: "rule",
  };
}

/**
 * The identity of a constraint: a new constraint replaces an existing one with the same key. The key has what the
 * constraint is about (resources, roles, node or condition), and leaves out its strength and options, such as the
 * score. Undefined for a constraint that is never replaced.
 */
function keyOf(cib: Element, constraint: Element): string | undefined {
  // `last-resort-on NODE` contradicts any score for that node, so both get the same key.
  const node = lastResortNode(constraint);
  if (node !== undefined) return keyOf(cib, element(constraint.name, { ...constraint.attributes, node }));

  const { name, attributes, children } = constraint;
  const { id = "", score, kind, symmetrical, influence, "loss-policy": loss, ...others } = attributes;
  const { "first-action": first, "then-action": next, ...rest } = others;
  // A member of a clone counts as the clone. Earlier releases wrote the member, and repeating the command corrects
  // that.
  const about = Object.entries(rest)
    .map(([key, value]) => [key, (RESOURCE_ATTRIBUTES.includes(key) ? enclosingClone(cib, value) : undefined) ?? value])
    .sort();
  const key = (...more: readonly unknown[]): string => JSON.stringify([name, about, more]);
  if (attributes["rsc"] !== undefined && onlyNodes(constraint) !== undefined) return key("only-on");
  const [rule] = children;
  // Constraints with sets or several rules, and those from "resource move", are never replaced.
  if (/^cli-(prefer|ban)-/.test(id) || children.length > 1 || (rule !== undefined && rule.name !== "rule"))
    return undefined;
  if (rule !== undefined) return key(rule.attributes["role"], conditionText(rule));
  return name === "rsc_order" ? key(phaseOf(constraint)) : key();
}

/**
 * Refuses an ordering on a promote or demote of a resource that is not promotable, because it has no effect. Only
 * `constraint add` refuses it, so that existing files stay valid.
 */
export function unpromotable(cib: Element, { attributes }: Element): Refused | undefined {
  for (const side of ["first", "then"]) {
    const id = attributes[side] ?? "";
    const place = resourcePlaces(cib).get(id);
    if (place === undefined || !["promote", "demote"].includes(attributes[`${side}-action`] ?? "")) continue;
    const [top = place.element] = place.parents;
    if (isPromotable(readResource(configurationAt(cib, lastWritten(cib)), top))) continue;
    const remedy =
      top.name === "bundle"
        ? "set its promoted-max"
        : `make it promotable: ${commandLine("resource", "promotable", top.attributes["id"] ?? id)}`;
    return { refused: `${id} is not promotable. Order its start instead, or ${remedy}`, code: "not-promotable" };
  }
  return undefined;
}

/** A warning for each unknown node that a rule names. It is no error, because the node may join later. */
export function unknownNodes(cib: Element, { attributes, children }: Element): string[] {
  const { attribute, operation, value = "", "value-source": source = "literal" } = attributes;
  if (attribute !== "#uname" || source !== "literal" || (operation !== "eq" && operation !== "ne"))
    return children.flatMap((child) => unknownNodes(cib, child));
  const node = findAnyNode(cib, value);
  return "refused" in node ? [node.refused] : [];
}
