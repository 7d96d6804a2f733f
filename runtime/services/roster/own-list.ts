// Computes a node's effective node list from its file, the roster and announcements.

import type { NodeId } from "../../kernel/membership/view.ts";
import { collide, entryOf, isSameEntry, mergeLists, type NodeList, votesOf } from "../../model/node-list.ts";
import { outdatedEntries, type Roster } from "../../model/records/roster.ts";
import type { Announcement } from "./contract.ts";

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
 * An extra peer is harmless, because votes and fencing follow the log; a missing one splits the cluster. So only a committed removal drops a node.
 * Addresses come from the file, unless it is known to be outdated.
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

export function entriesToWrite({ self, file, roster, isCommitted }: ListSources): NodeId[] {
  if (roster === undefined || !isCommitted) return [];
  return outdatedEntries(roster, self).filter((id) => !isSameEntry(entryOf(file, id), entryOf(roster.nodes, id)));
}
