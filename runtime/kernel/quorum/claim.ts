// Claims the arbiter's vote by compare-and-swap on its register. Runs on the coordinator of a view with exactly half of
// the votes.
//
// A call without a response may have succeeded. So only "replaced", or reading back this claim, grants the vote;
// anything else leads to a new read. An arbiter failure can only make this partition wait.
//
// The arbiter is a register at a third site. Its content, the "lineage", names the last half that got the vote.
// lineage.ts has the rule by which it may be replaced.

import type { NodeId } from "../membership/view.ts";
import type { ArbiterCall, ArbiterOutcome } from "../messages.ts";
import { evaluateLineage, formatLineage, type Half, type Lineage, parseLineage } from "./lineage.ts";

/** The timeout of one call to the arbiter. */
const CALL_TIMEOUT_MS = 1_500;
const RETRY_MS = 1_000;
/** The retry interval after a refusal. It is longer, because a refusal rarely changes soon. */
const REFUSED_RETRY_MS = 5_000;
/** After this many lost compare-and-swap races, the claim pauses before it reads again. */
const MAX_CONFLICTS_IN_A_ROW = 3;
/** How long a new view waits for the arbiter before it reports no quorum. */
const VOTE_WAIT_MS = 2_000;

export interface ClaimDeps extends Omit<Half, "override"> {
  /** A globally unique name, from which the ids of calls and claims are made. */
  readonly name: string;
  readonly members: readonly NodeId[];
  /** The proposed primary number. */
  readonly number: number;
  /** The wait before the first call, which gives the other half a head start. Default 0. */
  readonly delayMs?: number;
  /** Calls the arbiter. The outcome must be passed to `outcome` with the same id. */
  readonly call: (id: string, call: ArbiterCall, timeoutMs: number) => void;
}

export type ClaimState =
  | { readonly state: "asking"; readonly text: string }
  | { readonly state: "granted"; readonly number: number; readonly text: string }
  /** `successor` is the register's content if another half has got the vote. Only an override helps then. */
  | { readonly state: "refused" | "unreachable"; readonly text: string; readonly successor?: Lineage };

export class ArbiterClaim {
  state: ClaimState = { state: "asking", text: "Waiting for the arbiter's response." };
  readonly #deps: ClaimDeps;
  readonly #untilMs: number;
  #override: boolean;
  #calls = 0;
  #conflicts = 0;
  #pending: { readonly id: string; readonly written: Lineage | undefined } | undefined;
  #pauseUntilMs: number | undefined;
  /** Claims that were written without a response. */
  readonly #unconfirmed = new Set<string>();

  constructor(deps: ClaimDeps, override: boolean, nowMs: number) {
    this.#deps = deps;
    this.#override = override;
    const { delayMs = 0 } = deps;
    this.#untilMs = nowMs + delayMs + VOTE_WAIT_MS;
    if (delayMs > 0) this.#pauseUntilMs = nowMs + delayMs;
    else this.#read();
  }

  /** True while the view should hold its offer for the arbiter's response. */
  worthWaiting(nowMs: number): boolean {
    return this.state.state === "asking" && nowMs < this.#untilMs;
  }

