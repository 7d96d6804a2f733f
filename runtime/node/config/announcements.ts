// An announcement tells a peer outside the sender's view the current node list. Such a peer has no reliable channel to
// the sender, so the list is split into datagrams of one node each, and reassembled on arrival.

import type { NodeId } from "../../kernel/membership/view.ts";
import { given } from "../../kernel/objects.ts";
import { linksIn } from "../../model/records/roster.ts";
import type { Configured } from "../../protocol/peer/roster-announcement.ts";
import type { Announcement } from "../../services/roster/announced.ts";

/**
 * The announcement for a silent peer: only the sender's and the receiver's entries, which are enough for an answer. The
 * peer is probably off, and datagrams for such an address fill the socket's buffer.
 */
export function introduction(announcement: Announcement, sender: NodeId, receiver: NodeId): Announcement {
  return { ...announcement, nodes: announcement.nodes.filter(({ id }) => id === sender || id === receiver) };
}

/**
 * One piece for each node. `of` is the number of pieces, and `pending` the further addresses of that node. The era and
 * the version rank the list against others (docs/internals/roster.md).
 */
export function splitAnnouncement(announcement: Announcement, incarnation: number): Configured[] {
  const { nodes, version, era, otherLinks, generations } = announcement;
  return nodes.map((node, index) => {
    const generation = generations?.find((entry) => entry.node === node.id)?.generation;
    const details = given({ era: era || undefined, pending: linksIn(otherLinks, node.id), generation });
    return { type: "configured", incarnation, of: nodes.length, index, node, version, ...details };
  });
}

/** Reassembles the announcements of one sender. */
export class AnnouncementAssembler {
  #pieces: (Configured | undefined)[] = [];
  #source = "";

  /** Adds a piece. Returns the announcement once all its pieces have arrived. */
  add(piece: Configured): Announcement | undefined {
    const { incarnation, era = 0, version, index, of } = piece;
    const source = `${incarnation} ${era} ${version} ${of}`;
    // Lists without a version cannot be told apart, so their pieces count for one round only.
    if (source !== this.#source || (version === 0 && index === 0)) this.#pieces = Array.from({ length: of });
    this.#source = source;
    if (index < of) this.#pieces[index] = piece;

    const pieces = this.#pieces.filter((received) => received !== undefined);
    if (pieces.length < of) return undefined;

    this.#source = "";
    return {
      era,
      version,
      nodes: pieces.map(({ node }) => node),
      otherLinks: pieces.flatMap(({ node, pending }) => (pending ? [{ node: node.id, links: pending }] : [])),
      generations: pieces.flatMap(({ node, generation }) => (generation ? [{ node: node.id, generation }] : [])),
    };
  }
}
