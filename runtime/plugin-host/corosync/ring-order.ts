// Merges the Corosync daemon's events for the members of a process group with those for the ring, which is the id of
// the current membership of nodes. When a node joins or leaves, the members change before the ring does, and would
// otherwise be attributed to the old ring.

import type { CorosyncEvent, CorosyncProcess } from "../../../sdk/mod.ts";
import { REASON } from "./libraries.ts";

type Members = Extract<CorosyncEvent, { type: "members" }>;

/** Numbers per process in the library's lists: node, pid, reason. */
const FIELDS = 3;

export class RingOrder {
  #members: readonly CorosyncProcess[] = [];
  /** Undefined until the ring of the current members is known. */
  #ring: string | undefined;

  /**
   * Takes a change of the members. Returns the event, or undefined if the ring is changing too and is not known yet.
   */
  members(all: Uint32Array, left: Uint32Array, joined: Uint32Array): Members | undefined {
    this.#members = Array.from({ length: all.length / FIELDS }, (_, index) => ({
      node: all[index * FIELDS] ?? 0,
      pid: all[index * FIELDS + 1] ?? 0,
    }));
    const reasons = [...left, ...joined].filter((_, index) => index % FIELDS === FIELDS - 1);
    if (reasons.some((reason) => reason === REASON.nodeDown || reason === REASON.nodeUp)) this.#ring = undefined;
    return this.#ring === undefined ? undefined : { type: "members", ring: this.#ring, members: this.#members };
  }

  ring(ring: string): Members {
    this.#ring = ring;
    return { type: "members", ring, members: this.#members };
  }
}
