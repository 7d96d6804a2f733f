// The coordinator's side of view formation: selects and fetches the best log and the newest status, evaluates quorum, offers the result to every member and
// collects their acknowledgements. Members verify the offer in formation.ts.

import { assert } from "../assert.ts";
import type { NodeId, View } from "../membership/view.ts";
import type { ArbiterOutcome, KernelMessage } from "../messages.ts";
import { given } from "../objects.ts";
import { isBugInjected, type Plantable } from "../planted-fault.ts";
import type { QuorumConfig, QuorumVerdict } from "../quorum/terms.ts";
import { Arbitration } from "./arbitration.ts";
import type { Carried } from "./carried.ts";
import {
  holderOfBestLog,
  holderOfNewestStatus,
  judgeStates,
  mergedStatus,
  NOTHING,
  nextNumUpdates,
  type States,
  sharingShown,
  statusForAll,
  tooBrief,
  whatIsKnown,
} from "./choice.ts";
import type { Element } from "./element.ts";
import { type DurableLog, differenceFor, extendLog, type LogState } from "./log.ts";
import type { Outlet } from "./replication.ts";
import { statusOf, versionOf } from "./version.ts";

type MessageOf<Type extends KernelMessage["type"]> = Extract<KernelMessage, { type: Type }>;
export type Offer = MessageOf<"catch-up">;

export interface OfferingParts extends Plantable {
  readonly self: NodeId;
  readonly view: View;
  readonly log: DurableLog;
  readonly carried: Carried;
  readonly quorum: (cib: Element) => QuorumConfig;
  readonly mergeNodeState: (recorded: Element, own: Element) => Element;
  readonly digestOf: (element: Element) => string;
  readonly outlet: Outlet;
  readonly nowMs: () => number;
}

interface Candidate {
  log: LogState;
  status: Element;
}

export class Offering {
  readonly #parts: OfferingParts;
  readonly #states: States;
  readonly #arbitration: Arbitration;
  #candidate: Candidate | undefined;
  #fetching: { log: boolean; status: boolean } | undefined;
  #offered: { readonly primaryNumber: number; readonly synced: Set<NodeId>; readonly adopted: Set<NodeId> } | undefined;
  /** The offer is complete, but briefly held for the arbiter's response. */
  #waiting = false;
  #statesAsked = false;

  /** `states` fills as the members' states arrive. */
  constructor(parts: OfferingParts, states: States) {
    this.#parts = parts;
    this.#states = states;
    this.#arbitration = new Arbitration(parts);
  }

  /** The selected log; undefined until all states have arrived. */
  get log(): LogState | undefined {
    return this.#candidate?.log;
  }

