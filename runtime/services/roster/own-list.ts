// Computes a node's effective node list from its file, the roster and announcements.

import type { NodeId } from "../../kernel/membership/view.ts";
import { given } from "../../kernel/objects.ts";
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
import { linksIn, outdatedEntries, type Roster, replacementOf } from "../../model/records/roster.ts";
import type { Announcement, Contact } from "./contract.ts";

/** Removed nodes that are notified if they start again; each is a peer of the transport. */
const MAX_NOTIFIED = 16;

export interface ListSources {
  readonly self: NodeId;
  readonly file: NodeList;
  readonly roster: Roster | undefined;
  /** Outside a primary view, the last log entries may still be discarded. */
  readonly isCommitted: boolean;
  readonly announced: Announcement | undefined;
  readonly takesPeers: boolean;
}

/**
 * An extra peer is harmless, because votes and fencing follow the log; a missing one splits the cluster. So only a
 * committed removal drops a node. Addresses come from the file, unless it is known to be outdated.
 */
export function ownNodes({ self, file, roster, isCommitted, announced, takesPeers }: ListSources): NodeList {
  const listed = roster?.nodes ?? [];
  const outdated = roster === undefined ? [] : outdatedEntries(roster, self);
  const isNewer = announced !== undefined && announced.version > (roster?.version ?? 0);
  const merged = takesPeers
    ? mergeLists(
        file.filter(({ id }) => id === self),
        isNewer ? announced.nodes : [],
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
export function notifiedNodes({ roster, takesPeers }: ListSources, nodes: NodeList): NodeList {
  if (roster === undefined || !takesPeers) return [];
  const isFree = (one: NodeList[number]) =>
    one.links.length === nodes[0]?.links.length && !nodes.some((node) => collide(node, one));
  return mergeLists(roster.removed.filter(isFree).slice(-MAX_NOTIFIED).reverse());
}

/** For the nodes that have a change of address under way, or a replaced machine. */
export function contactsOf(roster: Roster | undefined, self: NodeId, nodes: NodeList): Contact[] {
  if (roster === undefined) return [];
  const taken = [...nodes.map(({ id, links }) => ({ node: id, links })), ...(roster.pendingLinks ?? [])];

  return nodes.flatMap(({ id, links }) => {
    const foreign = taken.filter(({ node }) => node !== id).flatMap(endpointsOf);
    const isUsable = (other: Links | undefined) =>
      other?.length === links.length &&
      !isSameLinks(other, links) &&
      !endpointsOf({ links: other }).some((one) => foreign.includes(one));

    // This node's file may be ahead of the roster, or behind it.
    const changing = linksIn(roster.pendingLinks, id) ?? linksIn(roster.formerLinks, id);
    const second = changing && [changing, entryOf(roster.nodes, id)?.links].find(isUsable);
    const replacement = id === self ? undefined : replacementOf(roster, id);
    if (second === undefined && replacement === undefined) return [];
    const retired = [replacement?.links].find(isUsable);
    return [{ node: id, ...given({ second, generation: replacement?.generation, retired }) }];
  });
}

export function entriesToWrite({ self, file, roster, isCommitted }: ListSources): NodeId[] {
  if (roster === undefined || !isCommitted) return [];
  return outdatedEntries(roster, self).filter((id) => !isSameEntry(entryOf(file, id), entryOf(roster.nodes, id)));
}
