// Delays answers about quorum while a new membership view forms. Until the view is established (its members have
// exchanged their state), `quorate` is false only because it is unknown, and a caller such as DRBD's fence-peer handler
// would take that for a loss of quorum.

import type { Timers } from "../kernel/driver.ts";
import type { QuorumState } from "../kernel/messages.ts";
import type { EventLog } from "../node/events/event-log.ts";

/** Forming a view takes milliseconds. One that takes longer cannot act, and must not hold up the monitors of agents. */
export const FORMATION_GRACE_MS = 2_000;

export interface FormingNode {
  /** This node's current view and quorum. */
  readonly standing: Pick<QuorumState, "established"> | undefined;
  readonly events: Pick<EventLog, "listen">;
}

export class ViewFormation {
  readonly #node: FormingNode;
  readonly #timers: Pick<Timers, "after">;
  /** Defined from the first view that is not established until the next one that is. */
  #endGrace: (() => void) | undefined;
  #grace: Promise<void> = Promise.resolve();

  constructor(node: FormingNode, timers: Pick<Timers, "after">) {
    this.#node = node;
    this.#timers = timers;
    node.events.listen({ changed: () => this.#update() });
  }

  /** Resolves when quorum is known, or when the formation has outlasted its grace period. */
  settled(): Promise<void> {
    return this.#grace;
  }

  #update(): void {
    if (this.#node.standing?.established !== false) {
      this.#endGrace?.();
      this.#endGrace = undefined;
      return;
    }
    if (this.#endGrace !== undefined) return;

    this.#grace = new Promise((resolve) => {
      const cancelTimer = this.#timers.after(FORMATION_GRACE_MS, resolve);
      this.#endGrace = () => {
        cancelTimer();
        resolve();
      };
    });
  }
}
