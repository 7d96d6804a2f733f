// View formation (state exchange and log recovery) as every member runs it. The coordinator's side is in offering.ts.
//
// Members exchange their states. The coordinator then sends each an offer, which catches it up to the best log and the
// newest status. A primary view also takes two durable rounds, as in Paxos:
// - The promise makes the view's primary number unique. Two views that could both be primary share a member, and that
//   member promises each number once.
// - The adoption then stores the log under that number. Later views choose the log with the highest adopted number, so
//   uncommitted entries on an old disk can never override what was acknowledged or refused since.
//
// The arbiter's vote is obtained before the first promise, so its register is never behind a disk.
//
// A view is "divided" if its members come from eras that cannot be ordered (../quorum/eras.md). messages.ts lists the
// messages in order.

import { assert } from "../assert.ts";
import type { NodeId, View } from "../membership/view.ts";
import type { ArbiterOutcome, KernelMessage, LogSnapshot, QuorumState } from "../messages.ts";
import { given } from "../objects.ts";
import { isRestored } from "../quorum/era.ts";
import { chooseEra, type EraChoice, type EraConflict } from "../quorum/era-choice.ts";
import {
  findConflicts,
  formatNodeList,
  formatOwnConflict,
  formatPeerConflict,
  parseNodeList,
} from "../quorum/node-list-conflicts.ts";
import type { QuorumReason } from "../quorum/recovery.ts";
import type { QuorumNode } from "../quorum/types.ts";
import type { QuorumVerdict } from "../quorum/verdict.ts";
import { nameOf } from "../quorum/votes.ts";
import { recordFenced, recordOverride } from "./carried.ts";
import { sanitizeElement } from "./content.ts";
import { discardedBy, formatDiscarded } from "./discarded.ts";
import { childNamed, type Element, withAttributes, withChildren } from "./element.ts";
import { eraReport } from "./founding.ts";
import { catchUpFor, extendLog, incarnationsOf, type LogState, type LogWrite, snapshotOf } from "./log.ts";
import { formatMismatch, type Offer, Offering, type OfferingDeps } from "./offering.ts";
import {
  type CountedState,
  countedState,
  EMPTY_POSITION,
  evaluateStates,
  type MemberState,
  type MemberStates,
  shareConfiguration,
  startsFromBackup,
} from "./selection.ts";
import { composeCib, statusOf, versionOf } from "./version.ts";

type MessageOf<Type extends KernelMessage["type"]> = Extract<KernelMessage, { type: Type }>;

export interface FormationDeps extends OfferingDeps {
  readonly coordinator: NodeId;
  /** Called once the log is durably adopted under this number. */
  readonly adopted: (primaryNumber: number) => void;
  /** Called once all members agree. The result has no tree the second time in a view. */
  readonly established: (result: FormationResult) => void;
  /**
   * Called if the members' eras conflict. It ends this formation, and each part forms its own view. `early` has the
   * states that members have already sent for their part.
   */
  readonly divided: (conflict: EraConflict, early: MemberStates) => void;
}

export interface FormationResult {
  readonly primaryNumber: number;
  readonly verdict: QuorumVerdict;
  readonly tree: Element | undefined;
  /** The index of the last durable entry. */
  readonly index: number;
}

/** An offer that this member has verified. `log` is its result, and `work` the writes that the adoption will make. */
interface AcceptedOffer {
  offer: Offer;
  verdict: QuorumVerdict;
  readonly log: LogState;
  readonly work: readonly LogWrite[];
  readonly status: Element;
}

export class Formation {
  readonly #deps: FormationDeps;
  readonly #states = new Map<NodeId, CountedState>();
  /** States for the formation of a divided view, from members that have found the conflict of eras before this node. */
  readonly #earlyStates = new Map<NodeId, MemberState>();
  /** Which stores count. Chosen once all states have arrived. */
  #choice: EraChoice | undefined;
  /** The node list of each member's configuration file. */
  readonly #lists = new Map<NodeId, readonly Pick<QuorumNode, "id" | "name">[]>();
  #listsCompared = false;
  /** This node's full state, once sent. */
  #own: MemberState | undefined;
  /** The coordinator's side of the formation; undefined on other members. */
  readonly #offering: Offering | undefined;
  #accepted: AcceptedOffer | undefined;
  /** An offer that waits for a missing state or a snapshot. */
  #heldOffer: Offer | undefined;
  /** The offered entries did not fit, so a snapshot has been requested. */
  #refetching = false;
  /** The primary numbers for which `synced` was sent, the adoption was queued, and `adopted` was sent. */
  #syncedSent = -1;
  #adoptRequested = 0;
  #adoptedSent = 0;
  #establishedNumber: number | undefined;

