// The coordinator's side of view formation: selects and fetches the best log and the newest status, evaluates quorum,
// offers the result to every member and collects their acknowledgements. Members verify the offer in formation.ts.
//
// The header of formation.ts explains the promise and the adoption, and ../README.md defines the terms. An `exclude` of
// this node itself asks for a new view of the same members.

import { assert } from "../assert.ts";
import { earliest } from "../machine.ts";
import type { NodeId, View } from "../membership/view.ts";
import type { ArbiterOutcome, KernelMessage, LogEntry } from "../messages.ts";
import { given } from "../objects.ts";
import { eraId, FIRST_RECORDED_NUMBER, numberAfterRecovery } from "../quorum/era.ts";
import type { QuorumConfig } from "../quorum/types.ts";
import type { QuorumVerdict } from "../quorum/verdict.ts";
import { nameOf } from "../quorum/votes.ts";
import { Arbitration } from "./arbitration.ts";
import type { CarriedState } from "./carried.ts";
import type { Element } from "./element.ts";
import { type EraRecords, foundingEntry, foundsEra, precedingEras } from "./founding.ts";
import { type EraListener, isPartialStart } from "./later-era.ts";
import { catchUpFor, compareLogs, type DurableLog, extendLog, type LogState } from "./log.ts";
import type { Outlet } from "./replication.ts";
import {
  EMPTY_POSITION,
  evaluateStates,
  holderOfBestLog,
  holderOfNewestStatus,
  intactMembers,
  type MemberStates,
  membersNeedingFullState,
  mergedStatus,
  nextNumUpdates,
  type Rivalry,
  shareConfiguration,
  startsFromBackup,
} from "./selection.ts";
import { statusOf, versionOf } from "./version.ts";

type MessageOf<Type extends KernelMessage["type"]> = Extract<KernelMessage, { type: Type }>;
export type Offer = MessageOf<"catch-up">;

export interface OfferingDeps {
  readonly self: NodeId;
  readonly view: View;
  readonly log: DurableLog;
  readonly carried: CarriedState;
  readonly quorum: (cib: Element) => QuorumConfig;
  readonly mergeNodeState: (recorded: Element, own: Element) => Element;
  readonly mergeStatus?:
    | ((status: Element, nodeStates: readonly Element[], nowMs: number, recorded: Element) => Element)
    | undefined;
  readonly voteDelayMs?: ((cib: Element, view: View) => number) | undefined;
  readonly digestOf: (element: Element) => string;
  readonly outlet: Outlet;
  readonly nowMs: () => number;
  readonly epochMs: () => number;
  readonly eras: EraRecords;
  readonly eraListener: EraListener;
  readonly rivalry: Rivalry | undefined;
}

/** The log and the status section that the coordinator will offer. */
interface Candidate {
  log: LogState;
  status: Element;
}

export class Offering {
  readonly #deps: OfferingDeps;
  readonly #states: MemberStates;
  readonly #arbitration: Arbitration;
  #candidate: Candidate | undefined;
  /** What still has to arrive from other members. Undefined until the selection is made. */
  #fetching: { log: boolean; status: boolean } | undefined;
  #offered: { readonly primaryNumber: number; readonly synced: Set<NodeId>; readonly adopted: Set<NodeId> } | undefined;
  /** The offer is complete, but briefly held for the arbiter's response. */
  #waiting = false;
  /**
   * The phase of a partial start (later-era.ts). `listening`: the offer is held. `superseded`: a later era was heard,
   * so this view has no quorum. `renewing`: that era has fallen silent, and a new view is requested.
   */
  #start: "listening" | "superseded" | "renewing" | undefined;
  #statesRequested = false;

  /** `states` is shared with the formation, which fills it as the members' states arrive. */
  constructor(deps: OfferingDeps, states: MemberStates) {
    this.#deps = deps;
    this.#states = states;
    const quorum = () => deps.quorum((this.log ?? deps.log).document);
    this.#arbitration = new Arbitration({ ...deps, nameOf: (id) => nameOf(quorum(), id) });
  }

  /** The selected log; undefined until all states have arrived. */
  get log(): LogState | undefined {
    return this.#candidate?.log;
  }

