// Makes one thing of two that the daemon tells one after the other: a node that comes or goes changes first the members of the group, and then
// the name of the ring. Who hears of the members alone would take them for members of the old ring.

import type { CorosyncEvent, CorosyncProcess } from "../../../sdk/mod.ts";
import { REASON } from "./libraries.ts";

type Members = Extract<CorosyncEvent, { type: "members" }>;

/** What a process is made of in the lists of the library: node, pid, reason. */
const FIELDS = 3;

/** Members and ring of one group. */
export class RingOrder {
  #members: readonly CorosyncProcess[] = [];
  /** Undefined until the ring that the members belong to has a name. */
  #ring: string | undefined;

  /** The members have changed. The event is missing where the ring changes, too, and has no name yet. */
  members(all: Uint32Array, left: Uint32Array, joined: Uint32Array): Members | undefined {
    this.#members = Array.from({ length: all.length / FIELDS }, (_, index) => ({
      node: all[index * FIELDS] ?? 0,
      pid: all[index * FIELDS + 1] ?? 0,
    }));
    const reasons = [...left, ...joined].filter((_, index) => index % FIELDS === FIELDS - 1);
    if (reasons.some((reason) => reason === REASON.nodeDown || reason === REASON.nodeUp)) this.#ring = undefined;
    return this.#ring === undefined ? undefined : { type: "members", ring: this.#ring, members: this.#members };
  }

  /** The nodes have formed this ring. */
  ring(ring: string): Members {
    this.#ring = ring;
    return { type: "members", ring, members: this.#members };
  }
}
