// Accessors and paths for the status section of a CIB. model/history/entries.ts reads the histories.

import { childNamed, childrenNamed, type Element } from "../../kernel/cib/element.ts";
import { stepOf } from "../../kernel/cib/version.ts";
import type { CibPath } from "../../kernel/messages.ts";
import { memoize } from "../../kernel/objects.ts";
import { sameText } from "../values/text.ts";
import { incrementalFilter } from "./incremental-filter.ts";

export const TICKETS: CibPath = [{ name: "status" }, { name: "tickets" }];

export function nodeStatePath(id: string): CibPath {
  return [{ name: "status" }, { name: "node_state", id }];
}

export function nodeStates(cib: Element): readonly Element[] {
  return childrenNamed(childNamed(cib, "status"), "node_state");
}

/** A query for the node states that match, for callers that ask after every change of the status. */
export function nodeStatesWhere(matches: (state: Element) => boolean): (cib: Element) => readonly Element[] {
  const filter = incrementalFilter((child) => child.name === "node_state" && matches(child));
  return (cib) => filter(childNamed(cib, "status")?.children ?? []);
}

/** The id of a remote node is its name. */
export function nodeState(cib: Element, id: string): Element | undefined {
  return childNamed(childNamed(cib, "status"), "node_state", id);
}

/** Finds a node's state by its name, ignoring case. */
export function findNodeState(cib: Element, name: string): Element | undefined {
  return nodeStates(cib).find(({ attributes }) => sameText(attributes["uname"], name));
}

/** The sets of transient attributes in a <node_state>. */
export function transientSets(state: Element | undefined): readonly Element[] {
  return childrenNamed(childNamed(state, "transient_attributes"), "instance_attributes");
}

const pairsByName = memoize((attributes: Element): ReadonlyMap<string | undefined, Element> => {
  const pairs = childrenNamed(attributes, "instance_attributes").flatMap((set) => childrenNamed(set, "nvpair"));
  return new Map(pairs.reverse().map((pair) => [pair.attributes["name"], pair]));
});

/** The first pair of that name among the transient attributes of a node. */
export function transientPair(state: Element | undefined, name: string): Element | undefined {
  const attributes = childNamed(state, "transient_attributes");
  return attributes && pairsByName(attributes).get(name);
}

/** The resource histories of all nodes, each with the path at which it can be edited. */
export function historyPlaces(cib: Element): { nodeName: string; history: Element; path: CibPath }[] {
  return nodeStates(cib).flatMap((state) => {
    const lrm = childNamed(state, "lrm");
    const list = childNamed(lrm, "lrm_resources");
    if (lrm === undefined || list === undefined) return [];

    const nodeName = state.attributes["uname"] ?? "";
    const parent = [{ name: "status" }, ...[state, lrm, list].map(stepOf)];
    return list.children.map((history) => ({ nodeName, history, path: [...parent, stepOf(history)] }));
  });
}

export function ticketStates(cib: Element): readonly Element[] {
  return childrenNamed(childNamed(childNamed(cib, "status"), "tickets"), "ticket_state");
}