  get deadlineMs(): number | undefined {
    if (this.state.state === "granted") return undefined;
    if (this.state.state === "asking") return Math.min(this.#untilMs, this.#pauseUntilMs ?? this.#untilMs);
    return this.#pauseUntilMs;
  }

  /** Applies the operator's acceptance of data loss. */
  force(): void {
    if (this.#override) return;
    this.#override = true;
    if (this.#pauseUntilMs !== undefined) this.#read();
  }

  tick(nowMs: number): void {
    if (this.state.state === "asking" && nowMs >= this.#untilMs) {
      const text = `The arbiter has not answered within ${VOTE_WAIT_MS} ms; retrying.`;
      this.state = { state: "unreachable", text };
    }
    if (this.#pauseUntilMs !== undefined && nowMs >= this.#pauseUntilMs) this.#read();
  }

  /** Handles the outcome of a call. Outcomes of abandoned calls are ignored. */
  outcome(id: string, outcome: ArbiterOutcome, nowMs: number): void {
    const pending = this.#pending;
    if (pending?.id !== id) return;
    this.#pending = undefined;
    if (pending.written !== undefined && outcome.outcome === "replaced") this.#grant(pending.written);
    else if (outcome.outcome === "conflict") this.#conflict(nowMs);
    else if (pending.written === undefined && outcome.outcome === "read")
      this.#evaluate(outcome.text, outcome.tag, nowMs);
    else if (pending.written === undefined && outcome.outcome === "absent") this.#onEmptyRegister(nowMs);
    else {
      if (pending.written !== undefined) this.#unconfirmed.add(pending.written.claim);
      const cause = "reason" in outcome ? outcome.reason : `Its response "${outcome.outcome}" is unexpected.`;
      const text = `The request to the arbiter failed: ${cause} Retrying. Check the arbiter and the network path to it.`;
      this.#pause("unreachable", text, RETRY_MS, nowMs);
    }
  }

  #call(call: ArbiterCall, written: Lineage | undefined): void {
    this.#calls += 1;
    const id = `${this.#deps.name}.${this.#calls}`;
    this.#pauseUntilMs = undefined;
    this.#pending = { id, written };
    this.#deps.call(id, call, CALL_TIMEOUT_MS);
  }

  #read(): void {
    this.#call({ verb: "read" }, undefined);
  }

  /** Decides on the content of the register: recognises an own claim, gives up for now, or tries to replace it. */
  #evaluate(text: string, tag: string, nowMs: number): void {
    const held = parseLineage(text);
    if (held === undefined) {
      const refusal = `The arbiter's register holds data that is not from a Systole cluster. Give the cluster a register of its own.`;
      this.#pause("refused", refusal, REFUSED_RETRY_MS, nowMs);
      return;
    }
    if (this.#unconfirmed.has(held.claim)) {
      this.#grant(held);
      return;
    }

    const verdict = evaluateLineage(held, { ...this.#deps, override: this.#override });
    if (!verdict.granted) {
      this.#pause("refused", verdict.reason, REFUSED_RETRY_MS, nowMs);
      if (verdict.code === "others-went-on") this.state = { state: "refused", text: verdict.reason, successor: held };
      return;
    }

    const { members, name } = this.#deps;
    const number = Math.max(this.#deps.number, verdict.above + 1);
    const claim = `${name}.${this.#calls}`;
    const written: Lineage = { ...held, number, members, base: verdict.base, claim };
    this.#call({ verb: "replace", expectedTag: tag, text: formatLineage(written) }, written);
  }

  #grant({ number }: Lineage): void {
    const text = `the arbiter has given its vote to this half, as primary view ${number}`;
    this.state = { state: "granted", number, text };
    this.#pauseUntilMs = undefined;
  }

  #conflict(nowMs: number): void {
    this.#conflicts += 1;
    if (this.#conflicts % MAX_CONFLICTS_IN_A_ROW !== 0) this.#read();
    else this.#pause("unreachable", "Concurrent writes to the arbiter's register keep conflicting.", RETRY_MS, nowMs);
  }

  #onEmptyRegister(nowMs: number): void {
    const text =
      `The arbiter's register is empty: its state is lost, so it is unknown whether another partition has continued. A majority of the ` +
      `nodes reinitialises it automatically; until then it gives no vote.`;
    this.#pause("refused", text, REFUSED_RETRY_MS, nowMs);
  }

  #pause(state: "refused" | "unreachable", text: string, forMs: number, nowMs: number): void {
    // The first failure does not yet report "no quorum": a retry may succeed.
    if (state === "refused" || nowMs >= this.#untilMs) this.state = { state, text };
    this.#pauseUntilMs = nowMs + forMs;
  }
}
