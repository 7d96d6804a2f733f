// Computes the nodes and addresses that this node talks to. It has three sources: its configuration file, the roster
// (the replicated node list), and the announcements of other nodes (announced.ts).

import type { Element } from "../../kernel/cib/element.ts";
import type { NodeId } from "../../kernel/membership/view.ts";
import { append } from "../../kernel/objects.ts";
import {
  collide,
  endpointsOf,
  entryOf,
  isSameEntry,
  isSameLinks,
  type Links,
  mergeLists,
  type NodeList,
  votesOf,
} from "../../model/node-list.ts";
import { type NodeLinks, outdatedEntries, replacementOf } from "../../model/records/roster.ts";
import { committedVoters, type Votes } from "../controller/voters.ts";
import { addressesIn, newerAnnouncement, type RosterKnowledge } from "./announced.ts";
import type { Contact } from "./contract.ts";

/**
 * How many removed nodes are told of their removal if they start again. Each stays a peer of the transport for that.
 */
const MAX_NOTIFIED = 16;

export interface ListSources extends RosterKnowledge {
  readonly self: NodeId;
  readonly file: NodeList;
  /** A primary view has seen this version of the roster. Otherwise its log entry may still be discarded. */
  readonly isCommitted: boolean;
  /** False if the network backend has its own node list. */
  readonly takesPeers: boolean;
}

/**
 * The nodes that this node talks to, including itself. Only a committed removal drops a node: an extra peer is
 * harmless, because votes and fencing follow the log, but a missing peer splits the cluster.
 *
 * An entry has the addresses from the file, unless the file is known to be outdated. `contactsOf` adds the others.
 */
export function ownNodes(sources: ListSources): NodeList {
  const { self, file, roster, isCommitted, announced, takesPeers } = sources;
  const listed = roster?.nodes ?? [];
  const outdated = roster === undefined ? [] : outdatedEntries(roster, self);
  // In order of precedence: of two entries that collide, `mergeLists` keeps the first.
  const merged = takesPeers
    ? mergeLists(
        file.filter(({ id }) => id === self),
        newerAnnouncement(sources)?.nodes ?? [],
        listed.filter(({ id }) => outdated.includes(id)),
        file.filter(({ id }) => !(isCommitted && outdated.includes(id))),
        listed,
        announced?.nodes ?? [],
      )
    : mergeLists(file, listed);
  const links = entryOf(file, self)?.links.length;
  return merged
    .filter((node) => node.links.length === links)
    .map((node) => ({ ...node, votes: votesOf(entryOf(listed, node.id) ?? node) }));
}

/** The removed nodes to notify when a datagram arrives from them. */
export function notifiedNodes(
  { roster, takesPeers }: ListSources,
  nodes: NodeList,
  contacts: readonly Contact[],
): NodeList {
  if (roster === undefined || !takesPeers) return [];
  const used = nodes.map((node) => {
    const others = contacts.find((contact) => contact.node === node.id)?.others ?? [];
    return { ...node, links: [node.links, ...others].flat() };
  });
  const isFree = (removed: NodeList[number]) =>
    removed.links.length === nodes[0]?.links.length && !used.some((node) => collide(node, removed));
  return mergeLists(roster.removed.filter(isFree).slice(-MAX_NOTIFIED).reverse());
}

/**
 * The `Contact` (contract.ts) of each node that has further addresses or a replaced machine. Any source may be
 * outdated, so a node binds and dials the addresses of all three.
 */
export function contactsOf(sources: Omit<ListSources, "isCommitted">, nodes: NodeList): Contact[] {
  const { self, file, roster, announced, takesPeers } = sources;
  if (!takesPeers) return [];

  // The source address identifies the sender, so an address belongs to the first node that claims it.
  const owners = new Map<string, NodeId>();
  const sets = new Map<NodeId, Links[]>();
  const claim = ({ node, links }: NodeLinks): boolean => {
    const endpoints = endpointsOf({ links });
    if (entryOf(nodes, node)?.links.length !== links.length) return false;
    if (endpoints.some((endpoint) => (owners.get(endpoint) ?? node) !== node)) return false;
    if (sets.get(node)?.some((other) => isSameLinks(other, links))) return false;

    for (const endpoint of endpoints) owners.set(endpoint, node);
    append(sets, node, links);
    return true;
  };

  const lists = [
    { nodes },
    { nodes: roster?.nodes ?? [], otherLinks: roster?.pendingLinks ?? [] },
    announced ?? { nodes: [] },
    { nodes: file, otherLinks: roster?.formerLinks ?? [] },
  ];
  for (const addresses of lists.flatMap(addressesIn)) claim(addresses);

  const newer = newerAnnouncement(sources);
  return nodes.flatMap(({ id }) => {
    const others = sets.get(id)?.slice(1) ?? [];
    const generations = newer && entryOf(newer.nodes, id) ? newer.generations : roster?.replaced;
    const generation = id === self ? undefined : generations?.find(({ node }) => node === id)?.generation;
    if (generation === undefined) return others.length > 0 ? [{ node: id, others }] : [];

    const replacement = roster && replacementOf(roster, id);
    return [{ node: id, others, generation, ...(replacement && claim(replacement) && { retired: replacement.links }) }];
  });
}

/** The votes by which membership chooses a view. */
export function viewVotes(cib: Element | undefined, nodes: NodeList): Votes {
  return (cib && committedVoters(cib)) ?? new Map(nodes.map((node) => [node.id, votesOf(node)]));
}

export function entriesToWrite({ self, file, roster, isCommitted }: ListSources): NodeId[] {
  if (roster === undefined || !isCommitted) return [];
  return outdatedEntries(roster, self).filter((id) => !isSameEntry(entryOf(file, id), entryOf(roster.nodes, id)));
}
