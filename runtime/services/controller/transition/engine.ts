// The transition engine: dispatches each action of a graph once its inputs are confirmed, and processes the results.
//
// Operations of an aborted transition may still be running. Actions on related resources (planning/related.ts) wait for
// them; others proceed, and fencing never waits. If the new plan has an identical action, it adopts the pending
// operation: the result then confirms that action. When the last old operation on a set of related resources ends, the
// plan is recomputed. ../README.md has the terms and an example.

import { earliest } from "../../../kernel/machine.ts";
import type { Incarnation, NodeId } from "../../../kernel/membership/view.ts";
import type { NodeIncarnation } from "../../../kernel/messages.ts";
import { propertiesIn } from "../../../model/cib/properties.ts";
import { keepsServicesWithoutQuorum } from "../../../model/standstill.ts";
import { isFailure } from "../../executor/history.ts";
import { hasNotRun, isProbeOperation, type Operation, type OperationResult } from "../../operation.ts";
import { isConnection } from "../../remote/messages.ts";
import type { GraphAction, TransitionGraph } from "../../transition.ts";
import { cleanUp } from "../cleanup.ts";
import { type ControllerContext, configurationOf, type ExecutorNode, executorNamed, nodeName } from "../effects.ts";
import type { ControllerInput } from "../inputs.ts";
import { isConfigured } from "../maintenance/kept-services.ts";
import { formatLeftover, nodeWithLeftover } from "../maintenance/left-running.ts";
import { formatAction, formatReplanReason } from "../messages.ts";
import { Related } from "../planning/related.ts";
import { Ownership } from "../remote/ownership.ts";
import { recordPseudoAction } from "../remote/pseudo-actions.ts";
import { dismissResult } from "../remote/results.ts";
import { UnconnectedNodes } from "../remote/unconnected.ts";
import { canSend, probeAbandoned, sendOperation } from "../remote/write-ahead.ts";
import { historyOf, knowsOperation, lastCallId } from "../status/history.ts";
import { RecordedResults } from "../status/recorded-results.ts";
import { forgetPendingEdits } from "../status/results.ts";
import { AbortedTransitions, isNotifiedFailure, PreNotifications } from "./aborted.ts";
import { Arrivals } from "./arrivals.ts";
import { abortIfTargetLost, isMarkedFailed, markBothEnds, markTarget } from "./broken-migrations.ts";
import { cancelUnwantedStarts } from "./cancelled-starts.ts";
import { clusterAction } from "./cluster-actions.ts";
import { performHistoryAction } from "./history-actions.ts";
import { OperationRetries } from "./operation-retries.ts";
import { OperationSync } from "./operation-sync.ts";
import { isProbe, operationOf } from "./operations.ts";
import {
  GRACE_MS,
  inheritedOperation,
  lateResult,
  type PendingOperation,
  PendingOperations,
} from "./pending-operations.ts";
import { PlannedFences } from "./planned-fences.ts";
import { Probes } from "./probes.ts";
import { TransitionRun } from "./run.ts";
import { isUntriedRestart } from "./uncallable-restart.ts";
import { writeResult } from "./write-result.ts";

/** The operations that are allowed only in a primary view, or in the unfenced mode. */
const ACTIVATING = new Set(["start", "promote", "migrate_to", "migrate_from"]);

type OperationReport = Extract<ControllerInput, { type: "operations-under-way" }>;
type Wanted = (action: GraphAction) => boolean;

