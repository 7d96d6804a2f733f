// Splits a node list into datagrams of one node each, for a peer that is outside the sender's view and so has no
// channel to it.

import type { NodeList } from "../../model/node-list.ts";
import type { Configured } from "../../protocol/peer/roster-announcement.ts";
import type { Announcement } from "../../services/roster/contract.ts";

export function splitAnnouncement({ nodes, version }: Announcement, incarnation: number): Configured[] {
  return nodes.map((node, index) => ({ type: "configured", incarnation, of: nodes.length, index, node, version }));
}

/** Reassembles the announcements of one sender. */
export class AnnouncementAssembler {
  #nodes: (NodeList[number] | undefined)[] = [];
  #source = "";

  /** The announcement, when it is complete. */
  add({ incarnation, version, index, of, node }: Configured): Announcement | undefined {
    const source = `${incarnation} ${version} ${of}`;
    // Lists from before the first roster cannot be told apart, so their pieces count for one round only.
    if (source !== this.#source || (version === 0 && index === 0)) this.#nodes = Array.from({ length: of });
    this.#source = source;
    if (index < of) this.#nodes[index] = node;
    const nodes = this.#nodes.filter((one) => one !== undefined);
    if (nodes.length < of) return undefined;
    this.#source = "";
    return { version, nodes };
  }
}
