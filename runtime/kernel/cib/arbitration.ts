// The coordinator's use of the arbiter during one view: requests the vote, keeps the response for offers, and reports a
// denial.
//
// The arbiter is a register at a third site, which decides whether a view with exactly half of the votes has quorum
// (../quorum/README.md).

import type { NodeId, View } from "../membership/view.ts";
import type { ArbiterOutcome } from "../messages.ts";
import { ArbiterClaim } from "../quorum/claim.ts";
import { formatSuccessor } from "../quorum/lineage.ts";
import type { ArbiterVote } from "../quorum/verdict.ts";
import type { Outlet } from "./replication.ts";

export interface ArbitrationDeps {
  readonly self: NodeId;
  readonly view: View;
  readonly outlet: Pick<Outlet, "callArbiter" | "emit">;
  readonly nowMs: () => number;
  readonly nameOf: (id: NodeId) => string;
}

export interface VoteRequest {
  readonly register: string;
  /** The proposed primary number. */
  readonly number: number;
  /** Members with an intact store. `adopted` is the highest primary number that one of them has adopted. */
  readonly intact: readonly NodeId[];
  readonly adopted: number;
  readonly startOverride: boolean;
  /** The wait before the first call, which gives the other half a head start. Default 0. */
  readonly delayMs?: number;
}

export class Arbitration {
  readonly #deps: ArbitrationDeps;
  #register = "";
  #claim: ArbiterClaim | undefined;
  #lastReported = "";

  constructor(parts: ArbitrationDeps) {
    this.#deps = parts;
  }

  /** Requests the vote once. A later call only applies the operator's override. */
  request({ register, number, intact, adopted, startOverride, delayMs = 0 }: VoteRequest): void {
    const { self, view, outlet, nowMs } = this.#deps;
    if (this.#claim !== undefined) {
      if (startOverride) this.#claim.force();
      return;
    }
    const members = view.members.map((member) => member.id);
    const incarnation = view.members.find((member) => member.id === self)?.incarnation;
    this.#register = register;
    const parts = {
      name: `${self}.${incarnation}.${view.id.number}`,
      register,
      members,
      number,
      intact,
      adopted,
      delayMs,
      call: outlet.callArbiter,
    };
    this.#claim = new ArbiterClaim(parts, startOverride, nowMs());
  }

  /** The arbiter's response so far, to be sent with the offer. Undefined if no vote was requested. */
  get vote(): ArbiterVote | undefined {
    const state = this.#claim?.state;
    if (state === undefined) return undefined;

    const vote = { register: this.#register, number: state.state === "granted" ? state.number : 0, text: state.text };
    if (!("successor" in state)) return vote;
    return { ...vote, text: formatSuccessor(state.successor, this.#deps.nameOf), advisesOverride: true };
  }

  get worthWaiting(): boolean {
    return this.#claim?.worthWaiting(this.#deps.nowMs()) === true;
  }

  get deadlineMs(): number | undefined {
    return this.#claim?.deadlineMs;
  }

  tick(): void {
    this.#claim?.tick(this.#deps.nowMs());
    this.#report();
  }

  outcome(id: string, outcome: ArbiterOutcome): void {
    this.#claim?.outcome(id, outcome, this.#deps.nowMs());
    this.#report();
  }

  #report(): void {
    const state = this.#claim?.state;
    if (state === undefined || state.state === "asking" || this.#lastReported === state.text) return;
    this.#lastReported = state.text;
    const text = `Exactly half of the votes are here, so the arbiter decides: ${state.text}`;
    this.#deps.outlet.emit({ type: "note", code: `arbiter-${state.state}`, text });
  }
}
