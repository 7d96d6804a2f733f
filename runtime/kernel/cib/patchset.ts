// Creates and applies patchsets in terms of Pacemaker's <diff format="2">.
//
// As in Pacemaker, deletions and attribute changes come first, then creations and moves ordered by their position in
// the resulting document. Applying is atomic, because the old tree is never modified.

import type { CibChange, Patchset, PathStep } from "../messages.ts";
import { indexOfChild, spliceChildren } from "./child-index.ts";
import { diffAttributes, diffElements } from "./diff.ts";
import type { Element } from "./element.ts";
import { withAttributes } from "./element.ts";
import { compareVersions, durableDocument, formatPath, formatVersion, isDurablePath, versionOf } from "./version.ts";

export function makePatchset(before: Element, after: Element): Patchset {
  return { source: versionOf(before), target: versionOf(after), changes: diffElements(before, after) };
}

/** Like `makePatchset`, when the changes below the root are already known. */
export function stampPatchset(before: Element, after: Element, changes: readonly CibChange[]): Patchset {
  const below = changes.filter((change) => change.operation !== "modify" || change.path.length > 0);
  const root = diffAttributes([], before, after);
  return {
    source: versionOf(before),
    target: versionOf(after),
    changes: root === undefined ? below : [root, ...below],
  };
}

export type PatchResult =
  | { readonly ok: true; readonly cib: Element }
  | { readonly ok: false; readonly code: "version" | "path"; readonly reason: string };

/** Applies a patchset. Fails if its source version differs from that of `cib`, or a path does not exist. */
export function applyPatchset(cib: Element, patchset: Patchset): PatchResult {
  const version = versionOf(cib);
  if (compareVersions(version, patchset.source) !== 0) {
    const have = formatVersion(version);
    const want = formatVersion(patchset.source);
    return {
      ok: false,
      code: "version",
      reason: `The patchset is for version ${want}; this is ${have}. Fetch it whole.`,
    };
  }
  const result = applyNode(cib, groupByPath(patchset.changes), undefined);
  if (typeof result === "string") return { ok: false, code: "path", reason: result };
  if (compareVersions(versionOf(result), patchset.target) !== 0) {
    const have = formatVersion(versionOf(result));
    const want = formatVersion(patchset.target);
    return {
      ok: false,
      code: "version",
      reason: `The patchset promises version ${want} but leads to ${have}. Fetch it whole.`,
    };
  }
  return { ok: true, cib: result };
}

/** The part that affects the durable document (see version.ts). */
export function durablePart(patchset: Patchset): Patchset {
  const changes: CibChange[] = [];
  for (const change of patchset.changes) {
    if (!isDurableChange(change)) continue;
    if (change.operation === "modify" && change.path.length === 0) {
      const { num_updates: _counted, ...set } = change.set;
      changes.push({ ...change, set });
    } else {
      changes.push(change);
    }
  }
  return {
    source: { ...patchset.source, numUpdates: 0 },
    target: { ...patchset.target, numUpdates: 0 },
    changes,
  };
}

/** True if the change touches anything outside the status section. */
export function isDurableChange(change: CibChange): boolean {
  if (change.path.length === 0 && change.operation === "create") return change.element.name !== "status";
  return isDurablePath(change.path);
}

const VERSION_ATTRIBUTES = ["admin_epoch", "epoch", "num_updates"];

/** True if the patchset leaves the durable document as it is. */
export function isStatusOnly({ source, target, changes }: Patchset): boolean {
  const setsVersion = (change: CibChange) =>
    change.operation === "modify" &&
    change.path.length === 0 &&
    change.unset.length === 0 &&
    Object.keys(change.set).every((name) => VERSION_ATTRIBUTES.includes(name));
  const keepsEpoch = source.adminEpoch === target.adminEpoch && source.epoch === target.epoch;
  return keepsEpoch && changes.every((change) => !isDurableChange(change) || setsVersion(change));
}

/**
 * Whether the durable part of a patchset that fits `cib` also fits its durable document. Only the changes to the root
 * and its list of children are tried, because the configuration is the same in both.
 */
export function fitsDurableDocument(cib: Element, patchset: Patchset): boolean {
  const isAtRoot = ({ path, operation }: CibChange) =>
    path.length === 0 || (path.length === 1 && (operation === "delete" || operation === "move"));
  const atRoot = durablePart({ ...patchset, changes: patchset.changes.filter(isAtRoot) });
  return applyPatchset(durableDocument(cib), atRoot).ok;
}

/** The changes to one element and its descendants. */
interface PatchNode {
  modify?: Extract<CibChange, { operation: "modify" }>;
  deleted?: boolean;
  moveTo?: number;
  readonly creates: Extract<CibChange, { operation: "create" }>[];
  readonly below: { readonly step: PathStep; readonly node: PatchNode }[];
}

function emptyNode(): PatchNode {
  return { creates: [], below: [] };
}

/** Above this many changed children, lookups use a map. */
const FEW_CHILDREN = 8;

