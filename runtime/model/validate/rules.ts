// Semantic checks that the grammar cannot express: attribute combinations, required parts, duplicates.

import type { ErrorCode } from "../../kernel/error-codes.ts";
import { serviceNameProblem } from "../agent-names.ts";
import { turnsFencingOff } from "../cib/properties.ts";
import { UNFENCED } from "../cib/unfenced-mode.ts";
import { cycleWarning, orderCycles } from "../order-cycles.ts";
import { runToCompletion } from "../steps.ts";
import { parseRange } from "../values/rule-dates.ts";
import { parseBoolean } from "../values/text.ts";
import { parseSelector } from "../xpath/parse.ts";
import { type Diagnostics, shownValue } from "./diagnostic.ts";
import { checkIneffective } from "./ineffective.ts";
import { classOf } from "./references.ts";
import { type Found, foundNamed, type Survey } from "./structure.ts";

export function checkRules(survey: Survey, problems: Diagnostics): void {
  for (const found of foundNamed(survey, "primitive", "template")) checkPrimitive(found, problems);
  for (const found of foundNamed(survey, "clone", "master")) checkClone(found, problems);
  for (const found of foundNamed(survey, "rsc_location")) checkLocation(found, problems);
  for (const found of foundNamed(survey, "rsc_colocation")) checkPair(found, "rsc", "with-rsc", problems);
  for (const found of foundNamed(survey, "rsc_order")) checkPair(found, "first", "then", problems);
  for (const found of foundNamed(survey, "rsc_ticket")) checkPair(found, "rsc", "rsc", problems);
  for (const found of foundNamed(survey, "resource_set")) checkSet(found, problems);
  for (const found of foundNamed(survey, "rule")) checkRule(found, problems);
  for (const found of foundNamed(survey, "expression", "date_expression")) checkExpression(found, problems);
  for (const found of foundNamed(survey, "date_spec")) checkCalendar(found, problems);
  for (const found of foundNamed(survey, "acl_permission")) checkPermission(found, problems);
  checkOrderCycles(survey, problems);
  checkNodes(survey, problems);
  checkFencing(survey, problems);
  checkIneffective(survey, problems);
}

function has(found: Found, ...names: readonly string[]): boolean {
  return found.element.children.some((child) => names.includes(child.name));
}

function checkPermission({ element, place }: Found, problems: Diagnostics): void {
  const { xpath } = element.attributes;
  if (xpath === undefined || parseSelector(xpath) !== undefined) return;
  const text = `${shownValue("xpath", xpath)} is not in the XPath subset that ACLs can use. docs/operate/acls.md describes it.`;
  problems.add("error", "invalid-value", place, text);
}

function checkPrimitive(found: Found, problems: Diagnostics): void {
  const { class: agentClass, provider, template } = found.element.attributes;
  if (template !== undefined) {
    if (agentClass !== undefined) {
      const text = `It has both template="${template}" and a class of its own. Keep one of them.`;
      problems.add("error", "template-and-class", found.place, text);
    }
    return;
  }

  // Only a warning, so that a stored configuration stays valid. The node refuses to add or run such a resource.
  const problem = serviceNameProblem(found.element.attributes);
  if (problem !== undefined) problems.add("warning", "service-name", found.place, problem);

  if (agentClass === "ocf" && provider === undefined) {
    const text = 'The class "ocf" needs a provider, such as provider="systole".';
    problems.add("error", "missing-attribute", found.place, text);
  }
  if (agentClass !== undefined && agentClass !== "ocf" && provider !== undefined) {
    const text = `Only the class "ocf" has providers. Remove provider="${provider}".`;
    problems.add("error", "invalid-value", found.place, text);
  }
}

function checkClone(found: Found, problems: Diagnostics): void {
  if (has(found, "primitive") && has(found, "group")) {
    const text = "A clone holds one primitive or one group, but this one has both. Use two clones.";
    problems.add("error", "repeated-element", found.place, text);
  }
}

function checkLocation(found: Found, problems: Diagnostics): void {
  const { rsc, node, score } = found.element.attributes;
  const pattern = found.element.attributes["rsc-pattern"];
  const subjects = [rsc !== undefined, pattern !== undefined, has(found, "resource_set")].filter(Boolean).length;
  if (subjects !== 1) {
    const text =
      subjects === 0
        ? "This location constraint names no resource. Give rsc, rsc-pattern or a <resource_set>."
        : "Give only one of rsc, rsc-pattern and <resource_set>.";
    problems.add("error", "incomplete", found.place, text);
  }
  if (has(found, "rule")) {
    if (node !== undefined)
      problems.add("error", "incomplete", found.place, "Give either node with score, or <rule>, not both.");
  } else if (node === undefined || score === undefined) {
    const text = "This location constraint names no node: give node and score, or a <rule>.";
    problems.add("error", "incomplete", found.place, text);
  }
}

