// Decides which members may keep or get each remote node, and when it is lost. It acts between plans and during them.
//
// When an owner reports a silence, or a member is slow to attach, all members search for the node. If one that the
// constraints allow reaches it, the node is taken from those that do not. If none does for the detection time, it is
// lost. The operations of a connection only carry this out, so their failures count only where this machine agrees.

import type { Element } from "../../../kernel/cib/element.ts";
import { earliest } from "../../../kernel/machine.ts";
import type { NodeId, View } from "../../../kernel/membership/view.ts";
import type { QuorumState } from "../../../kernel/messages.ts";
import { OCF } from "../../../model/cib/ocf-codes.ts";
import { isLost, isSeen, LOST, remoteNodes } from "../../../model/cib/remote-nodes.ts";
import { transientAttribute } from "../../attributes/edits.ts";
import { isFailure, isRecurring } from "../../executor/history.ts";
import type { OperationResult } from "../../operation.ts";
import type { RemoteReport, Session } from "../../remote/messages.ts";
import { DEFAULT_DETECTION_MS, EPOCH_META, isConnection, joinsSearches } from "../../remote/messages.ts";
import {
  ISSUED_EPOCH,
  isConnected,
  issuedEpoch,
  isUnused,
  ownerOf,
  remoteState,
  SILENCE,
  stateEdit,
  unreachedBy,
} from "../../remote/node-state.ts";
import type { OwnershipTerms } from "../../transition.ts";
import type { ControllerContext } from "../effects.ts";
import { historyOf, isActive, isHealthyOn } from "../status/history.ts";
import type { PendingOperations } from "../transition/pending-operations.ts";
import { admit, awaitDaemon, recordLoss, recordReboot, recordReturn, recordStop } from "./absence.ts";
import { Addresses } from "./addresses.ts";
import { hasCrashedAtWork, recordAttach } from "./attach.ts";
import { Search } from "./search.ts";
import { liveOwner, release, reprobe, sendToSession, setUnreached, updateState } from "./sessions.ts";

/** Between two checks while something is undecided. */
const CHECK_INTERVAL_MS = 250;
/** For an attempt whose failure fences nothing, but which a plan waits for. It allows for two lost packets. */
const MAX_OPTIONAL_ATTEMPT_MS = 5000;
/** A member of 0.2.0 does not report that it reaches a node again, so it gets another try after this time. */
const OLDER_MEMBER_RETRY_MS = 30_000;

/** A start or arrival of a connection that is in progress. */
interface Attempt extends Session {
  readonly member: NodeId;
  readonly sinceMs: number;
}

export class Ownership {
  readonly #pending: PendingOperations;
  readonly #addresses = new Addresses();
  /** Those of the last plan, by node. */
  #terms: ReadonlyMap<string, OwnershipTerms> = new Map();
  readonly #searches = new Map<string, Search>();
  readonly #retriesAtMs = new Map<string, number>();
  #view: View | undefined;
  #checkAtMs: number | undefined;

  constructor(pending: PendingOperations) {
    this.#pending = pending;
  }

  get deadlineMs(): number | undefined {
    return this.#checkAtMs;
  }