  /** Makes the selection, once, after all states have arrived. */
  begin(): void {
    const { view, self, log, carried, outlet } = this.#parts;
    if (this.#fetching !== undefined) return;
    const lacking = tooBrief(self, this.#states);
    if (!this.#statesAsked) for (const id of lacking) outlet.send(id, { type: "state-wanted", view: view.id });
    this.#statesAsked = true;
    if (lacking.length > 0) return;
    const own = isBugInjected(this.#parts, "coordinators-log-wins");
    const best = own ? self : holderOfBestLog(self, this.#states);
    const newest = holderOfNewestStatus(self, this.#states);
    this.#candidate = { log, status: statusOf(carried.shown) };
    this.#fetching = { log: best !== self, status: newest !== self };
    if (best !== self) {
      outlet.send(best, { type: "fetch", view: view.id, after: log.position, status: newest === best });
    }
    if (newest !== self && newest !== best) outlet.send(newest, { type: "fetch", view: view.id, status: true });
    this.#offerWhenComplete();
  }

  fetched(from: NodeId, message: MessageOf<"fetched">): void {
    const candidate = this.#candidate;
    const fetching = this.#fetching;
    if (candidate === undefined || fetching === undefined || this.#offered !== undefined) return;
    if (message.log !== undefined && fetching.log) {
      const extended = extendLog(this.#parts.log, message.log);
      if (typeof extended === "string") {
        this.#parts.outlet.emit({ type: "note", code: "log-mismatch", node: from, text: mismatch(from, extended) });
        this.#parts.outlet.send(from, { type: "fetch", view: this.#parts.view.id, after: NOTHING, status: false });
        return;
      }
      candidate.log = extended.log;
      fetching.log = false;
    } else if (fetching.log && from === holderOfBestLog(this.#parts.self, this.#states)) {
      fetching.log = false;
    }
    if (message.status !== undefined) {
      candidate.status = message.status;
      fetching.status = false;
    }
    this.#offerWhenComplete();
  }

  #offerWhenComplete(): void {
    const candidate = this.#candidate;
    if (candidate === undefined || this.#waiting || this.#fetching?.log !== false || this.#fetching.status) return;
    candidate.log = sharingShown(candidate.log, this.#parts.carried.shown, this.#parts.digestOf);
    if (!isBugInjected(this.#parts, "status-not-rebuilt"))
      candidate.status = mergedStatus(candidate.status, this.#parts.self, this.#states, this.#parts);
    candidate.status = statusForAll(candidate.status, this.#parts.view);
    if (this.#judgeCandidate(candidate).arbiter === "wanted") this.#askArbiter(candidate);
    this.#waiting = this.#arbitration.worthWaiting;
    if (!this.#waiting) this.#offerToAll(candidate);
  }

  #offerToAll(candidate: Candidate): void {
    const document = candidate.log.document;
    const offered = this.#number(this.#judgeCandidate(candidate));
    const version = { ...versionOf(document), numUpdates: nextNumUpdates(document, this.#states) };
    for (const member of this.#parts.view.members) {
      const state = this.#states.get(member.id);
      assert(state !== undefined, "a member without a state was to be caught up");
      const unchecked =
        isBugInjected(this.#parts, "old-data-unchecked") &&
        state.position.intact &&
        state.position.index === candidate.log.position.index;
      const difference = unchecked ? undefined : differenceFor(candidate.log, state.position);
      const hasStatus = state.statusDigest === this.#parts.digestOf(candidate.status);
      this.#parts.outlet.send(member.id, {
        ...this.#offer(offered, version),
        ...given({ log: difference }),
        ...(hasStatus ? {} : { status: candidate.status }),
      });
    }
  }

  #nextNumber(): number {
    let highest = 0;
    for (const { position } of this.#states.values()) {
      highest = Math.max(highest, position.promisedPrimary, position.adoptedPrimary);
    }
    return highest + 1;
  }

  #number(verdict: QuorumVerdict): number {
    const voted = verdict.arbiter === "granted" ? this.#arbitration.word?.number : undefined;
    const primaryNumber = verdict.primary ? (voted ?? this.#nextNumber()) : 0;
    this.#offered = { primaryNumber, synced: new Set(), adopted: new Set() };
    return primaryNumber;
  }

  #offer(primaryNumber: number, version: Offer["version"]): Offer {
    const { carried, view, digestOf } = this.#parts;
    const document = this.#candidate?.log.document;
    assert(document !== undefined, "an offer without a candidate");
    return {
      type: "catch-up",
      view: view.id,
      primaryNumber,
      fenced: carried.fenced,
      startOverride: carried.startOverride,
      ...given({ arbiter: this.#arbitration.word }),
      version,
      digest: digestOf(document),
    };
  }

  #judgeCandidate({ log }: Candidate): QuorumVerdict {
    const { carried, quorum, view } = this.#parts;
    const { fenced, startOverride } = carried;
    const learned = { fenced, startOverride, arbiter: this.#arbitration.word };
    return judgeStates(quorum(log.document), view, this.#states, learned);
  }

  #askArbiter({ log }: Candidate): void {
    const { quorum, carried } = this.#parts;
    const { arbiter: register } = quorum(log.document);
    if (register === undefined) return;
    const { startOverride } = carried;
    this.#arbitration.ask({ register, number: this.#nextNumber(), ...whatIsKnown(this.#states), startOverride });
  }

  get deadlineMs(): number | undefined {
    return this.#arbitration.deadlineMs;
  }

  tick(): void {
    this.#arbitration.tick();
    this.#waitNoLonger();
  }

  arbiterOutcome(id: string, outcome: ArbiterOutcome): void {
    this.#arbitration.outcome(id, outcome);
    this.#waitNoLonger();
  }

  #waitNoLonger(): void {
    if (!this.#waiting || this.#arbitration.worthWaiting) return;
    this.#waiting = false;
    if (this.#candidate !== undefined) this.#offerToAll(this.#candidate);
  }

  /** Re-evaluates quorum after a confirmed fence or an operator override. */
  reconsider(head: Element): void {
    const candidate = this.#candidate;
    if (candidate === undefined || this.#offered?.primaryNumber !== 0) return;
    const verdict = this.#judgeCandidate(candidate);
    if (verdict.arbiter === "wanted") this.#askArbiter(candidate);
    if (!verdict.primary) return;
    toAll(this.#parts, this.#offer(this.#number(verdict), versionOf(head)));
  }

  /** A member has durably promised this number (0: nothing to promise). */
  synced(from: NodeId, primaryNumber: number): void {
    if (!this.#haveAll("synced", from, primaryNumber)) return;
    const type = primaryNumber > 0 ? "adopt" : "established";
    toAll(this.#parts, { type, view: this.#parts.view.id, primaryNumber });
  }

  /** A member has durably adopted the log under this number. */
  adopted(from: NodeId, primaryNumber: number): void {
    if (!this.#haveAll("adopted", from, primaryNumber)) return;
    toAll(this.#parts, { type: "established", view: this.#parts.view.id, primaryNumber });
  }

  /** Records an acknowledgement of the latest offer. Returns true once all members have sent it. */
  #haveAll(step: "synced" | "adopted", from: NodeId, primaryNumber: number): boolean {
    const offered = this.#offered;
    if (offered?.primaryNumber !== primaryNumber) return false;
    offered[step].add(from);
    return offered[step].size >= this.#parts.view.members.length;
  }
}

/** Includes this node. */
function toAll({ view, outlet }: Pick<OfferingParts, "view" | "outlet">, message: KernelMessage): void {
  for (const member of view.members) outlet.send(member.id, message);
}

export function mismatch(node: NodeId, cause: string): string {
  return `The log of node ${node} does not continue as it should: ${cause} It is fetched as a whole.`;
}
