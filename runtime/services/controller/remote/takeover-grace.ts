// Keeps a partition without quorum from stopping the services of remote nodes that the majority is about to take over.
//
// The wait is safe with fencing, because a majority that cannot connect to a node fences it before it recovers
// anything.

import type { QuorumState } from "../../../kernel/messages.ts";

/** The majority forms its view at about the same time, and then needs one plan and one handshake. */
const GRACE_MS = 10_000;

export class TakeoverGrace {
  #untilMs: number | undefined;
  /** Some absent member has neither left nor been fenced, and so may be part of a majority. */
  #mayBeOutvoted = false;

  setQuorumState({ established, primary, missing }: QuorumState, nowMs: number): void {
    if (!established) return;

    this.#untilMs = primary ? undefined : (this.#untilMs ?? nowMs + GRACE_MS);
    this.#mayBeOutvoted = missing.some(({ account }) => account === "unaccounted");
  }

  /** Undefined unless the grace period is running. */
  deadlineMs(nowMs: number): number | undefined {
    return this.#mayBeOutvoted && this.#untilMs !== undefined && this.#untilMs > nowMs ? this.#untilMs : undefined;
  }
}