  setTerms(terms: readonly OwnershipTerms[], nowMs: number): void {
    this.#terms = new Map(terms.map((entry) => [entry.node, entry]));
    for (const name of this.#searches.keys()) if (!this.#terms.has(name)) this.#searches.delete(name);
    if (terms.length > 0) this.#checkAtMs = nowMs;
  }

  /** The count rests while a view forms. */
  setQuorumState({ view }: QuorumState, nowMs: number): void {
    this.#view = view;
    for (const search of this.#searches.values()) search.step(undefined, nowMs);
  }

  clear(): void {
    this.setTerms([], 0);
  }

  /** A member is about to attach. Returns the node's detection time. */
  attempts(name: string, nowMs: number): number {
    this.#checkAtMs = nowMs;
    return this.#detectionMs(name);
  }

  // --- decisions ---

  /** `isInformed`: no report is being held back. */
  advance(context: ControllerContext, isInformed: boolean): void {
    if ((this.#checkAtMs ?? Number.POSITIVE_INFINITY) > context.nowMs) return;

    this.#checkAtMs = undefined;
    if (this.#view?.members.every(({ id }) => this.#searchesToo(id))) this.#addresses.reconcile(context);

    const attempts = this.#attempts();
    if (attempts.length > 0) this.#checkBy(context.nowMs + CHECK_INTERVAL_MS);
    for (const terms of this.#terms.values()) {
      const { node: name } = terms;
      const isCurrent = ({ remote, epoch }: Attempt) =>
        remote === name && epoch >= issuedEpoch(context.writer.working, name);
      const attempt = attempts.find(isCurrent);
      const search = this.#count(terms, attempt, context);

      if (isInformed && search !== undefined) this.#decide(terms, search, attempt, context);
      else if (isInformed && attempt !== undefined) this.#limitMove(terms, attempt, context);
      this.#retryOlderMembers(name, context);
    }

    // Repeated, because the order may arrive before the operation has begun.
    for (const { remote, epoch, member } of attempts) {
      const isRevoked =
        epoch < issuedEpoch(context.writer.working, remote) && liveOwner(remote, context)?.epoch !== epoch;
      if (isRevoked) sendToSession({ remote, epoch }, member, { type: "release" }, context);
    }
  }

  /** Begins, continues or ends the search for a node. Returns it if a member is trying. */
  #count(terms: OwnershipTerms, attempt: Attempt | undefined, context: ControllerContext): Search | undefined {
    const { node: name } = terms;
    const { writer, nowMs } = context;
    const state = remoteState(writer.working, name);
    const owner = liveOwner(name, context);
    const isRebooting = owner === undefined && isGuestRebooting(terms, writer.working);
    const member = owner?.member ?? attempt?.member ?? (isRebooting ? context.config.self : undefined);

    let search = this.#searches.get(name);
    if (owner === undefined) search ??= Search.parse(state?.attributes[SILENCE], nowMs);
    if (owner === undefined && member !== undefined) search ??= new Search(0, allowanceMs(terms, context), nowMs);

    // The first connection of a guest has the timeout of its start.
    const isBooting = terms.bootMs !== undefined && state?.attributes["expected"] !== "member" && !isRebooting;
    const isUnwanted = member === undefined && terms.members.length === 0;
    if (search === undefined || !context.runsServices || isLost(state) || isBooting || isUnwanted) {
      this.#endSearch(name, context);
      return undefined;
    }

    this.#searches.set(name, search);
    search.step(member, nowMs);
    if (member === undefined) return undefined;

    if (search.needsHelp || owner !== undefined) updateState(name, SILENCE, search.record, context);
    this.#checkBy(nowMs + Math.min(search.remainingMs || CHECK_INTERVAL_MS, CHECK_INTERVAL_MS));
    return search;
  }

  #decide(terms: OwnershipTerms, search: Search, attempt: Attempt | undefined, context: ControllerContext): void {
    const { node: name, members } = terms;
    const owner = liveOwner(name, context);
    if (search.remainingMs === 0) {
      // The failure of whoever is trying tells the reason, and may show that only the key is missing.
      if (owner !== undefined)
        sendToSession({ remote: name, epoch: owner.epoch }, owner.member, { type: "give-up" }, context);
      else if (attempt !== undefined) revoke(name, context);
      else this.#lose(name, `its daemon has not returned within ${search.allowedMs} ms of its shutdown`, context);
      return;
    }

    const marked = unreachedBy(remoteState(context.writer.working, name));
    const others = members.filter((id) => id !== (owner ?? attempt)?.member && context.incarnationOf(id) !== undefined);
    const reaching = others.filter((id) => search.reaches(id, context.nowMs));
    const untried = owner === undefined ? others.filter((id) => !this.#searchesToo(id) && !marked.includes(id)) : [];
    const successors = reaching.length > 0 ? reaching : untried;
    if (successors.length === 0 || !search.isTurnOver(context.nowMs) || context.isFencingRemote(name)) return;

    setUnreached(name, context, (id) => context.incarnationOf(id) !== undefined && !successors.includes(id));
    revoke(name, context);
    if (owner !== undefined) release({ remote: name, epoch: owner.epoch }, owner.member, context);
    search.step(undefined, context.nowMs);
  }

  /** The node stays with its owner if the target of a move does not reach it. */
  #limitMove(
    { node: name, detectionMs }: OwnershipTerms,
    { epoch, sinceMs }: Attempt,
    context: ControllerContext,
  ): void {
    const owner = liveOwner(name, context);
    const isOverdue = context.nowMs - sinceMs >= Math.min(detectionMs, MAX_OPTIONAL_ATTEMPT_MS);
    if (owner !== undefined && owner.epoch !== epoch && isOverdue) revoke(name, context);
  }

  #retryOlderMembers(name: string, context: ControllerContext): void {
    const atMs = this.#retriesAtMs.get(name) ?? context.nowMs + OLDER_MEMBER_RETRY_MS;
    this.#retriesAtMs.delete(name);
    if (atMs <= context.nowMs) setUnreached(name, context, (id, isMarked) => isMarked && this.#searchesToo(id));
    if (unreachedBy(remoteState(context.writer.working, name)).every((id) => this.#searchesToo(id))) return;

    this.#retriesAtMs.set(name, atMs);
    this.#checkBy(atMs);
  }

  #lose(name: string, reason: string, context: ControllerContext, before?: Element): void {
    const heardMs = isSeen(context.writer.working, name) ? this.#searches.get(name)?.heardMs : undefined;
    recordLoss(name, reason, heardMs === undefined ? undefined : Math.round(context.nowMs - heardMs), context, before);
    this.#endSearch(name, context);
    revoke(name, context);
  }

  #endSearch(name: string, context: ControllerContext): void {
    this.#searches.delete(name);
    updateState(name, SILENCE, undefined, context);
  }

  // --- reports of the members ---

  report(report: RemoteReport, from: NodeId, context: ControllerContext): void {
    if (context.incarnationOf(from) === undefined) return;

    const { remote, epoch } = report;
    const cib = context.writer.working;
    const isOwner = ownerOf(cib, remote)?.epoch === epoch;
    switch (report.type) {
      case "remote-attached":
        this.#attached(report, from, context);
        break;
      case "remote-superseded":
        // An epoch that no coordinator remembers: the status was lost, and the clock is behind.
        if (report.laterEpoch > issuedEpoch(cib, remote))
          context.writer.write([stateEdit(remote, { [ISSUED_EPOCH]: `${report.laterEpoch}` })]);
        release(report, from, context);
        break;
      case "remote-silent":
        if (isOwner) this.#silent(report, from, context);
        break;
      case "remote-lost":
        if (!isOwner) release(report, from, context);
        // Otherwise the failure of the monitor follows, with its policy.
        else if (!historyOf(cib, `${from}`, remote)?.children.some(isRecurring))
          this.#lose(remote, report.reason, context);
        break;
      case "remote-rebooted":
        if (isOwner) {
          this.#endSearch(remote, context);
          recordReboot(remote, context);
        } else release(report, from, context);
        break;
      case "remote-answers":
        this.#answered(report, from, context);
        break;
      case "remote-moved":
        this.#addresses.answered(remote, report.address, context);
        break;
    }
  }

  #attached(
    report: Extract<RemoteReport, { type: "remote-attached" }>,
    from: NodeId,
    context: ControllerContext,
  ): void {
    const { remote, epoch } = report;
    const cib = context.writer.working;
    const isOwner = ownerOf(cib, remote)?.epoch === epoch;
    const isOutdated = !isOwner && epoch < issuedEpoch(cib, remote);
    const search = this.#searches.get(remote);

    if (isOutdated) release(report, from, context);
    else if (!isOwner && search?.isUnannounced && hasCrashedAtWork(report, cib)) {
      release(report, from, context);
      this.#lose(remote, "its daemon has crashed", context);
    } else {
      recordAttach(report, from, context);
      this.#endSearch(remote, context);
    }
  }

  #silent(
    { remote, silentMs, allowedMs }: Extract<RemoteReport, { type: "remote-silent" }>,
    owner: NodeId,
    { writer, nowMs }: ControllerContext,
  ): void {
    const search = new Search(silentMs, allowedMs, nowMs);
    search.resume(owner, remoteState(writer.lastCommitted, remote)?.attributes[SILENCE]);
    search.isUnannounced = allowedMs <= this.#detectionMs(remote);
    this.#searches.set(remote, search);
    this.#checkAtMs = nowMs;
  }

  #answered({ remote, epoch }: Session, member: NodeId, context: ControllerContext): void {
    const search = this.#searches.get(remote);
    const { members = [], isManaged = true, isRestartable = false } = this.#terms.get(remote) ?? {};
    if (search === undefined) setUnreached(remote, context, (id, isMarked) => isMarked && id !== member);
    else if (members.includes(member) || !isManaged) search.answered(member, !isManaged, context.nowMs);

    if (epoch !== issuedEpoch(context.writer.working, remote)) return;

    // An owner finds out by itself, and a fence that has begun is completed.
    const isFenced = isRestartable || context.isFencingRemote(remote);
    const mayReturn = liveOwner(remote, context) === undefined && !isFenced;
    if (mayReturn && updateState(remote, LOST, undefined, context)) context.replan(`${remote} answers again`);
    admit(remote, member, context);
  }

