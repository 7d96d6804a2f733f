// The list of nodes that one node works with, from its file, the roster and what other nodes announce.

import type { NodeId } from "../../kernel/membership/view.ts";
import { collide, entryOf, isSameEntry, mergeLists, type NodeList, votesOf } from "../../model/node-list.ts";
import { outdatedEntries, type Roster } from "../../model/records/roster.ts";
import type { Announcement } from "./contract.ts";

/** Removed nodes that are notified when they start again; each is a peer of the transport. */
const MAX_NOTIFIED = 16;

export interface ListSources {
  readonly self: NodeId;
  readonly file: NodeList;
  readonly roster: Roster | undefined;
  /** Outside of a primary view, the last entries of a log may still be discarded. */
  readonly isCommitted: boolean;
  readonly announced: Announcement | undefined;
  readonly takesPeers: boolean;
}

/**
 * The nodes to talk to. Talking to one too many does no harm, because votes and fencing follow the log; one too few keeps this node or
 * the other out. So a node is dropped only by a committed removal. Addresses come from the file, unless it is known to be outdated.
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

/** The removed nodes that this node notifies when it receives from them. */
export function notifiedNodes({ roster, takesPeers }: ListSources, nodes: NodeList): NodeList {
  if (roster === undefined || !takesPeers) return [];
  const isFree = (one: NodeList[number]) =>
    one.links.length === nodes[0]?.links.length && !nodes.some((node) => collide(node, one));
  return mergeLists(roster.removed.filter(isFree).slice(-MAX_NOTIFIED).reverse());
}

/** The entries that this node has to rewrite in its file. */
export function entriesToWrite({ self, file, roster, isCommitted }: ListSources): NodeId[] {
  if (roster === undefined || !isCommitted) return [];
  return outdatedEntries(roster, self).filter((id) => !isSameEntry(entryOf(file, id), entryOf(roster.nodes, id)));
}