  /** Selects the best log and the newest status, and fetches them. Acts once, after all states have arrived. */
  begin(): void {
    const { view, self, log, carried, outlet } = this.#deps;
    if (this.#fetching !== undefined) return;

    const lacking = membersNeedingFullState(self, this.#states);
    if (!this.#statesRequested) for (const id of lacking) outlet.send(id, { type: "state-wanted", view: view.id });
    this.#statesRequested = true;
    if (lacking.length > 0) return;

    const best = holderOfBestLog(self, this.#states);
    assert(this.#coversAllLogs(best), "the selected log must not be behind that of an intact member");
    const newest = holderOfNewestStatus(self, this.#states);
    this.#candidate = { log, status: statusOf(carried.published) };
    this.#fetching = { log: best !== self, status: newest !== self };

    if (best !== self) {
      const after = this.#states.get(self)?.position ?? EMPTY_POSITION;
      outlet.send(best, { type: "fetch", view: view.id, after, status: newest === best });
    }
    if (newest !== self && newest !== best) outlet.send(newest, { type: "fetch", view: view.id, status: true });
    this.#offerWhenComplete();
  }

  #coversAllLogs(holder: NodeId): boolean {
    const held = this.#states.get(holder)?.position ?? EMPTY_POSITION;
    return [...this.#states.values()].every(
      ({ position }) => !position.intact || (held.intact && compareLogs(held, position) >= 0),
    );
  }

  /** Takes a fetched log or status into the candidate. If the entries do not fit, fetches a snapshot instead. */
  fetched(from: NodeId, message: MessageOf<"fetched">): void {
    const candidate = this.#candidate;
    const fetching = this.#fetching;
    if (candidate === undefined || fetching === undefined || !(fetching.log || fetching.status)) {
      this.#deps.outlet.drop(from, "fetched");
      return;
    }

    if (message.status !== undefined) {
      candidate.status = message.status;
      fetching.status = false;
    }

    if (message.log !== undefined && fetching.log) {
      const extended = extendLog(this.#deps.log, message.log);
      if (typeof extended === "string") {
        this.#deps.outlet.emit({
          type: "note",
          code: "log-mismatch",
          node: from,
          text: formatMismatch(this.#deps, from, extended),
        });
        this.#deps.outlet.send(from, { type: "fetch", view: this.#deps.view.id, after: EMPTY_POSITION, status: false });
        return;
      }
      candidate.log = extended.log;
      fetching.log = false;
    } else if (fetching.log && from === holderOfBestLog(this.#deps.self, this.#states)) {
      fetching.log = false;
    }

    this.#offerWhenComplete();
  }

  #offerWhenComplete(): void {
    const candidate = this.#candidate;
    if (candidate === undefined || this.#waiting || this.#fetching?.log !== false || this.#fetching.status) return;
    candidate.log = shareConfiguration(candidate.log, this.#deps.carried.published, this.#deps.digestOf);
    const recorded = candidate.status;
    candidate.status = mergedStatus(candidate.status, this.#deps.self, this.#states, this.#deps);
    const nodeStates = [...this.#states].sort(([a], [b]) => a - b).flatMap(([, { nodeState }]) => nodeState ?? []);
    candidate.status =
      this.#deps.mergeStatus?.(candidate.status, nodeStates, this.#deps.nowMs(), recorded) ?? candidate.status;

    if (this.#mustListen(candidate)) {
      this.#start = "listening";
      this.#advanceStart(candidate);
    } else this.#offerAfterVote(candidate);
  }

  /** True if this is a partial start that could have quorum, and so must first listen for a later era. */
  #mustListen(candidate: Candidate): boolean {
    const { rivalry, quorum, view } = this.#deps;
    if (rivalry !== undefined) return false;
    if (!isPartialStart(quorum(candidate.log.document), view)) return false;

    const { quorate, arbiter } = this.#evaluateQuorum(candidate);
    return quorate || arbiter === "wanted";
  }

  get #startDeadlineMs(): number | undefined {
    const { eraListener } = this.#deps;
    if (this.#start === "listening") return eraListener.listensUntilMs;
    return this.#start === "superseded" ? eraListener.supersededUntilMs(this.#states) : undefined;
  }

  #advanceStart(candidate: Candidate): void {
    const { eraListener, nowMs, outlet, self } = this.#deps;
    if (nowMs() < (this.#startDeadlineMs ?? Number.POSITIVE_INFINITY)) return;

    if (this.#start === "listening") {
      this.#start = nowMs() < eraListener.supersededUntilMs(this.#states) ? "superseded" : undefined;
      this.#offerAfterVote(candidate);
    } else {
      this.#start = "renewing";
      outlet.emit({ type: "exclude", node: self });
    }
  }

  get #supersession(): Pick<Offer, "isSuperseded"> {
    return this.#start === "superseded" || this.#start === "renewing" ? { isSuperseded: true } : {};
  }

  #offerAfterVote(candidate: Candidate): void {
    if (this.#evaluateQuorum(candidate).arbiter === "wanted") this.#requestVote(candidate);
    this.#waiting = this.#arbitration.worthWaiting;
    if (!this.#waiting) this.#offerToAll(candidate);
  }

  #offerToAll(candidate: Candidate): void {
    const document = candidate.log.document;
    const verdict = this.#evaluateQuorum(candidate);
    const offered = this.#assignNumber(verdict, candidate);
    const founding = this.#foundingEntry(candidate, verdict, offered);
    const version = { ...versionOf(document), numUpdates: nextNumUpdates(document, this.#states) };
    for (const member of this.#deps.view.members) {
      const state = this.#states.get(member.id);
      assert(state !== undefined, "a member without a state was to be caught up");
      const difference = catchUpFor(candidate.log, state.position);
      const hasStatus = state.statusDigest === this.#deps.digestOf(candidate.status);
      this.#deps.outlet.send(member.id, {
        ...this.#offer(offered, version),
        ...given({ log: difference, founding }),
        ...(hasStatus ? {} : { status: candidate.status }),
      });
    }
  }

  #foundsEra({ log }: Candidate): boolean {
    return foundsEra(this.#deps.quorum(log.document), this.#deps, this.#states);
  }

  /**
   * The primary number to propose: above all that a member has promised or adopted, and in a new range for a new era.
   */
  #nextNumber(candidate: Candidate): number {
    const { quorum, self } = this.#deps;
    let next = 1;
    for (const { position } of this.#states.values()) {
      next = Math.max(next, position.promisedPrimary + 1, position.adoptedPrimary + 1);
    }
    if (!this.#foundsEra(candidate)) return next;

    const others = quorum(candidate.log.document).nodes.filter(({ id }) => id !== self);
    const place = { rank: others.filter(({ id }) => id < self).length, nodes: others.length + 1 };
    return numberAfterRecovery(Math.max(next, FIRST_RECORDED_NUMBER), place);
  }

  #foundingEntry(candidate: Candidate, verdict: QuorumVerdict, primaryNumber: number): LogEntry | undefined {
    const { eras, view, epochMs } = this.#deps;
    if (!verdict.primary || !this.#foundsEra(candidate)) return undefined;

    const id = eraId({ promisedPrimary: primaryNumber, promisedMembers: view.members });
    const founded = eras.found(candidate.log.document, {
      eras: [...precedingEras(this.#states), id],
      members: view.members.map((member) => member.id),
      ...given({ survivors: verdict.survivors }),
      isRegistered: verdict.arbiter === "granted",
      isRecovery: this.#deps.carried.override !== undefined,
    });
    const who = startsFromBackup(this.#states) ? "systole restore" : "systole cib recover";
    return foundingEntry(candidate.log, founded, { primaryNumber, requestId: `era-${id}`, who, epochMs: epochMs() });
  }

  /**
   * Begins an offer, and returns its primary number: 0 if the view is not primary, or the one that the arbiter granted.
   */
  #assignNumber(verdict: QuorumVerdict, candidate: Candidate): number {
    assert(!verdict.quorate || this.#deps.rivalry?.waits !== true, "a view that yields to a rival era must not act");
    assert(
      !verdict.quorate || this.#start === undefined,
      "a start must not act while it listens for or hears a later era",
    );
    const voted = verdict.arbiter === "granted" ? this.#arbitration.vote?.number : undefined;
    const primaryNumber = verdict.primary ? (voted ?? this.#nextNumber(candidate)) : 0;
    this.#offered = { primaryNumber, synced: new Set(), adopted: new Set() };
    return primaryNumber;
  }

  #offer(primaryNumber: number, version: Offer["version"]): Offer {
    const { carried, view, digestOf } = this.#deps;
    const document = this.#candidate?.log.document;
    assert(document !== undefined, "an offer without a candidate");
    return {
      type: "catch-up",
      view: view.id,
      primaryNumber,
      fenced: carried.fenced,
      startOverride: carried.override !== undefined,
      ...given({ arbiter: this.#arbitration.vote }),
      ...this.#supersession,
      version,
      digest: digestOf(document),
    };
  }

  #evaluateQuorum({ log }: Candidate): QuorumVerdict {
    const { carried, quorum, view, rivalry } = this.#deps;
    const { fenced, override } = carried;
    const learned = { fenced, startOverride: override !== undefined, arbiter: this.#arbitration.vote };
    return evaluateStates(quorum(log.document), view, this.#states, { ...learned, ...this.#supersession }, rivalry);
  }

  #requestVote(candidate: Candidate): void {
    const { quorum, carried, view, voteDelayMs } = this.#deps;
    const { arbiter: register } = quorum(candidate.log.document);
    if (register === undefined) return;
    const startOverride = carried.override !== undefined;
    const half = { register, number: this.#nextNumber(candidate), ...intactMembers(this.#states), startOverride };
    this.#arbitration.request({ ...half, delayMs: voteDelayMs?.(carried.published, view) ?? 0 });
  }

  get deadlineMs(): number | undefined {
    return earliest(this.#arbitration.deadlineMs, this.#startDeadlineMs);
  }

  tick(): void {
    if (this.#candidate !== undefined) this.#advanceStart(this.#candidate);
    this.#arbitration.tick();
    this.#offerIfReady();
  }

  arbiterOutcome(id: string, outcome: ArbiterOutcome): void {
    this.#arbitration.outcome(id, outcome);
    this.#offerIfReady();
  }

  #offerIfReady(): void {
    if (!this.#waiting || this.#arbitration.worthWaiting) return;
    this.#waiting = false;
    if (this.#candidate !== undefined) this.#offerToAll(this.#candidate);
  }

  /** Re-evaluates quorum after a confirmed fence or an operator override. */
  reconsider(head: Element): void {
    const candidate = this.#candidate;
    if (candidate === undefined || this.#offered?.primaryNumber !== 0) return;
    const verdict = this.#evaluateQuorum(candidate);
    if (verdict.arbiter === "wanted") this.#requestVote(candidate);
    if (!verdict.primary) return;

    // Only the first offer of a view can change the log, so a founding needs a new view of the same members.
    const { outlet, self } = this.#deps;
    if (this.#foundsEra(candidate)) outlet.emit({ type: "exclude", node: self });
    else broadcast(this.#deps, this.#offer(this.#assignNumber(verdict, candidate), versionOf(head)));
  }

  /** A member has durably promised this number (0: nothing to promise). */
  synced(from: NodeId, primaryNumber: number): void {
    if (!this.#haveAll("synced", from, primaryNumber)) return;
    const type = primaryNumber > 0 ? "adopt" : "established";
    broadcast(this.#deps, { type, view: this.#deps.view.id, primaryNumber });
  }

  /** A member has durably adopted the log under this number. */
  adopted(from: NodeId, primaryNumber: number): void {
    if (!this.#haveAll("adopted", from, primaryNumber)) return;
    broadcast(this.#deps, { type: "established", view: this.#deps.view.id, primaryNumber });
  }

  /** Records an acknowledgement of the latest offer. Returns true once all members have sent it. */
  #haveAll(step: "synced" | "adopted", from: NodeId, primaryNumber: number): boolean {
    const offered = this.#offered;
    if (offered?.primaryNumber !== primaryNumber) return false;
    offered[step].add(from);
    return offered[step].size >= this.#deps.view.members.length;
  }
}

/** Sends a message to all members, including this node. */
function broadcast({ view, outlet }: Pick<OfferingDeps, "view" | "outlet">, message: KernelMessage): void {
  for (const member of view.members) outlet.send(member.id, message);
}

export function formatMismatch({ quorum, log }: OfferingDeps, node: NodeId, cause: string): string {
  return `The log of ${nameOf(quorum(log.document), node)} cannot be applied: ${cause} Its whole CIB is fetched instead.`;
}