  // --- results of the connections' operations ---

  /** Returns true for a result that is not to be recorded: it shows no more than that its member lacks the node. */
  dismisses(result: OperationResult, context: ControllerContext): boolean {
    const { node: member, operation } = result;
    const { action, resource, intervalMs, meta } = operation;
    if (!isConnection(resource) || typeof member === "string" || result.status === "cancelled") return false;

    const { id: name } = resource;
    const owner = liveOwner(name, context);
    if (action === "monitor" && result.rc === OCF.notRunning) {
      // The scheduler still needs a failure from before.
      const cib = context.writer.working;
      const history = historyOf(cib, `${member}`, name);
      const hasFailed = history !== undefined && isActive(history) && !isHealthyOn(cib, `${member}`, name);
      const isDismissed = intervalMs > 0 && isFailure(result) && !hasFailed;

      if (owner?.member === member) release({ remote: name, epoch: owner.epoch }, member, context);
      if (isDismissed) reprobe(name, member, context);
      return isDismissed;
    }

    if (meta[EPOCH_META] === undefined || this.#counts(result, context)) return false;

    reprobe(name, member, context);
    if (action === "migrate_from" && owner !== undefined && owner.member !== member) {
      if (!this.#searches.has(name)) setUnreached(name, context, (id, isMarked) => isMarked || id === member);
      reprobe(name, owner.member, context);
    }
    if (isFailure(result)) this.#failed(result, context);
    return true;
  }

  /** Whether the result of an attempt belongs in the history. */
  #counts(result: OperationResult, context: ControllerContext): boolean {
    const { action, resource, meta } = result.operation;
    if (!isFailure(result)) return liveOwner(resource.id, context)?.member === result.node;
    if (action !== "start") return false;
    if (result.rc !== OCF.genericError) return true;

    const search = this.#searches.get(resource.id);
    if (search !== undefined) return search.remainingMs === 0;

    const isRevoked = Number(meta[EPOCH_META]) < issuedEpoch(context.writer.working, resource.id);
    return !isRevoked && remoteNodes(context.writer.working).get(resource.id)?.kind !== "remote";
  }

  /** Call after a result is written. `before`: the CIB without it. */
  recorded(result: OperationResult, before: Element, context: ControllerContext): void {
    const { action, intervalMs, resource } = result.operation;
    if (!isConnection(resource)) return;
    if (action === "start" && isFailure(result)) this.#failed(result, context);

    const owner = liveOwner(resource.id, context);
    if (owner?.member !== result.node) return;

    if (action === "stop" && !isFailure(result)) recordStop(resource.id, owner.epoch, context);
    else if (intervalMs > 0 && isFailure(result)) this.#lose(resource.id, result.reason, context, before);
    else if (intervalMs > 0) recordReturn(resource.id, context);
  }

  /** An attempt has failed. A missing key says nothing about the node. */
  #failed({ operation, rc, reason }: OperationResult, context: ControllerContext): void {
    const { id: name } = operation.resource;
    const state = remoteState(context.writer.working, name);
    const isUnreachable = rc === OCF.genericError;
    if (state === undefined || liveOwner(name, context) !== undefined) return;
    if (isUnreachable && this.#searches.get(name)?.remainingMs !== 0) return;

    if (isUnused(state)) awaitDaemon(name, `${name} is not reachable`, context);
    else if (isUnreachable) this.#lose(name, reason, context);
    this.#endSearch(name, context);
  }

  #attempts(): Attempt[] {
    return this.#pending.all.flatMap(({ node: member, operation: { resource, meta }, sinceMs }) => {
      const epoch = Number(meta[EPOCH_META]);
      const isAttempt = isConnection(resource) && epoch > 0 && typeof member !== "string";
      return isAttempt ? { remote: resource.id, epoch, member, sinceMs } : [];
    });
  }

  #detectionMs(name: string): number {
    return this.#terms.get(name)?.detectionMs ?? DEFAULT_DETECTION_MS;
  }

  #searchesToo(member: NodeId): boolean {
    return this.#view !== undefined && joinsSearches(this.#view, member);
  }

  #checkBy(atMs: number): void {
    this.#checkAtMs = earliest(this.#checkAtMs, atMs);
  }
}

/** Outdates the attempt in progress. */
function revoke(name: string, context: ControllerContext): void {
  const epoch = Math.max(issuedEpoch(context.writer.working, name) + 1, Math.floor(context.epochMs));
  context.writer.write([stateEdit(name, { [ISSUED_EPOCH]: `${epoch}` })]);
}

/** Its daemon has shut down, and its machine runs on. */
function isGuestRebooting({ node, isRestartable }: OwnershipTerms, cib: Element): boolean {
  return isRestartable && transientAttribute(cib, node, "shutdown") !== undefined;
}

/** How long a node without an owner may be silent. */
function allowanceMs({ node, detectionMs, bootMs }: OwnershipTerms, context: ControllerContext): number {
  const state = remoteState(context.writer.working, node);
  if (bootMs !== undefined) return isConnected(state) ? detectionMs : Math.max(detectionMs, bootMs);
  return state !== undefined && isUnused(state) ? Math.min(detectionMs, MAX_OPTIONAL_ATTEMPT_MS) : detectionMs;
}