  constructor(deps: FormationDeps) {
    this.#deps = deps;
    if (deps.self === deps.coordinator) this.#offering = new Offering(deps, this.#states);
  }

  /** Broadcasts this node's state as soon as no write is pending, so that its log position is certain. */
  start(): void {
    const { log, carried, view, digestOf, quorum, coordinator, eras } = this.#deps;
    if (this.#own !== undefined || log.busy) return;
    const own = carried.nodeState;
    const state: MemberState = {
      type: "state",
      view: view.id,
      position: log.position,
      version: versionOf(carried.published),
      ...given({ lastView: carried.lastView }),
      era: eraReport(eras, this.#deps),
      sequence: carried.sequence,
      statusDigest: digestOf(statusOf(carried.published)),
      fenced: carried.fenced,
      startOverride: carried.override !== undefined,
      ...(own === undefined ? {} : { nodeState: withNodeList(own, quorum(log.document).nodes) }),
    };
    this.#own = state;
    // Operation histories dominate the size of a state, so they are left out where possible. Only the coordinator reads
    // them, and it usually has them already.
    const short = { ...state, ...given({ nodeState: state.nodeState && withChildren(state.nodeState, []) }) };
    const forCoordinator: MemberState = this.#mayBeBrief() ? { ...short, brief: true } : state;
    for (const { id } of view.members) this.#sendState(id, id === coordinator ? forCoordinator : short);
  }

  /** True if this node's own state adds nothing to the status section that it has published. */
  #mayBeBrief(): boolean {
    const { carried, self, mergeNodeState } = this.#deps;
    const recorded = childNamed(statusOf(carried.published), "node_state", `${self}`);
    if (recorded === undefined || carried.nodeState === undefined) return false;
    return mergeNodeState(recorded, carried.nodeState) === recorded;
  }

  #sendState(to: NodeId, state: MemberState): void {
    this.#deps.outlet.send(to, {
      ...state,
      ...given({ nodeState: state.nodeState && sanitizeElement(state.nodeState) }),
    });
  }

  message(from: NodeId, message: KernelMessage): void {
    if (message.type === "state") this.#onState(from, message);
    else if (message.type === "fetch") this.#onFetch(from, message);
    else if (message.type === "fetched") this.#onFetched(from, message);
    else if (message.type === "synced") this.#offering?.synced(from, message.primaryNumber);
    else if (message.type === "adopted") this.#offering?.adopted(from, message.primaryNumber);
    else if (from !== this.#deps.coordinator) return;
    else if (message.type === "state-wanted" && this.#own !== undefined) this.#sendState(from, this.#own);
    else if (message.type === "catch-up") this.#catchUp(message);
    else if (message.type === "adopt") this.#adopt(message.primaryNumber);
    else if (message.type === "established") this.#onEstablished(message.primaryNumber);
  }

  #onState(from: NodeId, message: MemberState): void {
    const { view, carried, nowMs } = this.#deps;
    if (this.#choice === undefined && this.#states.has(from)) {
      this.#earlyStates.set(from, message);
      return;
    }

    const { nodeState, nodes } = withoutNodeList(message.nodeState);
    const state = nodeState === undefined ? message : { ...message, nodeState };
    this.#states.set(from, this.#choice === undefined ? state : countedState(from, state, this.#choice));
    this.#lists.set(from, nodes);
    for (const fencedIncarnation of message.fenced) recordFenced(carried, fencedIncarnation);
    if (message.startOverride) recordOverride(carried, nowMs());

    if (this.#states.size < view.members.length || this.#hasNodeListConflict() || !this.#chooseEra()) return;
    if (this.#heldOffer !== undefined && !this.#refetching) this.#catchUp(this.#heldOffer);
    this.#offering?.begin();
  }

  /** Decides, once, which stores count. Returns false if the view is divided instead. */
  #chooseEra(): boolean {
    if (this.#choice !== undefined) return true;

    const stores = [...this.#states].map(([id, { era, position }]) => ({ ...era, id, position }));
    const choice = chooseEra(stores.sort((a, b) => a.id - b.id));
    if ("parts" in choice) {
      this.#deps.divided(choice, this.#earlyStates);
      return false;
    }

    this.#choice = choice;
    for (const [id, state] of this.#states) this.#states.set(id, countedState(id, state, choice));
    return true;
  }

  /** Compares the members' node lists, once. If this node's list loses a conflict, it leaves, and true is returned. */
  #hasNodeListConflict(): boolean {
    const { view, self, outlet, quorum, log } = this.#deps;
    if (this.#listsCompared) return false;
    this.#listsCompared = true;

    const { nodes } = quorum(log.document);
    const lists = view.members.map(({ id, seniority, primaryNumber }) => {
      const list = id === self ? nodes.filter(({ place }) => place !== undefined) : (this.#lists.get(id) ?? []);
      return { member: id, runs: seniority > 0 && primaryNumber > 0, nodes: list };
    });
    const conflicts = findConflicts(lists);

    const own = conflicts.find(({ member }) => member === self);
    if (own !== undefined) {
      const nameOf = (id: NodeId) => this.#lists.get(id)?.find((node) => node.id === id)?.name ?? `id ${id}`;
      outlet.refuse("config-contradicts", formatOwnConflict(own, nameOf));
      return true;
    }

    for (const conflict of conflicts) {
      outlet.emit({
        type: "note",
        code: "config-contradicts",
        node: conflict.member,
        text: formatPeerConflict(conflict),
      });
    }
    return false;
  }

  #onFetch(from: NodeId, message: MessageOf<"fetch">): void {
    const { log, carried, view, outlet } = this.#deps;
    const held = this.#offering?.log ?? log;
    const difference = message.after === undefined ? undefined : catchUpFor(held, message.after);
    outlet.send(from, {
      type: "fetched",
      view: view.id,
      ...given({ log: difference }),
      ...(message.status ? { status: statusOf(carried.published) } : {}),
    });
  }

  #onFetched(from: NodeId, message: MessageOf<"fetched">): void {
    if (this.#refetching && from === this.#deps.coordinator) this.#refetched(message);
    else this.#offering?.fetched(from, message);
  }

  get deadlineMs(): number | undefined {
    return this.#offering?.deadlineMs;
  }

  tick(): void {
    this.#offering?.tick();
  }

  arbiterOutcome(id: string, outcome: ArbiterOutcome): void {
    this.#offering?.arbiterOutcome(id, outcome);
  }

  /** Re-evaluates quorum after new facts: an established non-primary view may become primary. */
  reconsider(head: Element): void {
    if (this.#establishedNumber === 0) this.#offering?.reconsider(head);
  }

  /** The current reason why the established view is not primary, if it is not. */
  get obstacle(): QuorumReason | undefined {
    const accepted = this.#accepted;
    if (accepted === undefined || this.#establishedNumber !== 0) return undefined;
    const { fenced, override } = this.#deps.carried;
    const { primary, reason, advisesRecovery } = this.#evaluateQuorum(accepted.log.document, {
      ...accepted.offer,
      fenced,
      startOverride: override !== undefined,
    });
    return primary ? undefined : { reason, advisesRecovery };
  }

  /**
   * Verifies the coordinator's offer against its digest, and accepts it. If the entries do not fit, fetches a snapshot.
   */
  #catchUp(offer: Offer): void {
    const { log, carried, outlet, view } = this.#deps;
    if (this.#states.size < view.members.length) {
      // This member cannot verify the offer until it has all states.
      this.#heldOffer = offer;
      return;
    }
    this.#heldOffer = undefined;

    if (this.#accepted !== undefined) {
      // A second offer in this view only gives a number to a view that had none.
      if (this.#accepted.offer.primaryNumber > 0 || offer.founding !== undefined) this.#drop("catch-up");
      else this.#accept({ ...this.#accepted, offer });
      return;
    }

    const extended = extendLog(log, offer.log);
    const status = offer.status ?? statusOf(carried.published);
    if (typeof extended !== "string" && this.#deps.digestOf(extended.log.document) === offer.digest) {
      const verdict = this.#evaluateQuorum(extended.log.document, offer);
      const shared = shareConfiguration(extended.log, carried.published, this.#deps.digestOf);
      this.#accept({ offer, verdict, log: shared, work: extended.work, status });
      return;
    }

    if (offer.log?.difference === "whole") {
      const text = `The document from node ${this.#deps.coordinator} does not match its digest. Restart this node; if the error recurs, check that all nodes run the same release.`;
      outlet.selfTerminate("diverged", text);
      return;
    }

    const cause = typeof extended === "string" ? extended : "The digests differ.";
    outlet.emit({ type: "note", code: "log-mismatch", text: formatMismatch(this.#deps, this.#deps.self, cause) });
    this.#refetching = true;
    this.#heldOffer = offer;
    outlet.send(this.#deps.coordinator, { type: "fetch", view: view.id, after: EMPTY_POSITION, status: false });
  }

  /** Ignores a message of the coordinator that contradicts the protocol. */
  #drop(type: KernelMessage["type"]): void {
    this.#deps.outlet.drop(this.#deps.coordinator, type);
  }

  #refetched(message: MessageOf<"fetched">): void {
    const offer = this.#heldOffer;
    this.#refetching = false;
    if (offer !== undefined && message.log !== undefined) this.#catchUp({ ...offer, log: message.log });
  }

  #evaluateQuorum(document: Element, offer: Offer): QuorumVerdict {
    const { view, quorum, rivalry } = this.#deps;
    return evaluateStates(quorum(document), view, this.#states, offer, rivalry);
  }

  /**
   * This member's verdict on the view. If it differs from the coordinator's, the coordinator's counts: a view that
   * never formed could neither fail over nor stop.
   */
  #verdictFor({ log, offer }: AcceptedOffer): QuorumVerdict {
    const { outlet, quorum, coordinator } = this.#deps;
    const verdict = this.#evaluateQuorum(log.document, offer);
    const primary = offer.primaryNumber > 0;
    if (verdict.primary === primary) return verdict;

    const reason =
      `${nameOf(quorum(log.document), coordinator)} says that this view is ${primary ? "primary" : "not primary"}. This node counts differently, but follows it. ` +
      `Check that all nodes have the same quorum settings and release.`;
    outlet.emit({ type: "note", code: "verdict-differs", text: `${reason} The count here: ${verdict.reason}` });
    const { unfenced: _unfenced, ...count } = verdict;
    return { ...count, primary, quorate: primary, reason, advisesRecovery: false };
  }

  /** Accepts a verified offer, and promises its primary number on disk. */
  #accept(accepted: AcceptedOffer): void {
    const { log, view } = this.#deps;
    const { offer } = accepted;
    // A node promises each number once.
    const isPromised = offer.primaryNumber > 0 && offer.primaryNumber <= log.position.promisedPrimary;
    const founded = isPromised ? undefined : withFounding(accepted);
    if (founded === undefined) {
      this.#drop("catch-up");
      return;
    }

    this.#accepted = { ...founded, verdict: this.#verdictFor(accepted) };
    if (offer.primaryNumber > 0) {
      const members = incarnationsOf(view.members);
      log.enqueue({ record: { record: "promise", primaryNumber: offer.primaryNumber, members } });
    } else {
      this.persisted();
    }
  }

  /** Writes the offered log to disk under the promised number, now that all members have promised it. */
  #adopt(primaryNumber: number): void {
    const { log, view } = this.#deps;
    const accepted = this.#accepted;
    if (accepted?.offer.primaryNumber !== primaryNumber || this.#adoptRequested >= primaryNumber) return;
    if (this.#syncedSent !== primaryNumber) {
      this.#drop("adopt");
      return;
    }

    this.#adoptRequested = primaryNumber;
    this.#reportEra(accepted.offer);
    for (const work of accepted.work) {
      if (work.record.record !== "whole") log.enqueue(work);
      else {
        const promise = { promisedPrimary: primaryNumber, promisedMembers: incarnationsOf(view.members) };
        const { position: taken } = work.record.snapshot;
        const wholePrimary = Math.max(taken.wholePrimary ?? 0, log.position.wholePrimary ?? 0);
        const position = { ...taken, ...promise, wholePrimary, intact: true, empty: false };
        const record = { record: "whole", snapshot: { ...work.record.snapshot, position } } as const;
        this.#reportDiscarded(record.snapshot);
        log.enqueue({ record, after: accepted.log.document });
      }
    }
    log.enqueue({ record: { record: "adopt", primaryNumber } });
  }

  /** Notes that a new era begins, and that a restore on this node is dropped, where that is so. */
  #reportEra({ founding }: Offer): void {
    const { log, self, outlet } = this.#deps;
    if (founding !== undefined) {
      const text = `A new era begins, by "${founding.who}". Its configuration replaces that of the nodes that return.`;
      outlet.emit({ type: "note", code: "era-founded", text });
    }

    const { displaced, isFounder } = this.#states.get(self) ?? {};
    const isUsed = isFounder || (startsFromBackup(this.#states) && displaced === undefined);
    if (!isRestored(log.position) || isUsed) return;
    const text =
      "The restore on this node is dropped: the cluster has quorum without it, so this node takes the cluster's configuration. " +
      "If the cluster was not started from that backup and should be, stop all nodes, and restore it on a majority.";
    outlet.emit({ type: "note", code: "restore-dropped", text });
  }

  #reportDiscarded(replacement: LogSnapshot): void {
    const { log, quorum, outlet } = this.#deps;
    const discarded = discardedBy(replacement, log, quorum(log.document).unfenced === true);
    if (discarded !== undefined)
      outlet.emit({ type: "note", code: "changes-discarded", text: formatDiscarded(discarded) });
  }

  /** Continues after a confirmed write. */
  persisted(): void {
    const { log } = this.#deps;
    this.start();
    const primaryNumber = this.#accepted?.offer.primaryNumber;
    if (primaryNumber === undefined) return;
    const promised = primaryNumber === 0 || log.position.promisedPrimary === primaryNumber;
    if (promised && this.#syncedSent < primaryNumber) this.#sendSynced(primaryNumber);
    // The position alone does not show the adoption: a restored store may have the same number from its backup.
    const isWritten = this.#adoptRequested === primaryNumber && !log.busy && !log.hasQueued;
    if (isWritten && this.#adoptedSent < primaryNumber) this.#sendAdopted(primaryNumber);
  }

  #sendAdopted(primaryNumber: number): void {
    const { outlet, view, coordinator, log } = this.#deps;
    assert(log.position.wholePrimary === primaryNumber, "an adoption is reported only once it is on disk");
    this.#adoptedSent = primaryNumber;
    this.#deps.adopted(primaryNumber);
    outlet.send(coordinator, { type: "adopted", view: view.id, primaryNumber });
  }

  #sendSynced(primaryNumber: number): void {
    const { outlet, view, coordinator, log } = this.#deps;
    const isOnDisk = primaryNumber === 0 || log.position.promisedPrimary === primaryNumber;
    assert(isOnDisk, "a promise is reported only once it is on disk");
    this.#syncedSent = primaryNumber;
    outlet.send(coordinator, { type: "synced", view: view.id, primaryNumber });
  }

  #onEstablished(primaryNumber: number): void {
    const { view, coordinator } = this.#deps;
    const accepted = this.#accepted;
    if (accepted?.offer.primaryNumber !== primaryNumber || this.#establishedNumber === primaryNumber) return;
    if (primaryNumber !== this.#adoptedSent) {
      this.#drop("established");
      return;
    }

    const first = this.#establishedNumber === undefined;
    this.#establishedNumber = primaryNumber;
    const { verdict, offer, log, status } = accepted;
    const root = { quorate: verdict.quorate, coordinator };
    const tree = first ? composeCib(log.document, status, offer.version.numUpdates, root) : undefined;
    assert(view.members.length === this.#states.size, "established without all states");
    this.#deps.established({ primaryNumber, verdict, tree, index: log.position.index });
  }
}

/**
 * Adds the first entry of a new era to the offered log, if there is one. Both are written as one snapshot, so that no
 * crash leaves one without the other. Undefined if the entry does not fit.
 */
function withFounding(accepted: AcceptedOffer): AcceptedOffer | undefined {
  const { founding, primaryNumber } = accepted.offer;
  if (founding === undefined) return accepted;

  const founded = extendLog(accepted.log, { difference: "entries", entries: [founding] });
  if (typeof founded === "string") return undefined;
  const log = { ...founded.log, position: { ...founded.log.position, adoptedPrimary: primaryNumber } };
  return { ...accepted, log, work: [{ record: { record: "whole", snapshot: snapshotOf(log) } }] };
}

/** The quorum state of a newly installed view. */
export function initialQuorumState(view: View, coordinator: NodeId): QuorumState {
  return {
    view,
    coordinator,
    quorate: false,
    primary: false,
    established: false,
    primaryNumber: 0,
    votes: 0,
    expectedVotes: 0,
    reason: "Joining the cluster. Services keep running.",
    missing: [],
  };
}

/** The attribute of a member's <node_state> that carries its node list. */
const NODES = "systole-nodes";

function withNodeList(own: Element, nodes: readonly QuorumNode[]): Element {
  const listed = nodes.filter(({ place }) => place !== undefined);
  return listed.length === 0 ? own : withAttributes(own, { [NODES]: formatNodeList(listed) });
}

/** Takes the node list out of a received <node_state>. Without a list, only the sender's own id and name are known. */
function withoutNodeList(received: Element | undefined): {
  readonly nodeState: Element | undefined;
  readonly nodes: readonly Pick<QuorumNode, "id" | "name">[];
} {
  if (received === undefined) return { nodeState: undefined, nodes: [] };
  const { id, uname, [NODES]: list } = received.attributes;
  if (list !== undefined)
    return { nodeState: withAttributes(received, { [NODES]: undefined }), nodes: parseNodeList(list) };
  return { nodeState: received, nodes: uname === undefined ? [] : [{ id: Number(id), name: uname }] };
}
