// Edits of a CIB's status section: node states, transient attributes and tickets.

import { childNamed, type Element, element, sameKey, withAttributes, withChildren } from "../../kernel/cib/element.ts";
import { versionOf, withVersion } from "../../kernel/cib/version.ts";
import { filterChildren, findConfiguredNode } from "../../model/cib/sections.ts";
import { findNodeState, transientSets } from "../../model/cib/status-section.ts";

export { findNodeState };

type Edit = (element: Element) => Element;
type Attributes = Readonly<Record<string, string | undefined>>;

/** Marks the elements that a simulation wrote. */
export const ORIGIN = { "crm-debug-origin": "systole simulate" } as const;

export const NODE_UP = { in_ccm: "true", crmd: "online", join: "member", expected: "member" } as const;
export const NODE_DOWN = { in_ccm: "false", crmd: "offline", join: "down", expected: "down" } as const;

/** Edits the first child that matches. If there is none, `fresh` is edited and appended. */
export function editChild(parent: Element, matches: (child: Element) => boolean, fresh: Element, edit: Edit): Element {
  const found = parent.children.find(matches);
  if (found === undefined) return withChildren(parent, [...parent.children, edit(fresh)]);
  return withChildren(parent, parent.children.with(parent.children.indexOf(found), edit(found)));
}

/** Edits the descendant that is reached by the names in `path`. The elements of `path` stand in for missing ones. */
export function editBelow(parent: Element, path: readonly Element[], edit: Edit): Element {
  const [step, ...rest] = path;
  if (step === undefined) return edit(parent);
  const hasName = ({ name }: Element): boolean => name === step.name;
  return editChild(parent, hasName, step, (child) => editBelow(child, rest, edit));
}

/** Merges `update` into the child with its name and id, or appends it. */
export function withMerged(parent: Element, update: Element): Element {
  const isSame = (child: Element) => sameKey(child, update);
  return editChild(parent, isSame, update, (child) => withAttributes(child, update.attributes));
}

/** Gives an edited CIB the version that follows that of `before`, so that a saved one counts as newer. */
export function asSuccessor(before: Element, edited: Element): Element {
  if (edited === before) return before;
  const version = versionOf(before);
  return childNamed(edited, "configuration") === childNamed(before, "configuration")
    ? withVersion(edited, { ...version, numUpdates: version.numUpdates + 1 })
    : withVersion(edited, { ...version, epoch: version.epoch + 1, numUpdates: 0 });
}

const STATUS = element("status");

/** Changes nothing if the node has no state. */
export function editNodeState(cib: Element, node: string, edit: Edit): Element {
  const state = findNodeState(cib, node);
  if (state === undefined) return cib;
  return editBelow(cib, [STATUS], (status) => editChild(status, (child) => child === state, state, edit));
}

/** Adds a node_state if the node has none. `id` is for a node that is not configured, such as a remote one. */
export function withNodeState(cib: Element, node: string, id = node): Element {
  if (findNodeState(cib, node) !== undefined) return cib;
  const state = element("node_state", { id: findConfiguredNode(cib, node)?.attributes["id"] ?? id, uname: node });
  return editBelow(cib, [STATUS], (status) => withMerged(status, state));
}

export function withMembership(cib: Element, node: string, membership: Attributes): Element {
  return editNodeState(cib, node, (state) => withAttributes(state, { ...membership, ...ORIGIN }));
}

/** Marks a node as cleanly down, without history or transient attributes. */
export function withNodeDown(cib: Element, node: string): Element {
  const isKept = ({ name }: Element): boolean => name !== "lrm" && name !== "transient_attributes";
  return editNodeState(withMembership(cib, node, NODE_DOWN), node, (state) => filterChildren(state, isKept));
}

export function withTicket(cib: Element, id: string, changes: Attributes): Element {
  const ticket = element("ticket_state", { id, ...changes });
  return editBelow(cib, [STATUS, element("tickets")], (tickets) => withMerged(tickets, ticket));
}

/** Sets a value in an attribute set. A new pair's id is derived from that of the set. */
export function withPair(set: Element, name: string, value: string): Element {
  const id = `${set.attributes["id"]}-${name}`.replace(/^[^A-Za-z_]/, "_").replace(/[^\w.:-]/g, ".");
  const hasName = (child: Element): boolean => child.name === "nvpair" && child.attributes["name"] === name;
  return editChild(set, hasName, element("nvpair", { id, name }), (pair) => withAttributes(pair, { value }));
}

export function transientAttribute(state: Element, name: string): string | undefined {
  const [set] = transientSets(state);
  return set?.children.find(({ attributes }) => attributes["name"] === name)?.attributes["value"];
}

export function withTransientAttribute(state: Element, name: string, value: string): Element {
  const { id } = state.attributes;
  const path = [element("transient_attributes", { id }), element("instance_attributes", { id })];
  return editBelow(state, path, (set) => withPair(set, name, value));
}

/** Removes the matching <nvpair> elements at any depth. */
export function withoutPairs(parent: Element, matches: (name: string) => boolean): Element {
  const kept = parent.children.filter(
    ({ name, attributes }) => name !== "nvpair" || !matches(attributes["name"] ?? ""),
  );
  return withChildren(
    parent,
    kept.map((child) => withoutPairs(child, matches)),
  );
}
