// Decides which members may keep or get each remote node, and when the node is lost. It runs on its own timer, whatever
// the transition waits for. docs/internals/remote-nodes.md explains owners, epochs and sessions.
//
// When an owner reports that its node is silent, or a member is slow to attach, a search begins: all members dial the
// node. If a member that the constraints allow reaches it, the node is taken from the members that do not. If none
// reaches it within the detection time, the node is lost. reports.ts and results.ts supply the evidence.

import type { Element } from "../../../kernel/cib/element.ts";
import { earliest } from "../../../kernel/machine.ts";
import type { NodeId } from "../../../kernel/membership/view.ts";
import { groupBy } from "../../../kernel/objects.ts";
import { isLost, isSeen } from "../../../model/cib/remote-nodes.ts";
import { transientAttribute } from "../../attributes/edits.ts";
import type { Session } from "../../remote/messages.ts";
import { DEFAULT_DETECTION_MS, EPOCH_META, isConnection } from "../../remote/messages.ts";
import {
  ISSUED_EPOCH,
  isConnected,
  issuedEpoch,
  isUnused,
  remoteState,
  SILENCE,
  stateEdit,
} from "../../remote/node-state.ts";
import type { OwnershipTerms } from "../../transition.ts";
import type { ControllerContext } from "../effects.ts";
import type { OperationSync } from "../transition/operation-sync.ts";
import type { PendingOperations } from "../transition/pending-operations.ts";
import { recordLoss } from "./absence.ts";
import { Addresses } from "./addresses.ts";
import { ATTACH_MS, Search } from "./search.ts";
import { endSession, liveOwner, sendToSession, setUnreached, updateState } from "./sessions.ts";

/** Between two checks while something is undecided. */
const CHECK_INTERVAL_MS = 250;
/**
 * The limit for an attempt whose failure gets no node fenced, but which a plan waits for. It allows for two lost
 * packets.
 */
const MAX_OPTIONAL_ATTEMPT_MS = 5000;

/** A member's attempt to attach: a pending start or migrate_from of the connection. */
interface Attempt extends Session {
  readonly member: NodeId;
  readonly sinceMs: number;
}

export class Ownership {
  readonly #pending: PendingOperations;
  readonly #sync: OperationSync;
  readonly #addresses = new Addresses();
  /** By node, from the last plan: the members that may own the node, and its detection time. */
  #terms: ReadonlyMap<string, OwnershipTerms> = new Map();
  readonly #searches = new Map<string, Search>();
  /** When each node that was in use lost its owner. A search may begin much later. */
  readonly #ownerlessSinceMs = new Map<string, number>();
  #checkAtMs: number | undefined;

  constructor(pending: PendingOperations, sync: OperationSync) {
    this.#pending = pending;
    this.#sync = sync;
  }

  get deadlineMs(): number | undefined {
    return this.#checkAtMs;
  }

