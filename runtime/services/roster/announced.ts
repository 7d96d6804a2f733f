// Announcements and removal notices: what nodes without a common view tell each other of the roster, and whose word
// counts. A later era outranks any version, because a restore or a recovery may go back to an older roster.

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

/** A sender with quorum states no version. */
export interface RemovalNotice {
  readonly era: number;
  readonly version?: number;
}

export interface Announcement extends RosterRank {
  readonly nodes: NodeList;
  /** Further addresses that these nodes may use. */
  readonly otherLinks?: readonly NodeLinks[];
  /** Of those whose machine was replaced. */
  readonly generations?: readonly { readonly node: NodeId; readonly generation: number }[];
}

export interface RosterKnowledge {
  readonly roster: Roster | undefined;
  /** The era of `roster`. A restored one has none until its era is founded, so it cannot be ranked. */
  readonly era: number | "restored";
  readonly announced: Announcement | undefined;
}

/** An established view shows the best log of its members, also without quorum. */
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

/** Only a higher rank takes an address away, so a replayed announcement cannot. */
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

/** A restored roster or an era with a lower number may be a rival. Only a view with all its nodes can find that out. */
function withRivalNodes(known: RosterKnowledge, received: Announcement): Announcement | undefined {
  const { era, version, nodes } = received;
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

/** A recovery or a restore may have lost the new address of an absent node, which then cannot join. */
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

/** False if this node may have been added since, or is newly installed. Only a later era outranks a quorum. */
export function isRemovalBinding(known: RosterKnowledge, notice: RemovalNotice): boolean {
  if (notice.version !== undefined && (known.roster === undefined || known.era === "restored")) return false;
  const rank = { version: Number.POSITIVE_INFINITY, ...notice };
  return compareRanks(rank, newerAnnouncement(known) ?? rankOf(known)) >= 0;
}
