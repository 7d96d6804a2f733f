// Reports schema violations as libxml2 does for Pacemaker. A CIB with features newer than its declared schema still
// works, but the reader learns why other tools may reject it.
//
// Only the constraint features added in schemas 3.x are covered. Each schema from the declared one on is tried until
// one accepts the CIB, and only its first violation is named. libxml2's messages about resources depend on its
// internals, and are not reproduced.

import { withoutComments } from "../../kernel/cib/comment.ts";
import { childNamed, type Element } from "../../kernel/cib/element.ts";
import { subtree } from "../../model/cib/elements.ts";

const NONE =
  'Schema validation of configuration is disabled (support for validate-with set to "none" is deprecated and will be removed in a future release)';

const SCHEMAS: readonly string[] = [
  ...["1.0", "1.2", "1.3"],
  ...Array.from({ length: 11 }, (_, minor) => `2.${minor}`),
  ...Array.from({ length: 11 }, (_, minor) => `3.${minor}`),
  "4.0",
];

const ROLES = { Promoted: "3.7", Unpromoted: "3.7" };

/**
 * By element and attribute: the first schema that accepts the attribute, or the first that accepts each of its values.
 */
const KNOWN_SINCE: Readonly<Record<string, Readonly<Record<string, string | Readonly<Record<string, string>>>>>> = {
  rsc_colocation: { influence: "3.6", "rsc-role": ROLES, "with-rsc-role": ROLES },
  rsc_location: { role: ROLES },
  rsc_ticket: { "rsc-role": ROLES },
  resource_set: { role: ROLES },
  expression: { type: { integer: "3.5" } },
};

/** A rejected attribute, with the path from the constraint to its element. */
interface Violation {
  readonly path: readonly Element[];
  readonly attribute: string;
}

function isNewer(since: string | undefined, schema: number): boolean {
  return since !== undefined && SCHEMAS.indexOf(since) > schema;
}

function newerAttribute(element: Element, schema: number): string | undefined {
  const known = KNOWN_SINCE[element.name];
  if (known === undefined) return undefined;
  return Object.keys(element.attributes).find((name) => {
    const since = known[name];
    return isNewer(typeof since === "object" ? since[element.attributes[name] ?? ""] : since, schema);
  });
}

function firstViolation(parent: Element, schema: number): Violation | undefined {
  for (const child of parent.children) {
    const attribute = newerAttribute(child, schema);
    const found = attribute === undefined ? firstViolation(child, schema) : { path: [], attribute };
    if (found !== undefined) return { ...found, path: [child, ...found.path] };
  }
  return undefined;
}

type Formatter = (element: Element, sentence: string) => string;

const failed = (parent: Element) => `Element ${parent.name} failed to validate content`;
const extra = (parent: Element, child: Element) => `Element ${parent.name} has extra content: ${child.name}`;
const invalid = (element: Element, attribute: string) => `Invalid attribute ${attribute} for element ${element.name}`;

/** The messages about a constraint that precede the "extra content" error of its section. */
function constraintLines(violation: Violation, format: Formatter): string[] {
  const { path, attribute } = violation;
  const [constraint, ...inner] = path;
  const last = path.at(-1);
  if (constraint === undefined || last === undefined) return [];
  if (last === constraint) return [format(constraint, invalid(constraint, attribute))];
  if (last.name === "resource_set") {
    const sets = constraint.children.filter((child) => child.name === "resource_set");
    const second = sets[1];
    if (last !== sets[0]) return second === undefined ? [] : [format(second, extra(constraint, second))];
    const outer = constraint.name === "rsc_location" || constraint.name === "rsc_ticket" ? last : constraint;
    return [format(last, invalid(last, attribute)), format(outer, failed(constraint))];
  }
  const lines = last === path.at(-2)?.children[0] ? [format(last, invalid(last, attribute))] : [];
  for (const rule of inner.filter((part) => part.name === "rule").reverse()) {
    const [head] = rule.children;
    if (head !== undefined) lines.push(format(head, failed(rule)));
  }
  const [outermost] = inner;
  return outermost === undefined ? lines : [...lines, format(outermost, failed(constraint))];
}

/** One schema's messages; none if it accepts the constraints. */
function refusal(constraints: Element, schema: number, format: Formatter): string[] {
  const [head] = constraints.children;
  const violation = firstViolation(constraints, schema);
  if (violation === undefined || head === undefined) return [];
  return [...constraintLines(violation, format), format(head, extra(constraints, head))];
}

export function schemaNotices(cib: Element, text: string): string[] {
  const named = cib.attributes["validate-with"];
  if (named === "none") return [NONE];
  const first = SCHEMAS.indexOf((named ?? "").replace(/^pacemaker-/, ""));
  const configuration = childNamed(cib, "configuration");
  const constraints = configuration && childNamed(withoutComments(configuration), "constraints");
  if (first < 0 || constraints === undefined) return [];
  let lines: ReadonlyMap<Element, number> | undefined;
  const format: Formatter = (element, sentence) => {
    lines ??= elementLines(constraints, text);
    return `Entity: line ${lines.get(element) ?? 0}: element ${element.name}: Relax-NG validity error : ${sentence}`;
  };
  const notices: string[] = [];
  for (let schema = first; schema < SCHEMAS.length; schema += 1) {
    const messages = refusal(constraints, schema, format);
    if (messages.length === 0) break;
    notices.push(...messages);
  }
  return notices;
}

/** Matches a comment, a CDATA section, a processing instruction, or an opening tag, whose name it captures. */
const PART =
  /<!--[\s\S]*?-->|<!\[CDATA\[[\s\S]*?\]\]>|<\?[\s\S]*?\?>|<([A-Za-z_][\w.:-]*)(?:[^"'>]|"[^"]*"|'[^']*')*>/g;

/** The 1-based line on which each opening tag ends. `tree` must be the first element of its name in the document. */
function elementLines(tree: Element, text: string): Map<Element, number> {
  const tagLines: number[] = [];
  let line = 1;
  let place = 0;
  let inside = false;
  for (const part of text.matchAll(PART)) {
    const name = part[1];
    if (name === undefined) continue;
    inside ||= name === tree.name;
    if (!inside) continue;
    const end = part.index + part[0].length;
    for (; place < end; place += 1) if (text.charCodeAt(place) === 10) line += 1;
    tagLines.push(line);
  }
  return new Map(subtree(tree).map((element, at) => [element, tagLines[at] ?? 0]));
}
