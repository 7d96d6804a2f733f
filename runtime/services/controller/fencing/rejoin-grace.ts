// Gives a member that is heard again after a restart the time to join.
//
// Its earlier incarnation leaves the view as soon as the new one is heard, some heartbeats before that one joins. A
// plan for the view in between would fence a node that answers, or stop services for a quorum that is about to return.

import type { NodeId, View } from "../../../kernel/membership/view.ts";

export class RejoinGrace {
  readonly #graceMs: number;
  readonly #awaited = new Set<NodeId>();
  #view: View | undefined;
  #untilMs = 0;

  /** `graceMs`: the time after which a silent node counts as lost. */
  constructor(graceMs: number) {
    this.#graceMs = graceMs;
  }

  /**
   * Begins to wait for members that have left by a restart. The loss of a silent node ends the wait, which would delay
   * its fence.
   */
  setView(view: View, nowMs: number): void {
    const before = this.#view?.members ?? [];
    const departures = view.departures.filter(({ id }) => before.some((member) => member.id === id));
    this.#view = view;

    if (this.deadlineMs(nowMs) === undefined) {
      this.#awaited.clear();
      this.#untilMs = nowMs + this.#graceMs;
    }
    for (const departure of departures) if (departure.cause === "restarted") this.#awaited.add(departure.id);
    for (const member of view.members) this.#awaited.delete(member.id);
    if (departures.some(({ cause }) => cause === "silent" || cause === "unreachable")) this.#awaited.clear();
  }

  /** The end of the wait. Undefined unless a node is awaited. */
  deadlineMs(nowMs: number): number | undefined {
    return this.#awaited.size > 0 && this.#untilMs > nowMs ? this.#untilMs : undefined;
  }
}
