// Detects CIB changes that the coordinator did not make, which invalidate its plan. Shared subtrees are skipped.

import { type Element, sameAttributes, sameKey } from "../../../kernel/cib/element.ts";
import { stepOf } from "../../../kernel/cib/version.ts";
import type { CibPath } from "../../../kernel/messages.ts";
import { hasPassiveAttributes, withoutPassiveAttributes } from "../../../model/passive-attributes.ts";
import { remoteKeyName } from "../../../model/records/cluster-secrets.ts";
import { BINDING_PREFIX } from "../../../model/records/data-bindings.ts";
import { PARAMETERS_PREFIX } from "../../../model/records/renamed-parameters.ts";
import { CLUSTER_SECRET } from "../../../model/records/safety-state.ts";

/** The attributes of <cib> on which no plan depends. */
const BOOKKEEPING = new Set([
  "epoch",
  "num_updates",
  "cib-last-written",
  "update-origin",
  "update-client",
  "update-user",
  "crm_feature_set",
  "dc-uuid",
]);

/** Prefix of Systole's own properties and of operators' notes, on which no plan depends. */
const OWN_PROPERTY = "systole-";
/**
 * Prefixes of the `systole-` properties on which a plan does depend: the records of agents' parameters, the data
 * bindings, and the keys of remote nodes, without which a guest has no connection.
 */
const PLANNED_WITH = [PARAMETERS_PREFIX, BINDING_PREFIX, `${CLUSTER_SECRET.name}${remoteKeyName("")}`];
const PROPERTIES = "cluster_property_set";

/**
 * The path of the first change that `expected` (`before` plus the coordinator's edits) does not explain. Edits that are
 * still missing are ignored.
 */
export function unexpectedChange(before: Element, after: Element, expected: Element): CibPath | undefined {
  return differenceIn(before, after, expected, after)?.slice(1);
}

/** Returns a path starting at `after`, whose root is `cib`. */
function differenceIn(before: Element, after: Element, expected: Element, cib: Element): CibPath | undefined {
  if (before === after || after === expected) return undefined;
  if (hasOtherAttributes(before, after, expected, after === cib)) return [stepOf(after)];
  if (before.children === after.children) return undefined;
  if (after.name === "node_state" && [before, after].some((state) => hasPassiveAttributes(state, cib))) {
    const without = (state: Element) => withoutPassiveAttributes(state, cib);
    return differenceIn(without(before), without(after), without(expected), cib);
  }
  const count = alignedCount(before, after, expected);
  const below =
    differenceInPlace(before, after, expected, count, cib) ?? differenceFrom(before, after, expected, count, cib);
  return below && [stepOf(after), ...below];
}

function hasOtherAttributes(before: Element, after: Element, expected: Element, isRoot: boolean): boolean {
  if (before.attributes === after.attributes) return false;
  const differs = (name: string): boolean => {
    const value = after.attributes[name];
    if (value === before.attributes[name] || value === expected.attributes[name]) return false;
    return !(isRoot && BOOKKEEPING.has(name));
  };
  for (const name in after.attributes) if (differs(name)) return true;
  for (const name in before.attributes) if (differs(name)) return true;
  return false;
}

/** Length of the common prefix of the three child lists, by name and id. */
function alignedCount(before: Element, after: Element, expected: Element): number {
  const other = after.children.findIndex(
    (child, at) => !sameKey(child, before.children[at]) || !sameKey(child, expected.children[at]),
  );
  return other < 0 ? after.children.length : other;
}

/** Compares the first `count` children, which have the same positions in all three trees. */
function differenceInPlace(
  before: Element,
  after: Element,
  expected: Element,
  count: number,
  cib: Element,
): CibPath | undefined {
  // Hot path: allocates nothing for unchanged siblings.
  for (let at = 0; at < count; at += 1) {
    const child = after.children[at];
    const old = before.children[at];
    const wanted = expected.children[at];
    if (child === undefined || old === undefined || wanted === undefined || old === child || wanted === child) continue;
    if (after.name === PROPERTIES && isOwnProperty(old) && isOwnProperty(child)) continue;
    const difference = differenceIn(old, child, wanted, cib);
    if (difference !== undefined) return difference;
  }
  return undefined;
}

/** Compares the remaining children by name and id, because some were added, removed or reordered. */
function differenceFrom(
  before: Element,
  after: Element,
  expected: Element,
  from: number,
  cib: Element,
): CibPath | undefined {
  if (before.children.length === from && after.children.length === from) return undefined;

  const beforeChildren = indexed(before, from);
  const afterChildren = indexed(after, from);
  const expectedChildren = indexed(expected, from);

  for (const [key, child] of afterChildren) {
    const old = beforeChildren.get(key);
    const wanted = expectedChildren.get(key);
    if (old === child || wanted === child) continue;
    if (after.name === PROPERTIES && isOwnProperty(old ?? child) && isOwnProperty(child)) continue;
    if (old !== undefined) {
      const difference = differenceIn(old, child, wanted ?? old, cib);
      if (difference !== undefined) return difference;
    } else if (wanted === undefined || !sameTree(child, wanted)) {
      return [stepOf(child)];
    }
  }

  for (const [key, child] of beforeChildren) {
    if (after.name === PROPERTIES && isOwnProperty(child)) continue;
    if (!afterChildren.has(key) && expectedChildren.has(key)) return [stepOf(child)];
  }

  return undefined;
}

function isOwnProperty(pair: Element): boolean {
  const { name = "" } = pair.attributes;
  return pair.name === "nvpair" && name.startsWith(OWN_PROPERTY) && !PLANNED_WITH.some((one) => name.startsWith(one));
}

function sameTree(one: Element, other: Element): boolean {
  if (one === other) return true;
  if (one.name !== other.name || !sameAttributes(one, other)) return false;
  if (one.children.length !== other.children.length) return false;
  const others = indexed(other);
  for (const [key, child] of indexed(one)) {
    const match = others.get(key);
    if (match === undefined || !sameTree(child, match)) return false;
  }
  return true;
}

/** Children by name and id; duplicates are numbered. */
function indexed(parent: Element, from = 0): Map<string, Element> {
  const map = new Map<string, Element>();
  for (const child of parent.children.slice(from)) {
    const key = labelOf(child);
    let unique = key;
    for (let copy = 2; map.has(unique); copy++) unique = `${key}#${copy}`;
    map.set(unique, child);
  }
  return map;
}

function labelOf(one: Element): string {
  const { id } = one.attributes;
  return id === undefined ? one.name : `${one.name}[${id}]`;
}
