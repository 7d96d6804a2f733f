// The list of nodes: ids, names, votes and addresses. Configuration files, the roster in the CIB and messages share
// this form.

import type { Static } from "typebox";
import * as Type from "typebox";
import type { NodeId } from "../kernel/membership/view.ts";
import { closed } from "./values/schema.ts";
import { sameText } from "./values/text.ts";

export const MAX_NODES = 64;
const MAX_LINKS = 8;

/** The pattern for names of clusters, nodes and plugins. */
export const NAME = "^[A-Za-z0-9]([A-Za-z0-9._-]{0,62}[A-Za-z0-9])?$";
export const NAME_RULE = 'up to 64 letters, digits, ".", "_" and "-", with a letter or digit at both ends';

export const nodeEntrySchema = closed({
  id: Type.Integer({ minimum: 1, maximum: 2 ** 31 - 1 }),
  name: Type.String({ pattern: NAME }),
  votes: Type.Optional(Type.Integer({ minimum: 0, maximum: 100 })),
  links: Type.Array(
    closed({ address: Type.String({ minLength: 1 }), port: Type.Integer({ minimum: 1, maximum: 65_535 }) }),
    { minItems: 1, maxItems: MAX_LINKS },
  ),
});

export const nodeListSchema = Type.Array(nodeEntrySchema, { minItems: 1, maxItems: MAX_NODES });

export type NodeEntry = Static<typeof nodeEntrySchema>;
export type NodeList = NodeEntry[];
export type Links = NodeEntry["links"];
export type Link = Links[number];

export function entryOf(nodes: readonly NodeEntry[], id: NodeId): NodeEntry | undefined {
  return nodes.find((node) => node.id === id);
}

export function votesOf({ votes = 1 }: NodeEntry): number {
  return votes;
}

export function endpointsOf({ links }: { readonly links: Readonly<Links> }): string[] {
  return links.map(({ address, port }) => `${address} port ${port}`);
}

/** `192.0.2.1:7405` or `[2001:db8::1]:7405`. */
export function transportAddress({ address, port }: Link): string {
  return `${address.includes(":") ? `[${address}]` : address}:${port}`;
}

function isSameLink(a: Link, b: Link | undefined): boolean {
  return a.port === b?.port && a.address === b.address;
}

export function isSameLinks(a: Readonly<Links>, b: Readonly<Links>): boolean {
  return a.length === b.length && a.every((link, index) => isSameLink(link, b[index]));
}

/** Two absent entries are the same, too. */
export function isSameEntry(a: NodeEntry | undefined, b: NodeEntry | undefined): boolean {
  if (a === undefined || b === undefined) return a === b;
  return a.id === b.id && a.name === b.name && votesOf(a) === votesOf(b) && isSameLinks(a.links, b.links);
}

export function isSameList(a: readonly NodeEntry[], b: readonly NodeEntry[]): boolean {
  return a.length === b.length && a.every((node) => isSameEntry(node, entryOf(b, node.id)));
}

/** True if two entries share the id, the name or an endpoint. */
export function collide(a: NodeEntry, b: NodeEntry): boolean {
  if (a.id === b.id || a.name === b.name) return true;
  return a.links.some((link) => b.links.some((other) => isSameLink(link, other)));
}

type NamedNode = Pick<NodeEntry, "id" | "name">;

/** Another node whose name differs only in case. The CIB and the fence devices cannot tell the two apart. */
export function caseTwinOf(nodes: readonly NamedNode[], { id, name }: NamedNode): NamedNode | undefined {
  return nodes.find((other) => other.id !== id && other.name !== name && sameText(other.name, name));
}

/** The entries of all lists, sorted by id. Of entries that collide, the one from the earlier list stays. */
export function mergeLists(...lists: readonly (readonly NodeEntry[])[]): NodeList {
  const merged: NodeList = [];
  for (const node of lists.flat()) if (!merged.some((other) => collide(node, other))) merged.push(node);
  return merged.sort((a, b) => a.id - b.id);
}
