// View formation (state exchange and log recovery) as every member runs it. The coordinator's side is in offering.ts.
//
// Members exchange their states, and the coordinator catches all up to the best log and the newest status. A primary
// view then takes two durable rounds, as in Paxos. The promise makes its number unique: two views that could both be
// primary share a member, which promises each number once. Only then is the log adopted under that number. Later views
// choose the log with the highest adopted number, so an uncommitted tail on an old disk can never override what was
// acknowledged or refused since. The arbiter's vote is obtained before the first promise, so its register is never
// behind a disk.

import { assert } from "../assert.ts";
import type { NodeId, View } from "../membership/view.ts";
import type { ArbiterOutcome, KernelMessage, LogSnapshot, QuorumState } from "../messages.ts";
import { given } from "../objects.ts";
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
import { recordFenced } from "./carried.ts";
import { sanitizeElement } from "./content.ts";
import { discardedBy, formatDiscarded } from "./discarded.ts";
import { childNamed, type Element, withAttributes, withChildren } from "./element.ts";
import { catchUpFor, extendLog, incarnationsOf, type LogState, type LogWrite } from "./log.ts";
import { formatMismatch, type Offer, Offering, type OfferingDeps } from "./offering.ts";
import { EMPTY_POSITION, evaluateStates, type MemberState, shareConfiguration } from "./selection.ts";
import { composeCib, statusOf, versionOf } from "./version.ts";

type MessageOf<Type extends KernelMessage["type"]> = Extract<KernelMessage, { type: Type }>;

export interface FormationDeps extends OfferingDeps {
  readonly coordinator: NodeId;
  /** Called once the log is durably adopted under this number. */
  readonly adopted: (primaryNumber: number) => void;
  /** Called once all members agree. The result has no tree the second time in a view. */
  readonly established: (result: FormationResult) => void;
}

export interface FormationResult {
  readonly primaryNumber: number;
  readonly verdict: QuorumVerdict;
  readonly tree: Element | undefined;
  /** Of the last durable entry. */
  readonly index: number;
}

interface AcceptedOffer {
  offer: Offer;
  verdict: QuorumVerdict;
  readonly log: LogState;
  readonly work: readonly LogWrite[];
  readonly status: Element;
}

export class Formation {
  readonly #deps: FormationDeps;
  readonly #states = new Map<NodeId, MemberState>();
  /** The node list of each member's configuration file. */
  readonly #lists = new Map<NodeId, readonly Pick<QuorumNode, "id" | "name">[]>();
  #listsCompared = false;
  /** This node's full state, once sent. */
  #own: MemberState | undefined;
  /** Only on the coordinator. */
  readonly #offering: Offering | undefined;
  #accepted: AcceptedOffer | undefined;
  /** An offer that waits for a missing state or a snapshot. */
  #heldOffer: Offer | undefined;
  #refetching = false;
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
    const { log, carried, view, digestOf, quorum, coordinator } = this.#deps;
    if (this.#own !== undefined || log.busy) return;
    const own = carried.nodeState;
    const state: MemberState = {
      type: "state",
      view: view.id,
      position: log.position,
      version: versionOf(carried.shown),
      ...given({ lastView: carried.lastView }),
      sequence: carried.sequence,
      statusDigest: digestOf(statusOf(carried.shown)),
      fenced: carried.fenced,
      startOverride: carried.startOverride,
      ...(own === undefined ? {} : { nodeState: withNodeList(own, quorum(log.document).nodes) }),
    };
    this.#own = state;
    // Operation histories dominate the size. Only the coordinator reads them, and it usually has them already.
    const short = { ...state, ...given({ nodeState: state.nodeState && withChildren(state.nodeState, []) }) };
    const forCoordinator: MemberState = this.#mayBeBrief() ? { ...short, brief: true } : state;
    for (const { id } of view.members) this.#sendState(id, id === coordinator ? forCoordinator : short);
  }

