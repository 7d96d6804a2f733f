// What create, modify, replace, delete, erase and upgrade do to a CIB. Source: the behaviour of cibadmin 2.1.5.

import { editBelow } from "../../formats/simulate/status-edit.ts";
import { commentText, withoutComments } from "../../kernel/cib/comment.ts";
import { type Element, element, sameKey, withAttributes, withChildren } from "../../kernel/cib/element.ts";
import { configurationOf } from "../../kernel/cib/rebase.ts";
import { emptyCib, SCHEMA } from "../../kernel/cib/version.ts";
import { isComment } from "../../model/cib/elements.ts";
import { mapChildren } from "../../model/cib/sections.ts";
import { needsThirdGeneration, toThirdGeneration } from "../../model/upgrade/third-generation.ts";
import { addScores, parseScore } from "../../model/values/score.ts";
import { callFailed } from "./failures.ts";
import { findSection, type Selector } from "./selection.ts";
import { elementOf, findFirst, type Position, removeAt, updateAt } from "./tree.ts";

/** Where an operation applies: the matches of an XPath expression, or else a scope. */
export interface Target {
  readonly scope: readonly string[];
  readonly select: Selector | undefined;
}

const describe = ({ name, attributes: { id } }: Element): string => `<${name}${id === undefined ? "" : ` id="${id}"`}>`;
const notFound = (input: Element) => callFailed("noSuchObject", `There is no ${describe(input)}.`);

/** Whether an element has the name and the id of the input. An input without an id matches by name alone. */
function isNamedBy(candidate: Element, { name, attributes: { id } }: Element): boolean {
  return candidate.name === name && (id === undefined || candidate.attributes["id"] === id);
}

function firstMatch(cib: Element, select: Selector): Position {
  const [first] = select(cib);
  if (first === undefined) throw callFailed("noSuchObject", "Nothing matches the XPath expression.");
  return first;
}

function appended(parent: Element, child: Element): Element {
  return withChildren(parent, [...parent.children, child]);
}

/** Updates the section that the scope names, and creates it if it is missing. */
function updateSection(cib: Element, scope: Target["scope"], update: (section: Element) => Element): Element {
  const path = scope.map((name) => element(name));
  return editBelow(cib, path, update);
}

/** Of a whole CIB, only the part in the scope counts. */
export function inputInScope(input: Element, scope: Target["scope"]): Element {
  if (input.name !== "cib") return input;
  const position = findSection(input, scope);
  if (position === undefined) throw callFailed("software", `The input has no <${scope.at(-1)}>.`);
  return elementOf(input, position);
}

/** The elements to create or delete: the input itself, or its children if it is the scope's section. */
function itemsOf(input: Element, { scope }: Target): readonly Element[] {
  return input.name === scope.at(-1) ? input.children : [input];
}

export function create(cib: Element, input: Element, target: Target): Element {
  const { scope, select } = target;
  if (select !== undefined) return updateAt(cib, firstMatch(cib, select), (parent) => appended(parent, input));
  if (scope.length === 0 || scope.at(-1) === "status") return modify(cib, input, target, false);
  return updateSection(cib, scope, (section) =>
    itemsOf(input, target).reduce((parent, item) => {
      if (isComment(item)) return mergeChild(parent, item);
      if (!parent.children.some((child) => isNamedBy(child, item))) return appended(parent, item);
      throw callFailed("exists", `${describe(item)} exists already.`);
    }, section),
  );
}

export function modify(cib: Element, input: Element, { scope, select }: Target, allowCreate: boolean): Element {
  const update = (root: Element): Element => {
    const found = findFirst(root, [], (part) => sameKey(part, input));
    if (found !== undefined) return updateAt(root, found, (match) => merge(match, input));
    if (!allowCreate) throw notFound(input);
    return appended(root, input);
  };
  return select === undefined ? updateSection(cib, scope, update) : updateAt(cib, firstMatch(cib, select), update);
}

function merge(target: Element, update: Element): Element {
  const values = Object.entries(update.attributes).map(([name, value]): [string, string] => [
    name,
    incremented(name, value, target.attributes[name]) ?? value,
  ]);
  return update.children.reduce(mergeChild, withAttributes(target, Object.fromEntries(values)));
}

function mergeChild(parent: Element, update: Element): Element {
  const comment = commentText(update);
  if (comment !== undefined)
    return parent.children.some((child) => commentText(child) === comment) ? parent : appended(parent, update);
  const index = parent.children.findIndex((child) => isNamedBy(child, update));
  if (index < 0) return appended(parent, merge(element(update.name), update));
  return updateAt(parent, [index], (child) => merge(child, update));
}

/** Evaluates `name++` and `name+=N`, as scores. Undefined for any other value. */
function incremented(name: string, value: string, old = "0"): string | undefined {
  const operation = value.startsWith(name) ? /^\+(?:\+|=(.*))$/s.exec(value.slice(name.length)) : null;
  if (operation === null) return undefined;
  return `${addScores(parseScore(old) ?? 0, parseScore(operation[1] ?? "1") ?? 0)}`;
}

export function replace(cib: Element, input: Element, { scope, select }: Target): Element {
  const section = findSection(cib, scope);
  const found =
    select === undefined
      ? section && findFirst(cib, section, (candidate) => isNamedBy(candidate, input))
      : firstMatch(cib, select);
  if (found === undefined) throw notFound(input);
  return updateAt(cib, found, () => input);
}

/** Deletes the first element that has the name and all attributes of the input. It is no error if nothing matches. */
export function deleteMatching(cib: Element, input: Element, target: Target): Element {
  const items = itemsOf(input, target).filter((item) => !isComment(item));
  return items.reduce((now, { name, attributes }) => {
    const matches = (candidate: Element): boolean =>
      candidate.name === name &&
      Object.entries(attributes).every(([key, value]) => candidate.attributes[key] === value);
    const section = findSection(now, target.scope);
    const found = section && findFirst(now, section, matches);
    return found === undefined ? now : deleteAt(now, [found]);
  }, cib);
}

export function deleteAt(cib: Element, positions: readonly Position[]): Element {
  if (positions.some(({ length }) => length === 0))
    throw callFailed("software", "The whole CIB cannot be deleted. To empty it, use --erase.");
  return removeAt(cib, positions);
}

/** Empties the configuration. */
export function erase(cib: Element): Element {
  const empty = configurationOf(emptyCib());
  return mapChildren(cib, (child) => (child.name === empty.name ? empty : child));
}

/** Converts to the newest schema of the emulated release. A newer schema, or none, stays. */
export function upgrade(cib: Element): Element {
  const versionOf = (schema: string): number => {
    const [, major = "0", minor = "0"] = /^pacemaker-(\d+)\.(\d+)$/.exec(schema) ?? [];
    return Number(major) * 1000 + Number(minor);
  };
  const schema = cib.attributes["validate-with"] ?? "";
  if (schema === "none" || schema === "pacemaker-next" || versionOf(schema) >= versionOf(SCHEMA)) return cib;
  const isOld = (child: Element): boolean =>
    child.name === "configuration" &&
    versionOf(schema) < versionOf("pacemaker-3.0") &&
    needsThirdGeneration(withoutComments(child));
  const converted = mapChildren(cib, (child) => (isOld(child) ? toThirdGeneration(withoutComments(child)) : child));
  return withAttributes(converted, { "validate-with": SCHEMA });
}
