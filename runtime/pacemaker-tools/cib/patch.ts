// Writes and applies patch sets as Pacemaker's tools exchange them: <diff format="2">. Source: the behaviour of
// crm_diff and cibadmin 2.1.5.
//
// Unlike the cluster's internal patch sets (kernel/cib/patchset.ts), these may be applied to a document that has
// changed since they were made.

import { patchsetToXml } from "../../formats/diff.ts";
import { formatXml } from "../../formats/xml.ts";
import { diffElements } from "../../kernel/cib/diff.ts";
import { childNamed, childrenNamed, type Element, withAttributes, withChildren } from "../../kernel/cib/element.ts";
import { compareVersions, elementAt, formatVersion, versionOf } from "../../kernel/cib/version.ts";
import type { CibChange, CibVersion } from "../../kernel/messages.ts";
import { isComment } from "../../model/cib/elements.ts";
import { filterChildren, mapChildren } from "../../model/cib/sections.ts";
import { parseSimplePath } from "../../model/xpath/parse.ts";
import { matchesStep } from "../../model/xpath/select.ts";
import { md5Hex } from "../../os/md5.ts";
import { ToolError } from "../exit-codes.ts";
import { callFailed } from "./failures.ts";
import { elementOf, type Position, removeAt, updateAt } from "./tree.ts";

const NO_VERSION = { admin_epoch: undefined, epoch: undefined, num_updates: undefined };
/** The step of a path that names a comment. The change's position says which. */
const COMMENT = "comment";

/** The patch set that turns `original` into `changed`; undefined if the documents are equal. */
export function createPatch(original: Element, changed: Element, withVersions: boolean): Element | undefined {
  const [before, after] = withVersions
    ? [original, changed]
    : [withAttributes(original, NO_VERSION), withAttributes(changed, NO_VERSION)];
  const all = diffElements(before, after).flatMap((change) => withoutCommentMove(change, before, after));
  if (all.length === 0) return undefined;

  const deletesComment = (change: CibChange): change is Extract<CibChange, { operation: "delete" }> =>
    change.operation === "delete" && isComment(elementAt(before, change.path) ?? before);
  // Comments are deleted by position. Delete them first, and from the end, so that no position shifts before its turn.
  const comments = all
    .filter(deletesComment)
    .sort((a, b) => b.position - a.position)
    .map((change) => ({ ...change, path: [...change.path.slice(0, -1), { name: COMMENT }] }));
  const changes = [...comments, ...all.filter((change) => !deletesComment(change))];

  const patch = patchsetToXml({ source: versionOf(original), target: versionOf(changed), changes }, changed);
  const adapted = mapChildren(patch, (change) => {
    const { operation, path, position } = change.attributes;
    if (path === undefined) return change;
    const hasPosition = operation !== "delete" || path.endsWith(`/${COMMENT}`);
    const fromRoot = `/${original.name}${path.slice("/cib".length)}`;
    return withAttributes(change, { path: fromRoot, position: hasPosition ? position : undefined });
  });
  return filterChildren(adapted, ({ name }) => withVersions || name !== "version");
}

/** Turns the move of a comment into a deletion and a creation, because a path cannot identify a comment. */
function withoutCommentMove(change: CibChange, before: Element, after: Element): CibChange[] {
  const moved = change.operation === "move" ? elementAt(after, change.path) : undefined;
  if (change.operation !== "move" || moved === undefined || !isComment(moved)) return [change];
  const parent = change.path.slice(0, -1);
  const from = elementAt(before, parent)?.children.indexOf(elementAt(before, change.path) ?? moved) ?? 0;
  return [
    { operation: "delete", path: change.path, position: from },
    { operation: "create", path: parent, position: change.position, element: moved },
  ];
}

const STAMPS = ["crm-debug-origin", "cib-last-written", "update-origin", "update-client", "update-user"];
const NOT_DIGESTED = Object.fromEntries(STAMPS.map((name) => [name, undefined]));