function groupByPath(changes: readonly CibChange[]): PatchNode {
  const root = emptyNode();
  const tables = new Map<PatchNode, Map<string, PatchNode>>();
  for (const change of changes) {
    let node = root;
    for (const step of change.path) node = nodeBelow(node, step, tables);
    if (change.operation === "modify") node.modify = change;
    else if (change.operation === "delete") node.deleted = true;
    else if (change.operation === "move") node.moveTo = change.position;
    else node.creates.push(change);
  }
  return root;
}

/** Finds or creates the child node for `step`. */
function nodeBelow(parent: PatchNode, step: PathStep, tables: Map<PatchNode, Map<string, PatchNode>>): PatchNode {
  const { below } = parent;
  if (below.length < FEW_CHILDREN) {
    for (const other of below) if (other.step.name === step.name && other.step.id === step.id) return other.node;
    const node = emptyNode();
    below.push({ step, node });
    return node;
  }
  let table = tables.get(parent);
  if (table === undefined) {
    table = new Map(below.map((other) => [keyOf(other.step), other.node]));
    tables.set(parent, table);
  }
  let node = table.get(keyOf(step));
  if (node === undefined) {
    node = emptyNode();
    table.set(keyOf(step), node);
    below.push({ step, node });
  }
  return node;
}

function keyOf(step: PathStep): string {
  return `${step.name} ${step.id === undefined ? "" : `#${step.id}`}`;
}

/** A path as a linked list from its last step, formatted only on error. */
interface LinkedPath {
  readonly step: PathStep;
  readonly above: LinkedPath | undefined;
}

function formatLinkedPath(linked: LinkedPath | undefined): string {
  const path: PathStep[] = [];
  for (let at = linked; at !== undefined; at = at.above) path.unshift(at.step);
  return formatPath(path);
}

/** Applies the changes to one element and its descendants. Returns an error message if one does not apply. */
function applyNode(target: Element, node: PatchNode, path: LinkedPath | undefined): Element | string {
  let attributes = target.attributes;
  if (node.modify) {
    const changes: Record<string, string | undefined> = { ...node.modify.set };
    for (const name of node.modify.unset) {
      if (attributes[name] === undefined) return `${formatLinkedPath(path)} has no attribute "${name}" to remove.`;
      changes[name] = undefined;
    }
    attributes = withAttributes(target, changes).attributes;
  }
  const { name } = target;
  if (node.below.length === 0 && node.creates.length === 0) return { name, attributes, children: target.children };
  const children = applyBelow(target, node, path);
  return typeof children === "string" ? children : { name, attributes, children };
}

interface Placed {
  readonly position: number;
  readonly child: Element;
}

function applyBelow({ children }: Element, node: PatchNode, path: LinkedPath | undefined): readonly Element[] | string {
  const replaced: [number, Element][] = [];
  const gone = new Set<number>();
  const placed: Placed[] = [];
  for (const { step, node: below } of node.below) {
    const at = indexOfChild(children, step.name, step.id);
    const child = children[at];
    const childPath = { step, above: path };
    if (child === undefined) return `${formatLinkedPath(childPath)} does not exist.`;
    if (below.deleted) {
      for (let one = at; one >= 0; one = indexOfChild(children, step.name, step.id, one + 1)) gone.add(one);
      continue;
    }

    const next = applyNode(child, below, childPath);
    if (typeof next === "string") return next;
    if (below.moveTo === undefined) replaced.push([at, next]);
    else {
      gone.add(at);
      placed.push({ position: below.moveTo, child: next });
    }
  }
  for (const { position, element } of node.creates) placed.push({ position, child: element });

  const changed = replaced.length === 0 ? children : spliceChildren(children, replaced);
  return place(gone.size === 0 ? changed : changed.filter((_, at) => !gone.has(at)), placed, path);
}

/** Inserts created and moved children among the staying ones, at their final positions. May return an error message. */
function place(
  staying: readonly Element[],
  placed: Placed[],
  path: LinkedPath | undefined,
): readonly Element[] | string {
  if (placed.length === 0) return staying;

  placed.sort((a, b) => a.position - b.position);
  let last = -1;
  for (const [count, { position, child }] of placed.entries()) {
    const { id } = child.attributes;
    if (position <= last || position > staying.length + count)
      return `${formatLinkedPath(path)} cannot have ${child.name} ${id ?? ""} at position ${position}.`;
    if (id !== undefined && indexOfChild(staying, child.name, id) >= 0)
      return `${formatLinkedPath(path)} already has ${child.name} ${id}.`;
    last = position;
  }

  if (placed[0]?.position === staying.length)
    return spliceChildren(
      staying,
      [],
      placed.map(({ child }) => child),
    );

  const result: Element[] = [];
  for (const [count, { position, child }] of placed.entries()) {
    for (const stays of staying.slice(result.length - count, position - count)) result.push(stays);
    result.push(child);
  }
  return result.concat(staying.slice(result.length - placed.length));
}
