// Reverts one configuration change while keeping later ones, by a three-way merge. The change leads from `before` to `after`, later changes from `after` to
// `now`. On any conflict the whole undo is refused, with the conflicting paths.

import { diffElements } from "../../kernel/cib/diff.ts";
import { type Element, sameElement, sameElements, withAttributes, withChildren } from "../../kernel/cib/element.ts";
import { formatPath, stepOf } from "../../kernel/cib/version.ts";
import type { CibEdit, CibPath } from "../../kernel/messages.ts";
import { keepDrbdFences } from "../records/drbd-fences.ts";
import {
  keepSafetyState,
  PLUGIN_LOCK,
  recordEdits,
  type SafetyRecord,
  safetyChanges,
} from "../records/safety-state.ts";
import { type EditResult, plan, resourcePlaces } from "./plan.ts";
import { isStopped } from "./resource.ts";

const MAX_CONFLICTS_SHOWN = 5;
/** Root attributes that every change updates. */
const STAMPS: ReadonlySet<string> = new Set([
  "epoch",
  "num_updates",
  "cib-last-written",
  "update-origin",
  "update-client",
  "update-user",
  "have-quorum",
  "dc-uuid",
]);

export interface UndoTrees {
  readonly before: Element;
  readonly after: Element;
  readonly now: Element;
}

/** No edits if the change is already reverted. Refused if later changes conflict with it. */
export function undoEdits(number: number, { before, after, now }: UndoTrees): EditResult {
  const conflicts: string[] = [];
  const attributes = mergeAttributes([without(after), without(before), without(now)], [], conflicts);
  const [was, created, runs] = [before, after, now].map((tree) => tree.children.find(isConfiguration));
  if (was === undefined || created === undefined || runs === undefined) {
    return {
      refused: `One of the documents around change ${number} has no configuration, so it cannot be undone.`,
    };
  }
  const merged = merge(created, was, runs, [stepOf(runs)], conflicts);
  if (attributes["admin_epoch"] !== undefined) {
    return { refused: `Change ${number} has raised admin_epoch, which never goes back. Nothing was changed.` };
  }
  if (conflicts.length > 0) return { refused: conflictText(number, conflicts), code: "overlap" };
  const edits: CibEdit[] = [];
  if (Object.keys(attributes).length > 0) edits.push({ edit: "set", path: [], attributes });
  const safe = keepSafetyState(withChildren(now, [merged]), now, isLock);
  const { cib, kept: fences } = keepDrbdFences(safe.cib, now);
  const kept = [...safe.kept, ...fences];
  const [wanted = runs] = cib.children;
  if (diffElements(runs, wanted).length > 0)
    edits.push({ edit: "replace-configuration", element: wanted }, ...lockEdits(now, cib));
  if (edits.length > 0) return plan(edits, `Change ${number} is undone.`, disabledNotes(now, cib));
  if (kept.length === 0) return plan([], `Nothing of change ${number} is left to undo.`);
  return {
    code: "protected",
    refused: `Change ${number} cannot be undone: it only changed records that the cluster keeps itself (${kept.join(", ")}).`,
  };
}

/** A deletion first disables the resource, in a change of its own. */
function disabledNotes(now: Element, next: Element): string[] {
  const present = resourcePlaces(now);
  return [...resourcePlaces(next)]
    .filter(([id, { element }]) => !present.has(id) && isStopped(element))
    .map(([id]) => `"${id}" comes back disabled. To enable it: systole resource start ${id}`);
}

function isLock({ kind }: SafetyRecord): boolean {
  return kind === PLUGIN_LOCK;
}

/** Replacing the configuration never changes the plugin lock, so its entries are edited individually. */
function lockEdits(now: Element, wanted: Element): CibEdit[] {
  const { from, to } = safetyChanges(now, wanted);
  return recordEdits(wanted, from, to);
}

function isConfiguration(child: Element): boolean {
  return child.name === "configuration";
}

function without(cib: Element): Readonly<Record<string, string>> {
  return Object.fromEntries(Object.entries(cib.attributes).filter(([name]) => !STAMPS.has(name)));
}

function conflictText(number: number, conflicts: readonly string[]): string {
  const shown = conflicts.slice(0, MAX_CONFLICTS_SHOWN).join("; ");
  const more =
    conflicts.length > MAX_CONFLICTS_SHOWN ? ` and ${conflicts.length - MAX_CONFLICTS_SHOWN} more places` : "";
  return (
    `Change ${number} cannot be undone by itself, so nothing was changed: what it touched was changed again since (${shown}${more}). ` +
    `See "systole cib history", undo the later changes first, or edit the configuration.`
  );
}

/** Applies the difference between `from` and `to` to `now`. Returns `now` itself if there is none. */
function merge(from: Element, to: Element, now: Element, path: CibPath, conflicts: string[]): Element {
  if (from === to) return now;
  const set = mergeAttributes([from.attributes, to.attributes, now.attributes], path, conflicts);
  const children = mergeChildren([from.children, to.children, now.children], path, conflicts);
  const changes = Object.fromEntries(Object.entries(set).map(([name, value]) => [name, value ?? undefined]));
  const marked = Object.keys(set).length > 0 ? withAttributes(now, changes) : now;
  return children === now.children ? marked : { ...marked, children };
}

type Attributes = Readonly<Record<string, string>>;

function mergeAttributes(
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
  conflicts: string[],
): Children {
  if (from === to || sameElements(from, to) || sameElements(now, to)) return now;
  const [fromByKey, toByKey, nowByKey] = [byKey(from), byKey(to), byKey(now)];
  if (fromByKey === undefined || toByKey === undefined || nowByKey === undefined) {
    // Siblings without distinct keys are merged as a unit.
    if (sameElements(now, from)) return to;
    conflicts.push(`the children of ${formatPath(path)}`);
    return now;
  }
  const kept: Element[] = [];
  for (const child of now) {
    const key = keyOf(child);
    const [was, wanted] = [fromByKey.get(key), toByKey.get(key)];
    const here = [...path, stepOf(child)];
    if (was === undefined) {
      if (wanted !== undefined && !sameElement(child, wanted)) conflicts.push(formatPath(here));
      kept.push(child);
    } else if (wanted === undefined) {
      if (!sameElement(child, was)) conflicts.push(formatPath(here));
    } else kept.push(merge(was, wanted, child, here, conflicts));
  }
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

/** Restores the order of moved children, unless they have been moved again since. */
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
  const [was, wanted, is] = [order(from), order(to), order(now)];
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

/** Undefined if a key is duplicated. */
function byKey(children: Children): ReadonlyMap<string, Element> | undefined {
  const found = new Map(children.map((child) => [keyOf(child), child]));
  return found.size === children.length ? found : undefined;
}

function equalLists(a: readonly string[], b: readonly string[]): boolean {
  return a.length === b.length && a.every((each, at) => each === b[at]);
}