/** The `digest` of a patch set that leads to this document. */
export function patchDigest(document: Element): string {
  const filtered = (element: Element): Element => mapChildren(withAttributes(element, NOT_DIGESTED), filtered);
  const text = formatXml(filtered(document)).replace(/<!--.*?-->|'/gs, (found) => (found === "'" ? "&apos;" : found));
  return md5Hex(text);
}

/** The version that a patch set was made for; undefined if it fits any. */
export function sourceVersion(patch: Element): CibVersion | undefined {
  const source = childNamed(childNamed(patch, "version"), "source");
  return source && versionOf(source);
}

/** @throws ToolError unless the versions are equal */
export function requireVersion(source: CibVersion, present: CibVersion): void {
  const order = compareVersions(source, present);
  const text = `The patch set is for version ${formatVersion(source)}, but the CIB has ${formatVersion(present)}.`;
  if (order !== 0) throw callFailed(order < 0 ? "old" : "error", text);
}

interface Placement {
  readonly position: number;
  readonly child: Element;
}

/**
 * Applies a patch set: first deletions and changes of attributes, then creations and moves, by position. It does not
 * check the version.
 * @throws ToolError
 */
export function applyPatch(document: Element, patch: Element): Element {
  if (patch.name !== "diff" || patch.attributes["format"] !== "2")
    throw new ToolError("invalidData", 'The input is not a <diff format="2">. Create it with crm_diff.');
  const changes = childrenNamed(patch, "change");
  let result = document;
  for (const change of changes) result = applyInPlace(result, change);

  // Fill the deepest parents first, so that an element moves with all its children.
  const byDepth = changes.toSorted((a, b) => pathOf(b).length - pathOf(a).length);
  const parents = new Set(byDepth.map(parentOfPlacement).filter((parent) => parent !== undefined));
  for (const parent of parents) {
    const placements: Placement[] = [];
    for (const change of changes.filter((candidate) => parentOfPlacement(candidate) === parent)) {
      const moved = change.attributes["operation"] === "move" ? requirePath(result, pathOf(change)) : undefined;
      const child = moved === undefined ? change.children[0] : elementOf(result, moved);
      if (child === undefined) throw callFailed("error", `A change creates nothing in ${parent}.`);
      if (moved !== undefined) result = removeAt(result, [moved]);
      placements.push({ position: positionOf(change) ?? Number.MAX_SAFE_INTEGER, child });
    }
    result = updateAt(result, requirePath(result, parent), (target) => place(target, placements));
  }
  return result;
}

const pathOf = (change: Element): string => change.attributes["path"] ?? "";

function positionOf({ attributes: { position = "" } }: Element): number | undefined {
  return /^\d{1,9}$/.test(position) ? Number(position) : undefined;
}

function parentOfPlacement(change: Element): string | undefined {
  const { operation } = change.attributes;
  if (operation === "create") return pathOf(change);
  return operation === "move" ? pathOf(change).replace(/\/[\w.-]+(\[@id='[^']*'\])?$/, "") : undefined;
}

/** A position beyond the end appends. */
function place(parent: Element, placements: readonly Placement[]): Element {
  const children = [...parent.children];
  for (const { position, child } of placements.toSorted((a, b) => a.position - b.position))
    children.splice(position, 0, child);
  return withChildren(parent, children);
}

function applyInPlace(document: Element, change: Element): Element {
  const { operation } = change.attributes;
  if (operation === "create" || operation === "move") return document;
  if (operation === "modify")
    return updateAt(document, requirePath(document, pathOf(change)), (target) => modified(target, change));
  if (operation !== "delete") throw callFailed("error", `A change has the unknown operation "${operation ?? ""}".`);
  const found = findPath(document, pathOf(change), positionOf(change));
  if (found?.length === 0) throw callFailed("error", "The whole document cannot be deleted.");
  return found === undefined ? document : removeAt(document, [found]);
}

/**
 * Applies a change of attributes. It sets only the listed attributes. Pacemaker copies all of <change-result>, which
 * reverts a concurrent change of another attribute.
 */
function modified(target: Element, change: Element): Element {
  const [result] = childNamed(change, "change-result")?.children ?? [];
  const list = childrenNamed(childNamed(change, "change-list"), "change-attr");
  if (list.length === 0) {
    if (result === undefined) throw callFailed("error", `The change of ${pathOf(change)} is empty.`);
    return { ...target, attributes: result.attributes };
  }
  const order = Object.keys(result?.attributes ?? {});
  const values = list
    .map(
      ({ attributes: { name = "", operation, value = "" } }) =>
        [name, operation === "unset" ? undefined : value] as const,
    )
    .sort(([a], [b]) => order.indexOf(a) - order.indexOf(b));
  return withAttributes(target, Object.fromEntries(values));
}

function findPath(document: Element, path: string, commentAt?: number): Position | undefined {
  const [first, ...steps] = parseSimplePath(path) ?? [];
  if (first === undefined || [first, ...steps].some(({ atAnyDepth }) => atAnyDepth))
    throw callFailed("error", `"${path}" is not the path of an element.`);
  if (!matchesStep(document, first)) return undefined;
  const position: number[] = [];
  for (const step of steps) {
    const index = elementOf(document, position).children.findIndex((child, at) =>
      step.name === COMMENT ? isComment(child) && at === (commentAt ?? at) : matchesStep(child, step),
    );
    if (index < 0) return undefined;
    position.push(index);
  }
  return position;
}

function requirePath(document: Element, path: string): Position {
  const found = findPath(document, path);
  if (found === undefined) throw callFailed("error", `${path} does not exist.`);
  return found;
}
