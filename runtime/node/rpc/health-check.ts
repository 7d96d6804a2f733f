// Each member of the view examines its own machine, and who is asked collects what they find. The clocks are compared on the way.

import type { NodeId } from "../../kernel/membership/view.ts";
import { epochMs } from "../../os/clock.ts";
import type { CheckupMessage, Finding } from "../../protocol/peer/health-check.ts";
import { PeerQuestions } from "./peer-rpc.ts";

/** Several times the limit of the programs that a checkup runs (examination.ts). */
const PATIENCE_MS = 15_000;

/** What it takes. */
export interface CheckupExchangeOptions {
  readonly self: NodeId;
  /** Of this release. */
  readonly version: string;
  readonly send: (to: NodeId, message: CheckupMessage) => void;
  /** The other members of the view. */
  readonly peers: () => readonly NodeId[];
  readonly isTooOld?: (peer: NodeId) => boolean;
  /** Examines this machine. Never rejects. */
  readonly examine: () => Promise<readonly Finding[]>;
  /** The clock of this machine; of the system, if not given. */
  readonly clock?: () => number;
}

/** What one member says of its machine. */
export interface Checkup {
  readonly from: NodeId;
  /** Absent when it did not answer: it is busy, or its release does not know the question. */
  readonly answer?: {
    readonly version: string;
    readonly findings: readonly Finding[];
    /** How far its clock is ahead of this one, at least: the time on the way is no difference. Negative when it is behind. */
    readonly clockAheadMs: number;
  };
}

/** Asks other nodes for checkups, and answers them. */
export class CheckupExchange {
  readonly #options: CheckupExchangeOptions;
  readonly #questions: PeerQuestions<NonNullable<Checkup["answer"]>>;
  readonly #askedMs = new Map<number, number>();

  constructor(options: CheckupExchangeOptions) {
    this.#options = options;
    this.#questions = new PeerQuestions(options.isTooOld);
  }

  /** By id of the node. Never rejects, and takes no longer than a bounded time. */
  async ask(): Promise<readonly Checkup[]> {
    const { self, version, peers, examine } = this.#options;
    const own = examine().then((findings) => ({
      from: self,
      answer: { version, findings, clockAheadMs: 0 },
    }));
    const all = await Promise.all([own, ...peers().map((peer) => this.#ask(peer))]);
    return all.sort((one, other) => one.from - other.from);
  }

  async #ask(from: NodeId): Promise<Checkup> {
    let asked = 0;
    const answer = await this.#questions.ask(from, PATIENCE_MS, (request) => {
      asked = request;
      this.#askedMs.set(request, this.#nowMs());
      this.#options.send(from, { type: "checkup-wanted", request });
    });
    this.#askedMs.delete(asked);
    return answer === undefined ? { from } : { from, answer };
  }

  /** A message of another node. */
  async hear(from: NodeId, message: CheckupMessage): Promise<void> {
    const nowMs = this.#nowMs();
    if (message.type === "checkup-given") {
      const { request, version, findings, heardEpochMs, saidEpochMs } = message;
      const askedMs = this.#askedMs.get(request);
      if (askedMs === undefined) return;
      // Ahead by more than the first, and by less than the second.
      const clockAheadMs = surely(saidEpochMs - nowMs, heardEpochMs - askedMs);
      this.#questions.answered(from, request, { version, findings, clockAheadMs });
      return;
    }
    const findings = await this.#options.examine();
    const { request } = message;
    const about = { version: this.#options.version, findings, heardEpochMs: nowMs, saidEpochMs: this.#nowMs() };
    this.#options.send(from, { type: "checkup-given", request, ...about });
  }

  #nowMs(): number {
    return (this.#options.clock ?? epochMs)();
  }
}

/** The number between two bounds that is nearest to 0. */
function surely(atLeast: number, atMost: number): number {
  return atLeast > 0 ? atLeast : Math.min(0, atMost);
}
