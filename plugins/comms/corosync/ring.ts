// Combines corosync's membership and quorum events into views. They arrive separately, and belong together when they
// name the same ring.

import type { CorosyncEvent, CorosyncVotes, TransportView } from "systole/sdk";

export class Ring {
  readonly #self: string;
  #members: Extract<CorosyncEvent, { type: "members" }> | undefined;
  #quorum: Extract<CorosyncEvent, { type: "quorum" }> | undefined;
  #votes: CorosyncVotes | undefined;
  /** The last view that was returned, as JSON. */
  #reported = "";

  constructor(self: string) {
    this.#self = self;
  }

  apply(event: CorosyncEvent): void {
    if (event.type === "members") this.#members = event;
    if (event.type === "quorum") this.#quorum = event;
    if (event.type === "votes") this.#votes = event.votes;
  }

  /** The `nodeid` of each member. */
  get nodes(): ReadonlySet<number> {
    return new Set(this.#members?.members.map(({ node }) => node));
  }

  /** The view to report; undefined if it is unchanged or incomplete. `ids`: those of the configured nodes. */
  view(ids: ReadonlyMap<string, number>): TransportView | undefined {
    if (this.#members === undefined || this.#members.ring !== this.#quorum?.ring) return undefined;
    const here = this.nodes;
    const members = [...ids].filter(([name, id]) => name === this.#self || here.has(id)).map(([name]) => name);
    const { ring } = this.#members;
    const votes = this.#votes === undefined ? {} : { votes: this.#votes };
    const view = { ring, members: members.sort(), quorate: this.#quorum.quorate, ...votes };
    const text = JSON.stringify(view);
    if (text === this.#reported) return undefined;
    this.#reported = text;
    return view;
  }
}
