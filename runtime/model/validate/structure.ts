// Checks the configuration against the grammar in one pass: unknown and missing elements and attributes, malformed
// values. The pass also indexes ids and references for the later checks.

import type { Element } from "../../kernel/cib/element.ts";
import { CIB_LIMITS } from "../../kernel/limits.ts";
import { append } from "../../kernel/objects.ts";
import { isComment } from "../cib/elements.ts";
import { isResource } from "../cib/resources.ts";
import { didYouMean } from "../nearest.ts";
import { Diagnostics, type Place, shownValue } from "./diagnostic.ts";
import { type ElementRule, GRAMMAR } from "./grammar.ts";
import { excessOf } from "./size.ts";
import { ID, type ValueKind } from "./values.ts";

/** An element that the pass has visited, with its position. */
export interface Found {
  readonly element: Element;
  readonly place: Place;
  readonly parent: Found | undefined;
}

/** An attribute that refers to an id. `targets`: the names of the elements that may have that id. */
export interface FoundReference {
  readonly place: Place;
  readonly attribute: string;
  readonly value: string;
  readonly targets: readonly string[];
}

/** The indexes built by the pass. */
export interface Survey {
  /** The first element that defines each id. */
  readonly byId: Map<string, Found>;
  readonly byName: Map<string, Found[]>;
  readonly references: FoundReference[];
  elements: number;
  /** A size limit is exceeded. The indexes are empty then, so no check that uses them has any work. */
  readonly tooLarge: boolean;
}

export function foundNamed(survey: Survey, ...names: readonly string[]): readonly Found[] {
  const [first = ""] = names;
  if (names.length === 1) return survey.byName.get(first) ?? [];
  return names.flatMap((name) => survey.byName.get(name) ?? []);
}

/** `above` is the place of the configuration's parent. */
export function surveyConfiguration(configuration: Element, above: Place | undefined, problems: Diagnostics): Survey {
  const survey: Survey = { byId: new Map(), byName: new Map(), references: [], elements: 0, tooLarge: false };
  const excess = excessOf(configuration);
  if (excess !== undefined) {
    problems.add("error", "too-large", excess.place, excess.text);
    return { ...survey, tooLarge: true };
  }

  const visit = (element: Element, ruleName: string, parent: Found | undefined): void => {
    const place: Place = { parent: parent?.place ?? above, name: element.name, id: element.attributes["id"] };
    const rule = GRAMMAR[ruleName];
    if (rule === undefined || !hasShortValues(element, place, problems)) return;
    survey.elements += 1;

    const found: Found = { element, place, parent };
    append(survey.byName, element.name, found);

    checkOperationNames(found, problems);
    checkAttributes(found, rule, survey, problems);

    const counts: Record<string, number> = {};
    for (const child of element.children) {
      if (isComment(child)) continue;
      const childRule = Object.hasOwn(rule.children, child.name) ? rule.children[child.name] : undefined;
      counts[child.name] = (counts[child.name] ?? 0) + 1;
      if (childRule === undefined) unknownChild(child, element, rule, place, problems);
      else visit(child, childRule, found);
    }
    checkChildren(found, rule, counts, problems);
  };

  visit(configuration, "configuration", undefined);
  return survey;
}

function hasShortValues(element: Element, place: Place, problems: Diagnostics): boolean {
  for (const name in element.attributes) {
    const length = element.attributes[name]?.length ?? 0;
    const limit = name === "id" || name === "name" ? CIB_LIMITS.idCharacters : CIB_LIMITS.attributeCharacters;
    if (length > limit) {
      const text = `"${name.slice(0, 80)}" has ${length} characters, more than the limit of ${limit}. Shorten it.`;
      problems.add("error", "too-long", place, text);
      return false;
    }
  }

  return true;
}

/**
 * Limits the length of the names that every operation carries to another node. An error does not end the pass, because
 * a stored configuration may have a longer name.
 */
function checkOperationNames({ element, place }: Found, problems: Diagnostics): void {
  const check = (name: string, size: number, limit: number, unit: string): void => {
    if (size <= limit) return;
    const text = `"${name}" has ${size} ${unit}, more than the limit of ${limit}. Shorten it.`;
    problems.add("error", "too-long", place, text);
  };

  const { attributes } = element;
  const key = isResource(element) ? "id" : element.name === "op" ? "name" : undefined;
  if (key !== undefined) check(key, utf8Bytes(attributes[key] ?? ""), CIB_LIMITS.resourceIdBytes, "bytes");
  if (element.name !== "primitive" && element.name !== "template") return;
  for (const name of ["class", "provider", "type"])
    check(name, attributes[name]?.length ?? 0, CIB_LIMITS.nameCharacters, "characters");
}

function utf8Bytes(text: string): number {
  let bytes = 0;
  for (const character of text) {
    const code = character.codePointAt(0) ?? 0;
    bytes += code < 0x80 ? 1 : code < 0x800 ? 2 : code < 0x1_0000 ? 3 : 4;
  }
  return bytes;
}

