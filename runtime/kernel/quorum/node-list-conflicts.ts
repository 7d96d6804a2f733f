// Detects conflicting node lists in the members' configuration files.
//
// Nodes address each other by id, but fence devices use names: a file with two names swapped would get a healthy node
// fenced. So members exchange their lists during formation, and one that maps an id or a name differently leaves. An
// extra or missing node is no conflict, because files are updated one at a time. Every member reaches the same result.

import type { NodeId } from "../membership/view.ts";
import type { QuorumNode } from "./types.ts";

export interface NodeList {
  readonly member: NodeId;
  /** The member is in the chain of primary views already, so joining nodes must match its list. */
  readonly runs: boolean;
  readonly nodes: readonly Named[];
}

type Named = Pick<QuorumNode, "id" | "name" | "place">;

/** A member with a conflicting list, and one entry that shows the conflict. */
export interface NodeListConflict {
  readonly member: NodeId;
  readonly entry: Named;
  /** The prevailing members, and their entry. */
  readonly others: readonly NodeId[];
  readonly theirs: Named;
}

export function formatNodeList(nodes: readonly Named[]): string {
  return nodes.map(({ id, name }) => `${id}:${name}`).join(" ");
}

/** The inverse of `formatNodeList`. Ignores malformed entries. */
export function parseNodeList(text: string): Named[] {
  return [...text.matchAll(/(?:^| )(\d{1,10}):([^ ]+)/g)].map(([, id, name]) => ({ id: Number(id), name: name ?? "" }));
}

/** The members that must leave. Running members prevail, then the largest consistent group, then the lowest ids. */
export function findConflicts(lists: readonly NodeList[]): NodeListConflict[] {
  const agreeing = (one: NodeList) => lists.filter((other) => contradiction(one, other) === undefined).length;
  const ranked = lists.map((list) => ({ list, agreeing: agreeing(list) }));
  ranked.sort(
    (a, b) => Number(b.list.runs) - Number(a.list.runs) || b.agreeing - a.agreeing || a.list.member - b.list.member,
  );
  const consistent: NodeList[] = [];
  const conflicts: NodeListConflict[] = [];
  for (const { list } of ranked) {
    const found = list.runs ? undefined : firstContradiction(list, consistent);
    if (found === undefined) consistent.push(list);
    else conflicts.push({ member: list.member, ...found });
  }
  return conflicts.map((conflict) => ({
    ...conflict,
    others: consistent
      .filter(({ nodes }) => nodes.some((node) => isSame(node, conflict.theirs)))
      .map(({ member }) => member),
  }));
}

function firstContradiction(list: NodeList, others: readonly NodeList[]): Omit<NodeListConflict, "member"> | undefined {
  for (const other of others) {
    const found = contradiction(list, other);
    if (found !== undefined) return { ...found, others: [other.member] };
  }
  return undefined;
}

function contradiction(one: NodeList, other: NodeList): Pick<NodeListConflict, "entry" | "theirs"> | undefined {
  for (const entry of one.nodes) {
    const theirs = other.nodes.find(
      (node) => !isSame(node, entry) && (node.id === entry.id || node.name === entry.name),
    );
    if (theirs !== undefined) return { entry, theirs };
  }
  return undefined;
}

function isSame(a: Named, b: Named): boolean {
  return a.id === b.id && a.name === b.name;
}

/** The message for the conflicting node. */
export function formatOwnConflict({ entry, theirs, others }: NodeListConflict, nameOf: (id: NodeId) => string): string {
  const place = entry.place === undefined ? "" : ` (${entry.place})`;
  const files = `${others.length === 1 ? "the file" : "the files"} of ${others.map(nameOf).join(", ")}`;
  return (
    `This node's configuration file says that id ${entry.id} is ${entry.name}${place}, but ${files} that id ${theirs.id} is ${theirs.name}. ` +
    `The wrong node could be fenced, so this node stops; the others continue. ` +
    `Make "nodes" the same in the configuration file of every node, then start it again.`
  );
}

/** The message for the other members. */
export function formatPeerConflict({ member, entry, theirs }: NodeListConflict): string {
  return (
    `The configuration file of the node with id ${member} says that id ${entry.id} is ${entry.name}, but here id ${theirs.id} is ${theirs.name}. ` +
    `That node must not join. Make "nodes" the same in the configuration file of every node, then start that node again.`
  );
}
