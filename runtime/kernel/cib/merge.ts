// Three-way merge of element trees. Children are matched by name and id.

import type { CibPath } from "../messages.ts";
import { type Element, sameElement, sameElements, withAttributes } from "./element.ts";
import { formatPath, stepOf } from "./version.ts";

export interface MergeState {
  /** Receives the places that both sides have changed differently. */
  readonly conflicts: string[];
  /** Whether an element may be deleted although the other side has changed it. */
  readonly mayDrop?: (child: Element) => boolean;
}

/** Applies the difference between `from` and `to` to `now`. Returns `now` itself if there is none. */
export function merge(from: Element, to: Element, now: Element, path: CibPath, state: MergeState): Element {
  if (from === to) return now;
  const set = mergeAttributes([from.attributes, to.attributes, now.attributes], path, state.conflicts);
  const children = mergeChildren([from.children, to.children, now.children], path, state);
  const changes = Object.fromEntries(Object.entries(set).map(([name, value]) => [name, value ?? undefined]));
  const withNewAttributes = Object.keys(set).length > 0 ? withAttributes(now, changes) : now;
  return children === now.children ? withNewAttributes : { ...withNewAttributes, children };
}

type Attributes = Readonly<Record<string, string>>;

/** The attributes to set on `now`, with null for a removal. Those that both sides changed differently are conflicts. */
export function mergeAttributes(
  [from, to, now]: readonly [Attributes, Attributes, Attributes],
  path: CibPath,
  conflicts: string[],
): Record<string, string | null> {
  const set: Record<string, string | null> = {};
  for (const name of [...new Set([...Object.keys(from), ...Object.keys(to)])].sort()) {
    if (from[name] === to[name] || now[name] === to[name]) continue;
    if (now[name] !== from[name]) conflicts.push(`${name} of ${formatPath(path)}`);
    else set[name] = to[name] ?? null;
  }
  return set;
}

type Children = readonly Element[];

function mergeChildren(
  [from, to, now]: readonly [Children, Children, Children],
  path: CibPath,
  state: MergeState,
): Children {
  const { conflicts, mayDrop } = state;
  if (from === to || sameElements(from, to) || sameElements(now, to)) return now;

  const fromByKey = byKey(from);
  const toByKey = byKey(to);
  const nowByKey = byKey(now);
  if (fromByKey === undefined || toByKey === undefined || nowByKey === undefined) {
    // Siblings without distinct keys are merged as a unit.
    if (sameElements(now, from)) return to;
    conflicts.push(`the children of ${formatPath(path)}`);
    return now;
  }

  // The children that are there now: keep, merge or delete each.
  const kept: Element[] = [];
  for (const child of now) {
    const key = keyOf(child);
    const was = fromByKey.get(key);
    const wanted = toByKey.get(key);
    const here = [...path, stepOf(child)];
    if (was === undefined) {
      if (wanted !== undefined && !sameElement(child, wanted)) conflicts.push(formatPath(here));
      kept.push(child);
    } else if (wanted === undefined) {
      if (!sameElement(child, was) && mayDrop?.(child) !== true) conflicts.push(formatPath(here));
    } else kept.push(merge(was, wanted, child, here, state));
  }

  // The children that the change modifies, but that have been deleted since.
  for (const [key, child] of fromByKey) {
    const wanted = toByKey.get(key);
    if (wanted !== undefined && !nowByKey.has(key) && !sameElement(child, wanted)) {
      conflicts.push(`${formatPath([...path, stepOf(child)])} is gone`);
    }
  }

  const ordered = reordered(kept, { from, to, now }, path, conflicts);
  const created = to.filter((child) => !fromByKey.has(keyOf(child)) && !nowByKey.has(keyOf(child)));
  const merged = created.reduce((children, child) => inserted(children, child, to), ordered);
  return merged.length === now.length && merged.every((child, at) => child === now[at]) ? now : merged;
}

/** Puts the kept children into the order of `to`. It is a conflict if `now` has reordered them differently. */
function reordered(
  kept: Children,
  { from, to, now }: { readonly from: Children; readonly to: Children; readonly now: Children },
  path: CibPath,
  conflicts: string[],
): Children {
  const everywhere = new Set(
    [from, to, now].map(keysOf).reduce((all, keys) => all.filter((key) => keys.includes(key))),
  );
  const order = (children: Children): string[] => keysOf(children).filter((key) => everywhere.has(key));
  const was = order(from);
  const wanted = order(to);
  const is = order(now);
  if (equalLists(was, wanted) || equalLists(is, wanted)) return kept;
  if (!equalLists(is, was)) {
    conflicts.push(`the order in ${formatPath(path)}`);
    return kept;
  }
  const byKeys = byKey(kept);
  const next = wanted.values();
  return kept.map((child) => (everywhere.has(keyOf(child)) ? (byKeys?.get(next.next().value ?? "") ?? child) : child));
}

/** Inserts a child after its nearest surviving predecessor. */
function inserted(children: Children, child: Element, order: Children): Children {
  const before = order.slice(0, order.indexOf(child)).map(keyOf).reverse();
  const neighbour = before.find((key) => children.some((other) => keyOf(other) === key));
  const at = neighbour === undefined ? 0 : children.findIndex((other) => keyOf(other) === neighbour) + 1;
  return [...children.slice(0, at), child, ...children.slice(at)];
}

function keyOf(child: Element): string {
  const { id } = child.attributes;
  return id === undefined ? child.name : `${child.name} ${id}`;
}

function keysOf(children: Children): string[] {
  return children.map(keyOf);
}

/** The children by name and id. Undefined if a key is duplicated. */
function byKey(children: Children): ReadonlyMap<string, Element> | undefined {
  const found = new Map(children.map((child) => [keyOf(child), child]));
  return found.size === children.length ? found : undefined;
}

function equalLists(a: readonly string[], b: readonly string[]): boolean {
  return a.length === b.length && a.every((each, at) => each === b[at]);
}