  #mayBeBrief(): boolean {
    const { carried, self, mergeNodeState } = this.#deps;
    const recorded = childNamed(statusOf(carried.shown), "node_state", `${self}`);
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
    const { view, carried } = this.#deps;
    const { nodeState, nodes } = withoutNodeList(message.nodeState);
    this.#states.set(from, nodeState === undefined ? message : { ...message, nodeState });
    this.#lists.set(from, nodes);
    for (const fencedIncarnation of message.fenced) recordFenced(carried, fencedIncarnation);
    carried.startOverride ||= message.startOverride;
    if (this.#states.size < view.members.length || this.#hasNodeListConflict()) return;
    if (this.#heldOffer !== undefined && !this.#refetching) this.#catchUp(this.#heldOffer);
    this.#offering?.begin();
  }

  /** If this node's node list contradicts the others', it leaves before taking part. */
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
      ...(message.status ? { status: statusOf(carried.shown) } : {}),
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
    const { fenced, startOverride } = this.#deps.carried;
    const { primary, reason, advisesRecovery } = this.#evaluateQuorum(accepted.log.document, {
      ...accepted.offer,
      fenced,
      startOverride,
    });
    return primary ? undefined : { reason, advisesRecovery };
  }

  #catchUp(offer: Offer): void {
    const { log, carried, outlet, view } = this.#deps;
    if (this.#states.size < view.members.length) {
      // This member cannot verify the offer until it has all states.
      this.#heldOffer = offer;
      return;
    }
    this.#heldOffer = undefined;

    if (this.#accepted !== undefined) {
      // A second offer in this view changes only the number.
      this.#accept({ ...this.#accepted, offer });
      return;
    }

    const extended = extendLog(log, offer.log);
    const status = offer.status ?? statusOf(carried.shown);
    if (typeof extended !== "string" && this.#deps.digestOf(extended.log.document) === offer.digest) {
      const verdict = this.#evaluateQuorum(extended.log.document, offer);
      const shared = shareConfiguration(extended.log, carried.shown, this.#deps.digestOf);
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

  #refetched(message: MessageOf<"fetched">): void {
    const offer = this.#heldOffer;
    this.#refetching = false;
    if (offer !== undefined && message.log !== undefined) this.#catchUp({ ...offer, log: message.log });
  }

  #evaluateQuorum(document: Element, offer: Offer): QuorumVerdict {
    const { view, quorum } = this.#deps;
    return evaluateStates(quorum(document), view, this.#states, offer);
  }

  #accept(accepted: AcceptedOffer): void {
    const { log, outlet, view } = this.#deps;
    const { offer } = accepted;
    const verdict = this.#evaluateQuorum(accepted.log.document, offer);
    const promised = log.position.promisedPrimary;
    const isVoted = verdict.arbiter !== "granted" || offer.arbiter?.number === offer.primaryNumber;
    const isNew = offer.primaryNumber === 0 || offer.primaryNumber > promised;
    if (verdict.primary !== offer.primaryNumber > 0 || !isVoted || !isNew) {
      const text =
        `${nameOf(this.#deps.quorum(log.document), this.#deps.coordinator)} says that this view is ${offer.primaryNumber > 0 ? `primary ${offer.primaryNumber}` : "not primary"}, but this node disagrees: ` +
        `${verdict.reason} The view stays as it is; check that all nodes have the same quorum settings and release.`;
      outlet.emit({ type: "note", code: "verdict-differs", text });
      return;
    }
    this.#accepted = { ...accepted, verdict };
    if (offer.primaryNumber > 0) {
      const members = incarnationsOf(view.members);
      log.enqueue({ record: { record: "promise", primaryNumber: offer.primaryNumber, members } });
    } else {
      this.persisted();
    }
  }

  #adopt(primaryNumber: number): void {
    const { log, view } = this.#deps;
    const accepted = this.#accepted;
    if (accepted?.offer.primaryNumber !== primaryNumber || this.#adoptRequested >= primaryNumber) return;
    this.#adoptRequested = primaryNumber;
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
    if (primaryNumber > 0 && log.position.adoptedPrimary === primaryNumber && this.#adoptedSent < primaryNumber)
      this.#sendAdopted(primaryNumber);
  }

  #sendAdopted(primaryNumber: number): void {
    const { outlet, view, coordinator } = this.#deps;
    this.#adoptedSent = primaryNumber;
    this.#deps.adopted(primaryNumber);
    outlet.send(coordinator, { type: "adopted", view: view.id, primaryNumber });
  }

  #sendSynced(primaryNumber: number): void {
    const { outlet, view, coordinator } = this.#deps;
    this.#syncedSent = primaryNumber;
    outlet.send(coordinator, { type: "synced", view: view.id, primaryNumber });
  }

  #onEstablished(primaryNumber: number): void {
    const { view, coordinator } = this.#deps;
    const accepted = this.#accepted;
    if (accepted?.offer.primaryNumber !== primaryNumber || this.#establishedNumber === primaryNumber) return;
    const first = this.#establishedNumber === undefined;
    this.#establishedNumber = primaryNumber;
    const { verdict, offer, log, status } = accepted;
    const shown = { quorate: verdict.quorate, coordinator };
    const tree = first ? composeCib(log.document, status, offer.version.numUpdates, shown) : undefined;
    assert(view.members.length === this.#states.size, "established without all states");
    this.#deps.established({ primaryNumber, verdict, tree, index: log.position.index });
  }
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

/** The inverse. Without a list, only the sender's own id and name are known. */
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
