// Carries a change over from the configuration that it was computed from to a later one, provided that the elements it
// writes are as they were.
//
// Two writes of one element conflict even if they agree: both may be increments of the same counter.

import type { CibChange, CibEdit, CibPath } from "../messages.ts";
import { diffElements } from "./diff.ts";
import { childNamed, type Element, element, withChildren } from "./element.ts";
import { merge } from "./merge.ts";
import { elementAt, formatPath, stepOf } from "./version.ts";

export interface RebaseTrees {
  readonly base: Element;
  /** `base` with the edits. */
  readonly wanted: Element;
  readonly head: Element;
}

export type RebaseResult = { readonly configuration: Element } | { readonly conflict: string };

/** Applies the change from `base` to `wanted` onto `head`. Returns the merged configuration, or the first conflict. */
export function rebase(trees: RebaseTrees, edits: readonly CibEdit[]): RebaseResult {
  const base = configurationOf(trees.base);
  const wanted = configurationOf(trees.wanted);
  const head = configurationOf(trees.head);

  const changedSince = new Set(changesBetween(base, head).flatMap((change) => keysOfChange(change, base, true)));
  const written = changesBetween(base, wanted).flatMap((change) => keysOfChange(change, base, false));
  // An edit that changes nothing still relies on the value that its author has seen, so its target counts too.
  const addressed = edits.flatMap((edit) => ("path" in edit && edit.path.length > 0 ? formatPath(edit.path) : []));
  const overlap = [...written, ...addressed].find((key) => changedSince.has(key));
  if (overlap !== undefined) return { conflict: overlap };

  const conflicts: string[] = [];
  const mayDrop = (child: Element): boolean => isDeletedResource(child, wanted);
  const configuration = merge(base, wanted, head, [stepOf(head)], { conflicts, mayDrop });
  const [conflict] = conflicts;
  return conflict === undefined ? { configuration } : { conflict };
}

export function configurationOf(cib: Element): Element {
  return childNamed(cib, "configuration") ?? element("configuration");
}

export function withConfiguration(cib: Element, configuration: Element): Element {
  return withChildren(
    cib,
    cib.children.map((child) => (child.name === "configuration" ? configuration : child)),
  );
}

function changesBetween(before: Element, after: Element): CibChange[] {
  return diffElements(element("cib", {}, [before]), element("cib", {}, [after]));
}

/**
 * The conflict keys of the elements that a change touches. With `withDeletedChildren`, a deletion also touches all
 * below its element. That is set for the changes since the base, and not for the rebased change. So two cases are left
 * to the merge: moves, and changes below an element that the rebased change deletes.
 */
function keysOfChange(change: CibChange, base: Element, withDeletedChildren: boolean): string[] {
  if (change.operation === "move") return [];
  if (change.operation === "create") return keysOf(change.element, [...change.path, stepOf(change.element)], true);
  const target = elementAt(base, change.path.slice(1));
  return target === undefined ? [] : keysOf(target, change.path, change.operation === "delete" && withDeletedChildren);
}

/**
 * The conflict keys of an element: its path, and if it has a `name`, as an nvpair does, also that name in its owner.
 */
function keysOf(target: Element, path: CibPath, withChildKeys: boolean): string[] {
  const keys = [formatPath(path)];
  // Writers may choose different ids and sets for one name.
  const { name } = target.attributes;
  if (name !== undefined) keys.push(`${name} in the ${path.at(-2)?.name} of ${formatPath(path.slice(0, -2))}`);
  if (!withChildKeys) return keys;
  return [...keys, ...target.children.flatMap((child) => keysOf(child, [...path, stepOf(child)], true))];
}

/**
 * True if the change deletes all primitives in `child` from the configuration. Values written to them since are then
 * deleted too. A resource that has only moved, as into a group, does not count: it would get its earlier values back.
 */
function isDeletedResource(child: Element, wanted: Element): boolean {
  const ids = primitiveIds(child);
  if (ids.length === 0) return false;
  const remaining = new Set(primitiveIds(wanted));
  return ids.every((id) => !remaining.has(id));
}

function primitiveIds(parent: Element): string[] {
  return parent.name === "primitive" ? [parent.attributes["id"] ?? ""] : parent.children.flatMap(primitiveIds);
}
