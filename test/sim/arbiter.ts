// The arbiter of a simulated cluster: a register at a third site. It is at times unreachable or down, and may execute a
// request after the caller has timed out. It may lose all its data, but never reverts to an earlier value and never
// lies.

import type { ArbiterCall, ArbiterOutcome } from "../../runtime/kernel/messages.ts";
import { formatLineage } from "../../runtime/kernel/quorum/lineage.ts";
import type { EventQueue } from "../../runtime/sim/queue.ts";
import type { Random } from "../../runtime/sim/random.ts";

/** The register's name if the cluster starts with an agreed arbiter. */
export const REGISTER = "sim";
const AGREED = formatLineage({
  cluster: "sim",
  register: REGISTER,
  number: 0,
  members: [],
  base: 0,
  claim: "founding",
});

/** Reliability of the arbiter and its network. All times in milliseconds. */
export interface ArbiterDials {
  /** Mean one-way delay. */
  readonly delayMs: number;
  /** How often a request, or an answer, is lost. */
  readonly lossRate: number;
  /** Share of requests that arrive much later, and their mean delay. */
  readonly lateRate: number;
  readonly lateMs: number;
  /** Share of requests that report failure, whether executed or not. */
  readonly failRate: number;
  /** Mean time between two outages, and their mean length. */
  readonly calmMs: number;
  readonly troubleMs: number;
  /** Share of outages that lose the data. Only where the cluster sets the arbiter up again. */
  readonly forgetRate: number;
  /** Two nodes still wait for each other after a start. */
  readonly waitForAll: boolean;
}

export function drawArbiter(random: Random): ArbiterDials {
  return {
    delayMs: random.pick([1, 20, 200, 600]),
    lossRate: random.seldom(0.5),
    lateRate: random.seldom(0.5),
    lateMs: random.pick([500, 3_000, 15_000]),
    failRate: random.seldom(0.5),
    calmMs: random.between(5_000, 40_000),
    troubleMs: random.between(1_000, 15_000),
    forgetRate: random.chance(0.7) ? 0 : 0.3,
    waitForAll: random.chance(0.25),
  };
}

/** The register and its network paths. */
export class Arbiter {
  readonly #queue: EventQueue;
  readonly #random: Random;
  readonly #dials: ArbiterDials;
  readonly #nodes: readonly number[];
  readonly #isAgreed: boolean;
  #text: string | undefined;
  #tag = 1;
  #active = false;
  /** Nodes that cannot reach it now. */
  #cut: readonly number[] = [];
  /** Whether a node's file names it. */
  isKnownTo = (_node: number): boolean => true;
  /** A scripted fault cuts a node off from it. */
  isCutOff = (_node: number): boolean => false;
  calls = 0;
  replaced = 0;

  /** @param isAgreed the cluster knows of it from the beginning; otherwise it sets it up. */
  constructor(queue: EventQueue, random: Random, dials: ArbiterDials, nodes: readonly number[], isAgreed: boolean) {
    this.#isAgreed = isAgreed;
    this.#text = isAgreed ? AGREED : undefined;
    this.#queue = queue;
    this.#random = random;
    this.#dials = dials;
    this.#nodes = nodes;
  }

  forget(): void {
    this.#text = undefined;
  }

  /** Starts the outages. */
  begin(note: (text: string) => void): void {
    this.#active = true;
    this.#later(note);
  }

  /** Ends the outages permanently. */
  heal(): void {
    this.#active = false;
    this.#cut = [];
  }

  #later(note: (text: string) => void): void {
    this.#queue.after(this.#random.exponential(this.#dials.calmMs), () => {
      if (!this.#active) return;
      this.#cut = this.#random.chance(0.3) ? this.#nodes : this.#nodes.filter(() => this.#random.chance(0.5));
      note(`the arbiter is out of reach of ${this.#cut.join(" ")}`);
      if (!this.#isAgreed && this.#random.chance(this.#dials.forgetRate)) {
        this.forget();
        note("the arbiter has forgotten everything");
      }
      this.#queue.after(this.#random.exponential(this.#dials.troubleMs), () => {
        if (!this.#active) return;
        this.#cut = [];
        this.#later(note);
      });
    });
  }

  /** Answers each call once, by its deadline. A request in flight still arrives afterwards. */
  perform(from: number, call: ArbiterCall, timeoutMs: number, answer: (outcome: ArbiterOutcome) => void): void {
    if (!this.isKnownTo(from)) {
      answer({ outcome: "error", reason: "This node's file names no arbiter." });
      return;
    }

    this.calls += 1;
    let answered = false;
    const once = (outcome: ArbiterOutcome): void => {
      if (!answered) answer(outcome);
      answered = true;
    };
    this.#queue.after(timeoutMs, () => once({ outcome: "timeout", reason: "It has not answered in time." }));
    const troubled = this.#active;
    const lost = (): boolean =>
      this.#cut.includes(from) || this.isCutOff(from) || (troubled && this.#random.chance(this.#dials.lossRate));
    if (lost()) {
      if (this.#random.chance(0.3)) once({ outcome: "error", reason: "It refuses the connection." });
      return;
    }
    const late = troubled && this.#random.chance(this.#dials.lateRate);
    const extraMs = late ? this.#random.exponential(this.#dials.lateMs) : 0;
    const fails = troubled && this.#random.chance(this.#dials.failRate);
    const undone = fails && this.#random.chance(0.5);
    this.#queue.after(this.#random.exponential(this.#dials.delayMs) + extraMs, () => {
      const outcome = undone ? undefined : this.#do(call);
      if (lost()) return;
      this.#queue.after(this.#random.exponential(this.#dials.delayMs), () =>
        once(fails || outcome === undefined ? { outcome: "error", reason: "It has failed, as it was to." } : outcome),
      );
    });
  }

  #do(call: ArbiterCall): ArbiterOutcome {
    const tag = this.#text === undefined ? undefined : `${this.#tag}`;
    if (call.verb === "read") {
      if (this.#text === undefined || tag === undefined) return { outcome: "absent" };
      return { outcome: "read", text: this.#text, tag };
    }
    if (call.expectedTag !== tag) return { outcome: "conflict" };
    this.#text = call.text;
    this.#tag += 1;
    this.replaced += 1;
    return { outcome: "replaced" };
  }
}