function checkAttributes(found: Found, rule: ElementRule, survey: Survey, problems: Diagnostics): void {
  const { element, place } = found;
  for (const name in rule.required) {
    if (element.attributes[name] === undefined) {
      const text = `The attribute "${name}" is missing. Expected: ${rule.required[name]?.wanted}.`;
      problems.add("error", "missing-attribute", place, text);
    }
  }

  for (const group of rule.oneAttributeOf ?? []) {
    if (group.every((name) => element.attributes[name] === undefined)) {
      problems.add("error", "missing-attribute", place, `One of the attributes ${group.join(", ")} is required.`);
    }
  }
  if (element.attributes["id-ref"] !== undefined && element.attributes["id"] !== undefined) {
    const text = `Use id or id-ref, not both.`;
    problems.add("error", "id-and-reference", place, text);
  }

  for (const name in element.attributes) {
    const kind = kindOf(rule, name);
    const value = element.attributes[name];
    if (value === undefined) continue;
    if (kind === undefined) unknownAttribute(name, rule, place, problems);
    else if (!kind.accepts(value))
      problems.add("error", "invalid-value", place, problems.full ? "" : invalidValueText(name, value, kind));
    else if (kind.refersTo !== undefined)
      survey.references.push({ place, attribute: name, value, targets: kind.refersTo });
    else if (kind === ID) defineId(found, value, survey, problems);
  }
}

function kindOf(rule: ElementRule, name: string): ValueKind | undefined {
  if (Object.hasOwn(rule.required, name)) return rule.required[name];
  return Object.hasOwn(rule.optional, name) ? rule.optional[name] : undefined;
}

function unknownAttribute(name: string, rule: ElementRule, place: Place, problems: Diagnostics): void {
  // Attributes of a namespace (xml:base, xmlns) belong to XML, not to the CIB.
  if (name.includes(":") || name === "xmlns") return;
  const known = [...Object.keys(rule.required), ...Object.keys(rule.optional)];
  const hint = problems.full ? "" : didYouMean(name, known);
  const may = known.length === 0 ? "It takes no attributes." : `It may have: ${known.join(", ")}.`;
  problems.add("error", "unknown-attribute", place, `<${place.name}> has no attribute "${name}".${hint || ` ${may}`}`);
}

function defineId(found: Found, id: string, survey: Survey, problems: Diagnostics): void {
  const first = survey.byId.get(id);
  if (first === undefined) survey.byId.set(id, found);
  else {
    const text = `The id "${id}" is used already, by <${first.place.name}>. Ids are unique in a configuration: give one of the two another id.`;
    problems.add("error", "duplicate-id", found.place, text);
  }
}

/** `kind="Optionl" is not one of …`, with a suggestion. */
export function invalidValueText(name: string, value: string, kind: ValueKind): string {
  const hint = kind.words === undefined ? "" : didYouMean(value, kind.words);
  return `${shownValue(name, value)} is not ${kind.wanted}.${hint}`;
}

const NESTED_CLONE =
  "A clone cannot hold a clone: put the group or primitive into one of them, and raise its clone-max.";

/** Common nesting mistakes, by parent and child. */
const MISPLACED: Readonly<Record<string, string>> = {
  "clone clone": NESTED_CLONE,
  "clone master": NESTED_CLONE,
  "master clone": NESTED_CLONE,
  "master master": NESTED_CLONE,
  "group group":
    "A group cannot hold a group: list the primitives of both in one, or order and colocate the two groups.",
  "group clone": "A group cannot hold a clone: clone the whole group, or order and colocate the two.",
  "group master": "A group cannot hold a clone: clone the whole group, or order and colocate the two.",
  "group bundle": "A group cannot hold a bundle: order and colocate the two.",
  "clone bundle": "A clone cannot hold a bundle: a bundle has replicas of its own.",
};

function unknownChild(child: Element, parent: Element, rule: ElementRule, above: Place, problems: Diagnostics): void {
  const place: Place = { parent: above, name: child.name, id: child.attributes["id"] };
  const why = MISPLACED[`${parent.name} ${child.name}`];
  const known = Object.keys(rule.children);
  const hint = problems.full ? "" : didYouMean(child.name, known);
  const may = known.length === 0 ? "It takes no child elements." : `It may hold: ${known.join(", ")}.`;
  const text = why ?? `<${parent.name}> cannot hold <${child.name.slice(0, 80)}>.${hint || ` ${may}`}`;
  problems.add("error", why === undefined ? "unknown-element" : "misplaced-element", place, text);
}

function checkChildren(found: Found, rule: ElementRule, counts: Record<string, number>, problems: Diagnostics): void {
  const { element, place } = found;
  const wanted = rule.oneChildOf;
  const isMisplaced = (child: Element) => MISPLACED[`${element.name} ${child.name}`] !== undefined;
  if (wanted?.every((name) => counts[name] === undefined) && !element.children.some(isMisplaced)) {
    const names = wanted.map((name) => `<${name}>`).join(" or ");
    const text = `This <${element.name}> is empty: it needs a ${names}. Add one, or delete it.`;
    problems.add("error", "empty", place, text);
  }
  for (const name of rule.once ?? []) {
    const count = counts[name] ?? 0;
    if (count > 1)
      problems.add("error", "repeated-element", place, `<${name}> occurs ${count} times, but is allowed only once.`);
  }
}

/** The survey of a CIB, for callers that need only its indexes. Grammar errors are discarded. */
export function surveyCib(cib: Element): Survey {
  const configuration = cib.children.find(({ name }) => name === "configuration") ?? cib;
  return surveyConfiguration(
    configuration,
    { parent: undefined, name: "cib", id: undefined },
    new Diagnostics("errors"),
  );
}
