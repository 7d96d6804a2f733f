// Announcements and removal notices: how nodes without a common view tell each other of the roster (the replicated node
// list), and whose information wins. See docs/internals/roster.md.
//
// Rosters are ranked by era, then by version. A restore or a recovery begins a new era, and may go back to an older
// version, so the era counts first.

import type { NodeId } from "../../kernel/membership/view.ts";
import type { LogPosition, QuorumState } from "../../kernel/messages.ts";
import { eraOf, isRestored } from "../../kernel/quorum/era.ts";
import { entryOf, isSameLinks, MAX_NODES, mergeLists, type NodeList, transportAddress } from "../../model/node-list.ts";
import type { NodeLinks, Roster } from "../../model/records/roster.ts";

export interface RosterRank {
  readonly era: number;
  /** 0: the sender has no roster, or only a restored one. */
  readonly version: number;
}

/**
 * Tells a node that it was removed. A sender with quorum states no version, and so outranks every version of its era.
 */
export interface RemovalNotice {
  readonly era: number;
  readonly version?: number;
}

export interface Announcement extends RosterRank {
  readonly nodes: NodeList;
  /** Further addresses that these nodes may use. */
  readonly otherLinks?: readonly NodeLinks[];
  /** For each node whose machine was replaced: the number of its current machine (replacement.ts). */
  readonly generations?: readonly { readonly node: NodeId; readonly generation: number }[];
}

export interface RosterKnowledge {
  readonly roster: Roster | undefined;
  /** The era of `roster`. A restored one has none until its era is founded, so it cannot be ranked. */
  readonly era: number | "restored";
  readonly announced: Announcement | undefined;
}

/** The era of this node's roster. An established view shows the best log of its members, even without quorum. */
export function eraOfRoster(position: LogPosition | undefined, established?: QuorumState): RosterKnowledge["era"] {
  if (established?.primary) return eraOf(established.primaryNumber);
  if (position !== undefined && isRestored(position)) return "restored";

  const numbers = established?.view.members.map(({ primaryNumber }) => primaryNumber) ?? [];
  return eraOf(Math.max(position?.adoptedPrimary ?? 0, ...numbers));
}

/** A restored roster ranks lowest, so that a stray restore redirects and stops no node. */
export function rankOf({ roster, era }: RosterKnowledge): RosterRank {
  return era === "restored" ? { era: 0, version: 0 } : { era, version: roster?.version ?? 0 };
}

function compareRanks(a: RosterRank, b: RosterRank): number {
  return a.era - b.era || a.version - b.version;
}

/** The announcement, if it overrides this node's roster. Otherwise it only adds peers and addresses. */
export function newerAnnouncement(known: RosterKnowledge): Announcement | undefined {
  const { announced, era } = known;
  return announced && era !== "restored" && compareRanks(announced, rankOf(known)) > 0 ? announced : undefined;
}

export function isOfLaterEra(known: RosterKnowledge, announcement: Announcement | undefined): boolean {
  return (announcement?.era ?? 0) > rankOf(known).era;
}

export function announcementOf(known: RosterKnowledge, nodes: NodeList): Announcement {
  const { pendingLinks = [], replaced = [] } = known.roster ?? {};
  return {
    ...rankOf(known),
    nodes,
    ...(pendingLinks.length > 0 && { otherLinks: pendingLinks }),
    ...(replaced.length > 0 && { generations: replaced }),
  };
}

/**
 * Merges a received announcement into the stored one. Only a higher rank takes an address away, so a replayed
 * announcement cannot.
 */
export function mergeAnnouncement(known: RosterKnowledge, received: Announcement): Announcement | undefined {
  const { announced } = known;
  if (compareRanks(received, rankOf(known)) < 0) return withRivalNodes(known, received);
  if (announced === undefined) return received;

  const order = known.era === "restored" ? 0 : compareRanks(received, announced);
  if (order !== 0) return order > 0 ? received : announced;

  const nodes = mergeLists(announced.nodes, received.nodes);
  const addresses = addressesIn({ ...announced, nodes });
  const added = addressesIn(received).filter(
    ({ node, links }) => !addresses.some((other) => other.node === node && isSameLinks(other.links, links)),
  );
  const generations = received.generations?.filter(({ node }) => entryOf(announced.nodes, node) === undefined) ?? [];
  return {
    ...announced,
    nodes,
    otherLinks: [...(announced.otherLinks ?? []), ...added].slice(0, MAX_NODES),
    generations: [...(announced.generations ?? []), ...generations].slice(0, MAX_NODES),
  };
}

/**
 * Takes only new nodes and addresses from an announcement of lower rank. Its sender may have a restored roster or a
 * rival era, and only a view that includes the sender's nodes can find that out.
 */
function withRivalNodes(known: RosterKnowledge, received: Announcement): Announcement | undefined {
  const { era, version, nodes } = received;
  // An older roster of the first era is no rival.
  if (era === 0 && version > 0) return known.announced;

  // Another era may also have changed addresses.
  const { lastId = 0, nodes: listed = [] } = known.roster ?? {};
  const isOtherEra = era > 0 && era !== known.era;
  const news = nodes.filter(
    ({ id, links }) => id > lastId || (isOtherEra && !isSameLinks(links, entryOf(listed, id)?.links ?? links)),
  );
  const otherLinks = (isOtherEra && received.otherLinks) || [];
  if (news.length + otherLinks.length === 0) return known.announced;
  return mergeAnnouncement(known, { ...rankOf(known), nodes: news, otherLinks });
}

/** Warns of an absent node whose new address a recovery or a restore may have lost. Such a node cannot join. */
export function lostAddressWarnings(roster: Roster | undefined, { nodes }: Announcement): string[] {
  return nodes.flatMap(({ id, name, links }) => {
    const listed = roster?.missedEra?.includes(id) ? entryOf(roster.nodes, id) : undefined;
    if (listed === undefined || isSameLinks(listed.links, links)) return [];

    const command = `systole member address ${name} ${links.map(transportAddress).join(" ")}`;
    return `A node that has missed a recovery or a restore knows ${name} by another address. If that one is right, run "${command}".`;
  });
}

export function addressesIn({ nodes, otherLinks = [] }: Pick<Announcement, "nodes" | "otherLinks">): NodeLinks[] {
  return [...nodes.map(({ id, links }) => ({ node: id, links })), ...otherLinks];
}

/**
 * Whether this node must obey a notice of its removal. It need not if it may have been added again since, or is newly
 * installed. A notice from a sender with quorum is outranked only by a later era.
 */
export function isRemovalBinding(known: RosterKnowledge, notice: RemovalNotice): boolean {
  if (notice.version !== undefined && (known.roster === undefined || known.era === "restored")) return false;
  const rank = { version: Number.POSITIVE_INFINITY, ...notice };
  return compareRanks(rank, newerAnnouncement(known) ?? rankOf(known)) >= 0;
}
