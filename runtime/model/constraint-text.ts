// Formats constraints in the syntax of `systole constraint add`, as far as it can express them.

import { childrenNamed, type Element } from "../kernel/cib/element.ts";
import { idOf } from "./cib/elements.ts";
import { conditionText } from "./values/rule-syntax.ts";

export const VERBS = [
  "with",
  "apart-from",
  "before",
  "after",
  "prefers",
  "avoids",
  "last-resort-on",
  "never-on",
  "only-on",
  "with-ticket",
  "rule",
] as const;
export type Verb = (typeof VERBS)[number];

/** Above any usual stickiness or preference, and small enough that the sum for a hundred resources is finite. */
export const LAST_RESORT_SCORE = "9000";

export function isConstraint({ name }: Element): boolean {
  return /^rsc_(location|colocation|order|ticket)$/.test(name);
}

export function constraintText(constraint: Element): string {
  switch (constraint.name) {
    case "rsc_location":
      return locationText(constraint);
    case "rsc_colocation":
      return colocationText(constraint);
    case "rsc_order":
      return orderText(constraint);
    default:
      return ticketText(constraint);
  }
}

function ticketText(constraint: Element): string {
  const { rsc, "rsc-role": role, ticket, "loss-policy": policy = "stop" } = constraint.attributes;
  const subject = rsc === undefined ? setsText(constraint, ", ") : formatOperand(rsc, role);
  return `${subject} with-ticket ${ticket}${policy === "stop" ? "" : ` ${policy}`}`;
}

/** `promoted db`, or `db`. */
function formatOperand(id: string | undefined, role: string | undefined): string {
  const isUsual = role === undefined || /^started$/i.test(role);
  return isUsual ? `${id}` : `${formatRole(role)} ${id}`;
}

function formatRole(role: string): string {
  return role.toLowerCase().replace("master", "promoted").replace("slave", "unpromoted");
}

function locationText(constraint: Element): string {
  const { rsc, "rsc-pattern": pattern, node, score = "INFINITY", role } = constraint.attributes;
  const subject = pattern === undefined ? (rsc ?? setsText(constraint, ", ")) : `whatever matches ${pattern}`;
  if (node !== undefined) return `${formatOperand(subject, role)} ${placeText(score)(node)}`;
  const nodes = onlyNodes(constraint);
  if (nodes !== undefined) return `${subject} only-on ${nodes.join(" ")}`;
  const lastResort = lastResortNode(constraint);
  if (lastResort !== undefined) return `${subject} last-resort-on ${lastResort}`;
  return childrenNamed(constraint, "rule")
    .map((rule) => {
      const { score: own = "INFINITY", "score-attribute": attribute, role: ownRole } = rule.attributes;
      const place = attribute === undefined ? placeText(own) : (where: string) => `prefers ${where} by ${attribute}`;
      return `${formatOperand(subject, ownRole)} ${place(`nodes where ${conditionText(rule)}`)}`;
    })
    .join("; ");
}

/** `prefers n1 100`, `never-on n1`. */
function placeText(score: string): (where: string) => string {
  if (/^-INFINITY$/i.test(score)) return (where) => `never-on ${where}`;
  if (score.startsWith("-")) return (where) => `avoids ${where} ${score.slice(1)}`;
  return (where) => `prefers ${where} ${score.replace("+", "")}`;
}

/** The allowed nodes, if the constraint has a single rule that bans all others. */
export function onlyNodes(constraint: Element): string[] | undefined {
  const [rule, ...others] = childrenNamed(constraint, "rule");
  if (rule === undefined || others.length > 0 || constraint.attributes["node"] !== undefined) return undefined;

  const { score = "", "boolean-op": operator = "and", role } = rule.attributes;
  const isOnly =
    role === undefined &&
    rule.children.every(
      ({ name, attributes }) =>
        name === "expression" && attributes["attribute"] === "#uname" && attributes["operation"] === "ne",
    );
  if (!isOnly || !/^-INFINITY$/i.test(score) || (operator !== "and" && rule.children.length > 1)) return undefined;
  return rule.children.map(({ attributes }) => attributes["value"] ?? "");
}

/** The node, if the constraint is that of `last-resort-on`. */
export function lastResortNode(constraint: Element): string | undefined {
  const [rule, ...others] = childrenNamed(constraint, "rule");
  if (rule === undefined || others.length > 0) return undefined;

  const { score, role = constraint.attributes["role"] } = rule.attributes;
  if (score !== LAST_RESORT_SCORE || role !== undefined) return undefined;

  const [only, ...more] = rule.children;
  const { attribute, operation, value, "value-source": source } = only?.attributes ?? {};
  return more.length === 0 && attribute === "#uname" && operation === "ne" && source === undefined ? value : undefined;
}

function colocationText(constraint: Element): string {
  const { rsc, "with-rsc": other, score = "INFINITY", "node-attribute": attribute } = constraint.attributes;
  const strength = /INFINITY$/i.test(score) ? "" : ` ${score.replace(/^[+-]/, "")}`;
  const where = attribute === undefined || attribute === "#uname" ? "" : ` (by ${attribute})`;
  if (rsc === undefined) return `${setsText(constraint, " with ")}${strength}${where}`;
  const verb = score.startsWith("-") ? "apart-from" : "with";
  const { "rsc-role": role, "with-rsc-role": otherRole } = constraint.attributes;
  const option = constraint.attributes["influence"] === "false" ? " influence=false" : "";
  return `${formatOperand(rsc, role)} ${verb} ${formatOperand(other, otherRole)}${strength}${option}${where}`;
}

function orderText(constraint: Element): string {
  const { first, kind, symmetrical, score } = constraint.attributes;
  const isWeak = kind === "Optional" || (kind === undefined && score === "0");
  const notes = [isWeak ? "if both start" : "", kind === "Serialize" ? "never at the same time" : ""];
  const remarks = notes.filter((note) => note !== "").join(", ");
  const after = `${symmetrical === "false" ? " symmetrical=false" : ""}${remarks === "" ? "" : ` (${remarks})`}`;
  if (first === undefined) return `${setsText(constraint, " before ")}${after}`;
  const { "first-action": action, "then-action": next } = constraint.attributes;
  return `${formatAction(first, action)} before ${formatAction(constraint.attributes["then"], next ?? action)}${after}`;
}

function formatAction(id: string | undefined, action = "start"): string {
  if (action === "promote") return `promoted ${id}`;
  return action === "start" ? `${id}` : `${action} of ${id}`;
}

function setsText(constraint: Element, between: string): string {
  return childrenNamed(constraint, "resource_set")
    .map((set) => childrenNamed(set, "resource_ref").map(idOf))
    .map((ids) => ids.join(", "))
    .join(between);
}