  setTerms(terms: readonly OwnershipTerms[], nowMs: number): void {
    this.#terms = new Map(terms.map((entry) => [entry.node, entry]));
    for (const known of [this.#searches, this.#ownerlessSinceMs, this.#pending.unresponsive])
      for (const name of known.keys()) if (!this.#terms.has(name)) known.delete(name);
    if (terms.length > 0) this.#checkAtMs = nowMs;
  }

  /** Stops the clocks of all searches, because a view is forming. */
  pauseSearches(nowMs: number): void {
    for (const search of this.#searches.values()) search.step(undefined, nowMs);
  }

  clear(): void {
    this.setTerms([], 0);
  }

  /** A member is about to attach. Returns the node's detection time. */
  onAttempt(name: string, nowMs: number): number {
    this.#checkAtMs = nowMs;
    return this.detectionMs(name);
  }

  termsOf(name: string): OwnershipTerms | undefined {
    return this.#terms.get(name);
  }

  searchOf(name: string): Search | undefined {
    return this.#searches.get(name);
  }

  beginSearch(name: string, search: Search, nowMs: number): void {
    this.#searches.set(name, search);
    this.#checkAtMs = nowMs;
  }

  /**
   * Checks each node, if that is due. `isInformed` is false while reports are held for a background plan. Nothing is
   * decided then, because an answer of the node may be among them.
   */
  advance(context: ControllerContext, isInformed: boolean): void {
    if ((this.#checkAtMs ?? Number.POSITIVE_INFINITY) > context.nowMs) return;

    this.#checkAtMs = undefined;
    this.#addresses.reconcile(context);

    const attempts = this.#attempts();
    if (attempts.length > 0) this.#checkBy(context.nowMs + CHECK_INTERVAL_MS);
    const attemptsByNode = groupBy(attempts, ({ remote }) => remote);
    for (const terms of this.#terms.values()) {
      const { node: name } = terms;
      const attempt = attemptsByNode.get(name)?.find(({ epoch }) => epoch >= issuedEpoch(context.writer.working, name));
      const search = this.#updateSearch(terms, attempt, context);

      if (isInformed && search !== undefined) this.#decide(terms, search, attempt, context);
      else if (isInformed && attempt !== undefined) this.#limitMove(terms, attempt, context);
      this.#noteAbsence(name, attempt, context);
    }

    // Abort the revoked attempts. The order is repeated, because it may arrive before the operation has begun.
    for (const { remote, epoch, member } of attempts) {
      const isRevoked =
        epoch < issuedEpoch(context.writer.working, remote) && liveOwner(remote, context)?.epoch !== epoch;
      if (isRevoked) sendToSession({ remote, epoch }, member, { type: "release" }, context);
    }
  }

  /**
   * Begins, continues or ends the search for a node. Returns the search if a member is trying to reach the node.
   *
   * The search of an owned node begins with its owner's report (reports.ts). A node without an owner continues the
   * search that the status records, or gets a new one once a member tries to attach. The search ends if this partition
   * may not run services, if the node is lost or booting for the first time, or if no member may own it or tries to.
   */
  #updateSearch(terms: OwnershipTerms, attempt: Attempt | undefined, context: ControllerContext): Search | undefined {
    const { node: name } = terms;
    const { writer, nowMs } = context;
    const state = remoteState(writer.working, name);
    const owner = liveOwner(name, context);
    const isRebooting = owner === undefined && isGuestRebooting(terms, writer.working);
    // The member that is trying. Nobody tries while a guest reboots, so the coordinator stands in to keep the count
    // going.
    const member = owner?.member ?? attempt?.member ?? (isRebooting ? context.config.self : undefined);

    let search = this.#searches.get(name);
    if (owner === undefined) search ??= Search.parse(state?.attributes[SILENCE], nowMs);
    if (owner === undefined && member !== undefined) search ??= new Search(0, allowanceMs(terms, context), nowMs);

    // The first connection of a guest has the timeout of its start.
    const isBooting = terms.bootMs !== undefined && state?.attributes["expected"] !== "member" && !isRebooting;
    const isUnwanted = member === undefined && terms.members.length === 0;
    if (search === undefined || !context.runsServices || isLost(state) || isBooting || isUnwanted) {
      this.endSearch(name, context);
      return undefined;
    }

    this.#searches.set(name, search);
    search.step(member, nowMs);
    if (member === undefined) return undefined;

    if (search.needsHelp || owner !== undefined) updateState(name, SILENCE, search.record, context);
    this.#checkBy(nowMs + Math.min(search.remainingMs || CHECK_INTERVAL_MS, CHECK_INTERVAL_MS));
    return search;
  }

  /**
   * Gives up when the time of the search is over, or takes the node from the present member if another one reaches it.
   */
  #decide(terms: OwnershipTerms, search: Search, attempt: Attempt | undefined, context: ControllerContext): void {
    const { node: name, members } = terms;
    const owner = liveOwner(name, context);
    if (search.remainingMs === 0) {
      // Make the member that is trying fail. Its result gives the reason, and may show that only the key is missing.
      if (owner !== undefined)
        sendToSession({ remote: name, epoch: owner.epoch }, owner.member, { type: "give-up" }, context);
      else if (attempt !== undefined) revoke(name, context);
      else this.lose(name, `its daemon has not returned within ${search.allowedMs} ms of its shutdown`, context);
      return;
    }

    const others = members.filter((id) => id !== (owner ?? attempt)?.member && context.incarnationOf(id) !== undefined);
    const successors = others.filter((id) => search.reaches(id, context.nowMs));
    if (successors.length === 0 || !search.isTurnOver(context.nowMs) || context.isFencingRemote(name)) return;

    setUnreached(name, context, (id) => context.incarnationOf(id) !== undefined && !successors.includes(id));
    revoke(name, context);
    if (owner !== undefined) endSession({ remote: name, epoch: owner.epoch }, owner.member, context);
    search.step(undefined, context.nowMs);
  }

  /** Ends a move whose target has not attached in time. The node stays with its owner. */
  #limitMove(
    { node: name, detectionMs }: OwnershipTerms,
    { epoch, sinceMs }: Attempt,
    context: ControllerContext,
  ): void {
    const owner = liveOwner(name, context);
    const isOverdue = context.nowMs - sinceMs >= Math.min(detectionMs, MAX_OPTIONAL_ATTEMPT_MS);
    if (owner !== undefined && owner.epoch !== epoch && isOverdue) revoke(name, context);
  }

  /** Tracks whether the node is unresponsive, and since when it has had no owner. */
  #noteAbsence(name: string, attempt: Attempt | undefined, context: ControllerContext): void {
    const { writer, nowMs } = context;
    const state = remoteState(writer.working, name);
    const isSlow = attempt !== undefined && nowMs - attempt.sinceMs >= ATTACH_MS;
    if (isSlow || state?.attributes[SILENCE] !== undefined) this.#pending.unresponsive.add(name);
    else this.#pending.unresponsive.delete(name);

    if (!isConnected(state) || liveOwner(name, context) !== undefined) this.#ownerlessSinceMs.delete(name);
    else if (!this.#ownerlessSinceMs.has(name)) this.#ownerlessSinceMs.set(name, nowMs);
  }

  /** Marks the node as lost, and ends its search and any attempt. */
  lose(name: string, reason: string, context: ControllerContext): void {
    const sinceMs = earliest(this.#searches.get(name)?.heardMs, this.#ownerlessSinceMs.get(name));
    const heardMs = isSeen(context.writer.working, name) ? sinceMs : undefined;
    recordLoss(name, reason, heardMs === undefined ? undefined : Math.round(context.nowMs - heardMs), context);
    this.endSearch(name, context);
    revoke(name, context);
  }

  /**
   * Ends a search, and removes its record. The record stays while the owner repeats its reports in a new view: first
   * its attach, and then any silence, which continues from the record.
   */
  endSearch(name: string, context: ControllerContext): void {
    this.#searches.delete(name);

    const owner = this.#sync.isOver ? undefined : liveOwner(name, context);
    if (owner !== undefined && this.#sync.awaits(owner.member)) this.#checkBy(context.nowMs + CHECK_INTERVAL_MS);
    else updateState(name, SILENCE, undefined, context);
  }

  #attempts(): Attempt[] {
    return this.#pending.all.flatMap(({ node: member, operation: { resource, meta }, sinceMs }) => {
      const epoch = Number(meta[EPOCH_META]);
      const isAttempt = isConnection(resource) && epoch > 0 && typeof member !== "string";
      return isAttempt ? { remote: resource.id, epoch, member, sinceMs } : [];
    });
  }

  detectionMs(name: string): number {
    return this.#terms.get(name)?.detectionMs ?? DEFAULT_DETECTION_MS;
  }

  #checkBy(atMs: number): void {
    this.#checkAtMs = earliest(this.#checkAtMs, atMs);
  }
}

/** Issues a new epoch, which outdates the attempt in progress. */
function revoke(name: string, context: ControllerContext): void {
  const epoch = Math.max(issuedEpoch(context.writer.working, name) + 1, Math.floor(context.epochMs));
  context.writer.write([stateEdit(name, { [ISSUED_EPOCH]: `${epoch}` })]);
}

/** Whether a guest's daemon has shut down, although its virtual machine or container still runs. */
function isGuestRebooting({ node, isRestartable }: OwnershipTerms, cib: Element): boolean {
  return isRestartable && transientAttribute(cib, node, "shutdown") !== undefined;
}

/** How long a node without an owner may be silent. */
function allowanceMs({ node, detectionMs, bootMs }: OwnershipTerms, context: ControllerContext): number {
  const state = remoteState(context.writer.working, node);
  if (bootMs !== undefined) return isConnected(state) ? detectionMs : Math.max(detectionMs, bootMs);
  return state !== undefined && isUnused(state) ? Math.min(detectionMs, MAX_OPTIONAL_ATTEMPT_MS) : detectionMs;
}