/** Colocation, order and ticket: either the two names or sets. */
function checkPair(found: Found, one: string, other: string, problems: Diagnostics): void {
  const first = found.element.attributes[one];
  const second = found.element.attributes[other];
  const sets = has(found, "resource_set");
  const both = first !== undefined && second !== undefined;
  const names = one === other ? one : `${one} and ${other}`;
  if (sets && (first !== undefined || second !== undefined)) {
    problems.add("error", "incomplete", found.place, `Give either ${names}, or <resource_set>, not both.`);
  } else if (!sets && !both) {
    const text = `This constraint names no resources: give ${names}, or <resource_set>.`;
    problems.add("error", "incomplete", found.place, text);
  } else if (both && found.place.name === "rsc_colocation" && first === second) {
    problems.add("warning", "self-reference", found.place, `It relates "${first}" to itself, which has no effect.`);
  }
}

/** Only a warning, so that a stored configuration stays valid. */
function checkOrderCycles(survey: Survey, problems: Diagnostics): void {
  const [configuration] = foundNamed(survey, "configuration");
  if (configuration === undefined) return;
  const parent = { parent: configuration.place, name: "constraints", id: undefined };
  for (const cycle of runToCompletion(orderCycles(configuration.element))) {
    const place = { parent, name: "rsc_order", id: cycle.order.attributes["id"] };
    problems.add("warning", "order-cycle", place, cycleWarning(cycle));
  }
}

function checkSet(found: Found, problems: Diagnostics): void {
  if (found.element.attributes["id-ref"] === undefined && !has(found, "resource_ref")) {
    const text = "This set names no resource: it needs a <resource_ref>. Add one, or delete it.";
    problems.add("error", "empty", found.place, text);
  }
  if (found.element.attributes["score"] !== undefined && found.element.attributes["kind"] !== undefined) {
    problems.add("error", "incomplete", found.place, "Give score or kind, not both.");
  }
}

const EXPRESSIONS = ["rule", "expression", "date_expression", "rsc_expression", "op_expression"];

function checkRule(found: Found, problems: Diagnostics): void {
  const attributes = found.element.attributes;
  if (attributes["id-ref"] === undefined && !has(found, ...EXPRESSIONS)) {
    problems.add("error", "empty", found.place, "This rule has no expression. Add one, or delete the rule.");
  }
  if (attributes["score"] !== undefined && attributes["score-attribute"] !== undefined) {
    problems.add("error", "incomplete", found.place, "Give score or score-attribute, not both.");
  }
}

function checkExpression(found: Found, problems: Diagnostics): void {
  const { operation, value, start, end } = found.element.attributes;
  const missing = (what: string, code: ErrorCode = "missing-attribute"): void =>
    problems.add("error", code, found.place, `The operation "${operation}" needs ${what}. Give it.`);
  if (found.place.name === "expression") {
    if (operation !== "defined" && operation !== "not_defined" && value === undefined)
      missing("a value", "missing-value");
    return;
  }
  if (operation === "gt" && start === undefined) missing("a start");
  if (operation === "lt" && end === undefined) missing("an end");
  if (operation === "in_range" && start === undefined && end === undefined) missing("a start or an end");
  if (operation === "date_spec" && !has(found, "date_spec")) missing("a <date_spec>");
}

/** Warns of a reversed range, such as "22-6" for a night. */
function checkCalendar(found: Found, problems: Diagnostics): void {
  for (const [name, value] of Object.entries(found.element.attributes)) {
    const range = name === "id" ? undefined : parseRange(value);
    if (range === undefined || range.from <= range.to) continue;
    const text = `${name}="${value}" ends before it begins, so it never holds. Write two date expressions in a rule with boolean-op="or": one from ${range.from} on ("${range.from}-"), one up to ${range.to} ("-${range.to}").`;
    problems.add("warning", "never-holds", found.place, text);
  }
}

function checkNodes(survey: Survey, problems: Diagnostics): void {
  const ids = new Set<string>();
  const names = new Map<string, string>();
  for (const found of foundNamed(survey, "node")) {
    const { id = "", uname = "" } = found.element.attributes;
    const twin = names.get(uname.toLowerCase());
    if (ids.has(id)) {
      problems.add("error", "duplicate-id", found.place, `Two nodes have the id "${id}". Give each its own.`);
    } else if (twin !== undefined) {
      const text = `The nodes "${twin}" and "${id}" have the same name "${uname}". Give each its own.`;
      problems.add("error", "duplicate-node", found.place, text);
    }
    ids.add(id);
    names.set(uname.toLowerCase(), id);
  }
}

function checkFencing(survey: Survey, problems: Diagnostics): void {
  const resources = foundNamed(survey, "primitive");
  const [first] = resources;
  if (first === undefined || resources.some((found) => classOf(found, survey) === "stonith")) return;
  for (const pair of foundNamed(survey, "nvpair")) {
    const { name, value } = pair.element.attributes;
    if (turnsFencingOff(name, value)) return;
    if (name === UNFENCED && parseBoolean(value) !== false) return;
  }
  const text =
    "Fencing is enabled, but there is no fence device, so no resource will be started. Add a primitive of class stonith, or set stonith-enabled to false and accept that a lost node may still be writing. Stateless services need neither on a cluster in the unfenced mode (systole cluster unfenced on).";
  problems.add("warning", "no-fence-device", { parent: undefined, name: "cib", id: undefined }, text);
}