export class TransitionEngine {
  readonly pendingOperations = new PendingOperations();
  readonly #sync = new OperationSync();
  readonly ownership = new Ownership(this.pendingOperations, this.#sync);
  readonly fences = new PlannedFences();
  run: TransitionRun | undefined;
  #related = new Related({ name: "cib", attributes: {}, children: [] });
  readonly #operationRetries = new OperationRetries();
  readonly #recorded = new RecordedResults();
  /** The sets of related resources on which an operation of another transition is pending. */
  #blockedSets = new Set<string>();
  /**
   * A deleted resource is still starting. Without a result it is no orphan yet, so the plan does not wait for its stop.
   */
  #isOrphanStarting = false;
  #lastWarning = "";
  #probes: Probes | undefined;
  #unconnected: UnconnectedNodes | undefined;
  /** An operation of the present transition has succeeded. */
  #hasResults = false;
  /** The pending starts have been compared with the present plan. */
  #areStartsReviewed = true;
  /** Cache, by action id. */
  readonly #operations = new Map<number, Operation>();
  readonly #aborted = new AbortedTransitions();
  readonly #arrivals = new Arrivals();
  readonly #preNotifications = new PreNotifications();
  /** What a failed start or stop adds to the fail count. */
  #offsets = { start: "INFINITY", stop: "INFINITY" };

  /** Starts a new transition and aborts the previous one. */
  begin(graph: TransitionGraph, number: number, reason: string, context: ControllerContext, isResuming: boolean): void {
    if (this.run !== undefined) this.#aborted.add(this.run, context.writer.working);
    this.run = new TransitionRun(this.fences.retries.unblockShutdowns(graph), number, reason);
    this.#operations.clear();
    this.ownership.setTerms(graph.ownerships ?? [], context.nowMs);
    this.fences.transitionBegan(this.run);
    this.#offsets = {
      start: graph.attributes["failed-start-offset"] ?? "INFINITY",
      stop: graph.attributes["failed-stop-offset"] ?? "INFINITY",
    };
    this.#blockedSets.clear();
    this.#hasResults = false;
    this.#areStartsReviewed = false;
    this.#unconnected = new UnconnectedNodes(this.run, this.pendingOperations);
    const hasProbes = graph.synapses.some(({ action }) => isProbe(action));
    const hasOld = this.pendingOperations.size > 0 || this.#aborted.candidates.length > 0;
    if (hasOld || hasProbes) this.#related = new Related(context.writer.working);
    this.#probes = hasProbes
      ? new Probes(this.run, this.#related, this.pendingOperations.unresponsive, context, isResuming)
      : undefined;
  }

  /** After a view change, members report their pending operations and resend unacknowledged results. */
  viewChanged(members: readonly NodeIncarnation[], nowMs: number): void {
    this.pendingOperations.viewChanged();
    this.#sync.begin(members, nowMs);
    this.#recorded.clear();
    this.fences.retries.clear();
    this.#preNotifications.clear();
  }

  /** Resets the backoff after an operator's change. */
  retryNow(): void {
    this.#operationRetries.clear();
  }

  clear(): void {
    this.run = undefined;
    this.pendingOperations.clear();
    this.ownership.clear();
    this.fences.clear();
    this.#sync.clear();
    this.#recorded.clear();
    this.#blockedSets.clear();
    this.#aborted.clear();
    this.#arrivals.clear();
    this.#preNotifications.clear();
    this.#operationRetries.clear();
  }

  deadlineMs(nowMs: number): number | undefined {
    const retryMs = this.isOver ? undefined : this.#operationRetries.deadlineMs(nowMs);
    const fenceMs = this.fences.retries.deadlineMs(this.run?.fenceTargets ?? [], nowMs);
    return earliest(this.pendingOperations.deadlineMs(), this.#sync.deadlineMs, fenceMs, retryMs);
  }

  /** Starts every ready action that `isWanted` accepts. */
  advance(context: ControllerContext, isWanted: Wanted): void {
    const { run } = this;
    if (this.#sync.isOver && !this.#areStartsReviewed) {
      this.#areStartsReviewed = true;
      cancelUnwantedStarts(this.pendingOperations, run?.graph, context);
    }
    if (run === undefined) return;
    if (this.#sync.isOver) this.#sendOwedActions(context);
    this.#blockedSets = this.pendingOperations.setsOfOthers(run.number, this.#related);
    const starting = this.pendingOperations.startedByOthers(run.number);
    this.#isOrphanStarting = starting.some((resource) => !isConfigured(context.writer.working, resource));
    for (const node of this.#unconnected?.skippable(context.writer.working) ?? []) this.#probes?.skipOn(node);

    // Each round starts or confirms at least one action, so the size of the graph bounds the loop.
    for (let round = 0; round <= run.size; round++) if (!this.#startSome(run, context, isWanted)) break;
    this.recordPseudoActions(context);
  }

  recordPseudoActions(context: ControllerContext): void {
    for (const action of this.run?.takeUnrecorded() ?? []) recordPseudoAction(action, context);
  }

  /** Returns false if nothing could start. */
  #startSome(run: TransitionRun, context: ControllerContext, isWanted: Wanted): boolean {
    const members = context.config.nodes.filter(({ id }) => context.incarnationOf(id) !== undefined).length;
    let progress = false;
    const attempt = (action: GraphAction): void => {
      if (isWanted(action) && this.#tryStart(run, action, members, context)) progress = true;
    };
    // Fencing never waits.
    for (const action of run.clusterCandidates()) if (action.operation === "stonith") attempt(action);
    if (!this.#sync.isOver) return progress;
    for (const action of run.candidates()) {
      // Thousands may be waiting, so do not scan them after each result.
      if (this.pendingOperations.isFull(run.graph, members)) break;
      attempt(action);
    }
    // Adopting a pending operation does not count against the batch limit.
    for (const { transition, operation } of this.#blockedSets.size > 0 ? this.pendingOperations.all : []) {
      if (transition !== run.number) for (const action of run.candidatesOf(operation.resource.id)) attempt(action);
    }
    for (const action of run.clusterCandidates()) attempt(action);
    return progress;
  }

  get isOver(): boolean {
    return this.run?.isOver ?? true;
  }

  /** A part of the transition is done, and the rest waits while a remote node is unresponsive. */
  get isStalled(): boolean {
    const pending = this.pendingOperations;
    return (
      this.#hasResults && pending.unresponsive.size > 0 && pending.progressing.length === 0 && !this.fences.isFencing
    );
  }

  /** True if a probe of the node is pending or planned. */
  isProbing(node: NodeId): boolean {
    return this.#probes?.arePendingOn(`${node}`) === true || this.pendingOperations.isProbing(node);
  }

  delaysUnfencing(action: GraphAction): boolean {
    return this.run !== undefined && this.fences.delaysUnfencing(this.run, action);
  }

  /**
   * Starts a ready action, unless it has to wait. Returns whether its state has changed. `members` is the number of
   * members that may run resources, on which the default batch limit depends.
   */
  #tryStart(run: TransitionRun, action: GraphAction, members: number, context: ControllerContext): boolean {
    if (action.kind === "cluster") return this.#tryCluster(run, action, context);
    const node = nodeOf(action, context);
    const incarnation = node === undefined ? undefined : context.incarnationOf(node.id);
    if (node === undefined || incarnation === undefined || action.primitive === undefined) {
      run.start(action.id);
      run.fail(action.id);
      const text = `${action.operationKey} cannot be done: ${action.node ?? "no node"} is not a member that runs operations`;
      context.report({ kind: "operation", code: "no-such-member", text, severity: "warning" });
      return true;
    }

    // A node runs one operation of a resource at a time. An identical one of an older transition is adopted.
    const resource = action.primitive.id;
    const running = this.pendingOperations.on(node.id, resource);
    if (running !== undefined) {
      const wanted = running.transition === run.number ? undefined : this.#operationOf(run, action, context);
      const same = wanted === undefined ? undefined : this.pendingOperations.same(node.id, wanted);
      // Do not adopt an operation that this plan was told to wait for, or whose notifications its own transition sends.
      if (same === undefined || same.holds === run.number || this.#aborted.notifiesOf(same)) return false;
      this.#aborted.ended(same, false);
      same.transition = run.number;
      same.actionId = action.id;
      run.start(action.id);
      this.#blockedSets = this.pendingOperations.setsOfOthers(run.number, this.#related);
      return true;
    }

    const { pendingOperations } = this;
    if (this.#isBlockedByOld(resource) || pendingOperations.isFull(run.graph, members)) return false;
    if (this.#isOrphanStarting && (action.operation === "start" || isProbe(action))) return false;
    if (pendingOperations.atMigrationLimit(run.graph, action, node.id)) return false;
    // The start of a fence device logs in to it. On a device that takes one login at a time, that would break the
    // fence.
    const logsIn = action.primitive.class === "stonith" && action.operation === "start";
    if (logsIn && this.fences.isFencing) return false;

    // A stop waits while a pending probe may make it needless, may find a dependent, or needs this connection.
    if (this.#probes?.mayMakeNeedless(action) && !areStopsUrgent(context)) return false;
    if (this.#probes?.mayFindDependent(action, context.writer.working) && !areStopsUrgent(context)) return false;
    if (this.#probes?.areCutOffBy(action)) return false;

    // Nothing is activated that may be running elsewhere.
    if (ACTIVATING.has(action.operation)) {
      if (!context.runsServices || this.#probes?.arePendingFor(resource) || this.#runsElsewhere(action, context))
        return false;
      if (this.#probes?.awaitConnection(action) || this.#unconnected?.holdBack(action, context)) return false;
    }
    const operation = this.#operationOf(run, action, context);
    if (operation === undefined || this.#operationRetries.isPaused(node.id, operation, context.nowMs)) return false;
    if (!canSend(operation, node, pendingOperations, context)) return false;

    run.start(action.id);
    const isAnnounced = action.operation === "notify" && this.#preNotifications.knows(node.id, operation);
    if (isAnnounced || performHistoryAction(operation, node.id, context)) run.confirm(action.id);
    else this.#dispatch(run, action, operation, node, incarnation, context);
    return true;
  }

  /** Sends the arrivals and notifications that aborted transitions still owe. */
  #sendOwedActions(context: ControllerContext): void {
    this.#arrivals.send(this.run?.number, this.pendingOperations, context);

    for (const { run, action } of this.#aborted.candidates) {
      const node = nodeOf(action, context);
      const incarnation = node === undefined ? undefined : context.incarnationOf(node.id);
      const operation = operationOf(action, run.number, context.config.runId);
      if (node !== undefined && this.pendingOperations.on(node.id, operation?.resource.id ?? "") !== undefined)
        continue;
      run.start(action.id);
      if (node === undefined || incarnation === undefined || operation === undefined) run.fail(action.id);
      else this.#dispatch(run, action, operation, node, incarnation, context);
    }
  }

  #dispatch(
    run: TransitionRun,
    action: GraphAction,
    operation: Operation,
    node: ExecutorNode,
    incarnation: Incarnation,
    context: ControllerContext,
  ): void {
    this.#preNotifications.begins(operation);
    this.#arrivals.begins(operation, run, context.config.runId);
    markTarget(operation, context);
    // Only the owner of a remote node knows for how long an operation has waited for the link.
    const graceMs = typeof node.id === "string" ? GRACE_MS : run.graph.clusterDelayMs;
    const delayMs = operation.startDelayMs + operation.timeoutMs + graceMs;
    const pending = {
      operation,
      node: node.id,
      incarnation,
      sinceMs: context.nowMs,
      deadlineMs: context.nowMs + Math.max(delayMs, run.graph.clusterDelayMs),
      transition: run.number,
      actionId: action.id,
      confirmed: true,
    };
    sendOperation(pending, this.pendingOperations, context);
    const text = formatAction(action);
    const about = { node: node.name, resource: operation.resource.id };
    if (text !== undefined) context.reportOperation({ code: action.operation, text, severity: "info", ...about });
  }

  /** Cached, because a blocked action is retried after every step. */
  #operationOf(run: TransitionRun, action: GraphAction, context: ControllerContext): Operation | undefined {
    const known = this.#operations.get(action.id);
    if (known !== undefined) return known;
    const operation = operationOf(action, run.number, context.config.runId);
    if (operation !== undefined) this.#operations.set(action.id, operation);
    return operation;
  }

  /** True if an operation of an older transition is pending on a related resource. */
  #isBlockedByOld(resource: string): boolean {
    return this.#blockedSets.size > 0 && this.#blockedSets.has(this.#related.setOf(resource));
  }

  /** True if the resource was left running on an absent node. The scheduler handles that only with fencing enabled. */
  #runsElsewhere(action: GraphAction, context: ControllerContext): boolean {
    const left = nodeWithLeftover(context.writer.working, context.config.nodes, action);
    if (left === undefined) return false;
    const text = formatLeftover(action.primitive?.id ?? "", left.name);
    if (text !== this.#lastWarning)
      context.report({ kind: "operation", code: "left-running", text, severity: "warning", node: left.name });
    this.#lastWarning = text;
    return true;
  }

  #tryCluster(run: TransitionRun, action: GraphAction, context: ControllerContext): boolean {
    if (action.operation === "stonith") return this.fences.tryStart(run, action, context);
    if (action.primitive !== undefined && this.#isBlockedByOld(action.primitive.id)) return false;
    const node = nodeOf(action, context);
    if (action.operation === "do_shutdown" && node !== undefined && !this.#mayLeave(run, node)) return false;
    run.start(action.id);
    clusterAction(action, node, context);
    run.confirm(action.id);
    return true;
  }

  /**
   * Unmanaged resources keep running and keep their history, so the node must not leave while it is being probed, or
   * receives one.
   */
  #mayLeave(run: TransitionRun, node: ExecutorNode): boolean {
    if (this.pendingOperations.migratesTo(node.name)) return false;
    return !this.pendingOperations.othersOn(run.number, node.id) && !run.awaitsProbeOn(`${node.id}`);
  }

  /** Records a result once, acknowledges it after the commit, and confirms or fails its action. */
  result(result: OperationResult, context: ControllerContext): void {
    const { node, incarnation, callId, operation } = result;
    if (context.incarnationOf(node) !== incarnation) return;
    const acknowledge = () => {
      // The node may have restarted before the commit, and would discard its own result with this id.
      if (context.incarnationOf(node) !== incarnation) return;
      context.send(node, { type: "operation-noted", callId });
    };

    // "noted": the result is a repetition of one that is committed already.
    const before = this.#recorded.check(node, incarnation, callId);
    if (before !== "new") {
      if (before === "noted") acknowledge();
      return;
    }

    const pending = this.pendingOperations.take(operation.transitionKey, node);
    const onCommit = () => {
      this.#recorded.markCommitted(node, incarnation, callId);
      acknowledge();
    };
    // A late result of a cancelled monitor is only acknowledged.
    if (pending === undefined && operation.intervalMs > 0 && !knowsOperation(context.writer.working, result)) {
      context.writer.writeForView([], onCommit);
      return;
    }

    // The agent could not be called, so the service is untouched. Probe it instead of recording a failure.
    const isUntried = isUntriedRestart(result, this.run?.graph, context);
    if (isUntried) cleanUp({ resource: operation.resource.id, node: nodeName(context.config, node) }, context);

    // A cleanup has deleted the history and ended this monitor while its first result was on the way. Recording that
    // result would make the scheduler believe that the monitor still runs.
    const isCleanedUp =
      operation.intervalMs > 0 && historyOf(context.writer.working, `${node}`, operation.resource.id) === undefined;
    if (hasNotRun(result) || isCleanedUp || isUntried || dismissResult(this.ownership, result, context)) {
      // A replayed operation may have run before it was cancelled.
      if (typeof node === "string") probeAbandoned(node, this.pendingOperations, context);
      const { working } = context.writer;
      context.writer.write(
        forgetPendingEdits(working, `${node}`, operation.resource.id, operation.transitionKey),
        onCommit,
      );
      this.#settle(result, pending, true, context);
      return;
    }

    if (isMarkedFailed(node, operation.resource.id, context)) context.replan("a failed migration was probed");
    const failed = this.#record(result, pending, context, onCommit);
    if (failed) markBothEnds(result, context);
    this.#settle(result, pending, failed || result.status === "cancelled", context);
  }

  #record(
    result: OperationResult,
    pending: PendingOperation | undefined,
    context: ControllerContext,
    onCommit: (() => void) | undefined,
  ): boolean {
    if (isFailure(result) && !isProbeOperation(result.operation)) this.#operationRetries.failed(result, context.nowMs);
    return writeResult(result, pending, this.#offsets, context, onCommit);
  }

  /** Passes the outcome to the transition that owns the operation, and requests a plan if it was unexpected. */
  #settle(
    result: OperationResult,
    pending: PendingOperation | undefined,
    failed: boolean,
    context: ControllerContext,
  ): void {
    const { run } = this;
    const { action, resource } = result.operation;
    if (!failed) this.#preNotifications.ended(result.node, result.operation);
    if (pending !== undefined) this.#arrivals.ended(pending, failed);

    if (pending === undefined) {
      context.replan(`${action} of ${resource.id} on ${nodeName(context.config, result.node)} reported a new result`);
    } else if (run !== undefined && pending.transition === run.number) {
      if (failed) {
        run.fail(pending.actionId, isNotifiedFailure(result));
        context.replan(formatReplanReason(result, nodeName(context.config, result.node)));
      } else {
        run.confirm(pending.actionId);
        this.#hasResults = true;
      }
    } else {
      this.#aborted.ended(pending, !failed, isNotifiedFailure(result));
      this.#oldOperationEnded(pending, failed, context);
    }
  }

  /** The plan was made while this operation ran, so replan once nothing related is pending. */
  #oldOperationEnded(pending: PendingOperation, failed: boolean, context: ControllerContext): void {
    const { resource, action } = pending.operation;
    this.#sendOwedActions(context);
    const stillHeld = this.pendingOperations.hold(this.run?.number ?? 0, resource.id, this.#related);
    if (failed || !stillHeld) context.replan(`${action} of ${resource.id}, which was still running, has ended`);
  }

  /** Fails the operations of incarnations that have left or were fenced, and the migrations to them. */
  dropLost(context: ControllerContext): void {
    for (const pending of this.pendingOperations.dropLost((id) => context.incarnationOf(id))) {
      if (pending.transition === this.run?.number) this.run.fail(pending.actionId);
      else this.#aborted.ended(pending, false);
      context.replan(`${nodeName(context.config, pending.node)} left while operations were running there`);
    }
    for (const pending of this.pendingOperations.all) abortIfTargetLost(pending, context);
  }

  /**
   * Reconciles a member's pending operations after a view change: those that it omits never arrived, and those of
   * another coordinator are adopted.
   */
  syncOperations({ node: member, session, operations }: OperationReport, context: ControllerContext): void {
    const node = session?.remote ?? member;
    const incarnation = context.incarnationOf(node);
    if (session === undefined) this.#sync.received(member);
    if (incarnation === undefined || (session !== undefined && session.epoch !== incarnation)) return;

    // The operations of a former owner have the same keys as their replays.
    if (session !== undefined) this.dropLost(context);
    const known = new Set(operations.map((operation) => operation.transitionKey));
    for (const pending of this.pendingOperations.dropUnknown(node, known)) {
      const { operation, transition, actionId } = pending;
      if (transition === this.run?.number) this.run.fail(actionId);
      else this.#aborted.ended(pending, false);
      const what = `${operation.action} of ${operation.resource.id}`;
      context.replan(`${nodeName(context.config, node)} has lost track of the ${what}`);
    }
    const others = operations.filter((operation) => !this.pendingOperations.has(operation.transitionKey));
    for (const operation of others)
      this.pendingOperations.add(inheritedOperation(operation, node, incarnation, context.nowMs));
    for (const { resource } of others) if (isConnection(resource)) context.onAttempt(resource.id);
    if (others.length > 0) this.#areStartsReviewed = false;
    if (others.length > 0) this.#related = new Related(context.writer.working);
    if (session !== undefined) probeAbandoned(session.remote, this.pendingOperations, context);
  }

  /** Records overdue operations as timed out. */
  dropLate(context: ControllerContext): void {
    this.#sync.expire(context.nowMs);
    for (const pending of this.pendingOperations.dropLate(context.nowMs)) {
      // New enough to be written, and older than any result still to come.
      const callId = lastCallId(context.writer.working, `${pending.node}`, pending.operation.resource.id);
      const result = lateResult(pending, nodeName(context.config, pending.node), callId, context);
      const failed = this.#record(result, pending, context, undefined);
      this.#settle(result, pending, failed, context);
    }
  }
}

/** An action for a remote node goes to its present owner, whichever the plan has expected. */
function nodeOf({ node, nodeId = node }: GraphAction, context: ControllerContext): ExecutorNode | undefined {
  return executorNamed(context, nodeId);
}

/** Whether stops must not wait for probes: this partition has to give up its services, and another may start them. */
function areStopsUrgent(context: ControllerContext): boolean {
  return !context.runsServices && !keepsServicesWithoutQuorum(propertiesIn(configurationOf(context)));
}
