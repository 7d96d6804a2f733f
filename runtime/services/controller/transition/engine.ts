// The transition engine: dispatches each action of a graph once its inputs are confirmed, and processes the results.
//
// Operations of an aborted transition may still be running. Actions on related resources wait for them; others proceed, and fencing never waits. An identical
// pending operation is adopted. When the last old operation of a related set ends, the plan is recomputed.

import { earliest } from "../../../kernel/machine.ts";
import type { Incarnation, NodeId } from "../../../kernel/membership/view.ts";
import type { NodeLife } from "../../../kernel/messages.ts";
import { isBugInjected } from "../../../kernel/planted-fault.ts";
import { isFailure, isFoundActive } from "../../executor/history.ts";
import { isSurvivedReload } from "../../executor/run.ts";
import type { FenceRecord } from "../../fencer/fencer.ts";
import type { Operation, OperationResult } from "../../messages.ts";
import { operationKey as keyOf, parseTransitionKey } from "../../scheduler/state/operation-key.ts";
import type { GraphAction, TransitionGraph } from "../../transition.ts";
import { type ControllerContext, nodeName, nodeNamed } from "../effects.ts";
import { fenceActionOf, fenceOrderOf } from "../fencing/fence-order.ts";
import { FenceRetries } from "../fencing/fence-retries.ts";
import { leftoverWords, nodeWithLeftover } from "../maintenance/left-running.ts";
import { actionWords, resultWords, surpriseWords } from "../messages.ts";
import { Related } from "../planning/related.ts";
import { knowsOperation, lastCallId } from "../status/history.ts";
import type { ConfiguredNode } from "../status/node-states.ts";
import { Seen } from "../status/recorded-results.ts";
import { cancelEdits, failureEdits, forgetPendingEdits, forgetResourceEdits, historyEdits } from "../status/results.ts";
import { clusterAction } from "./cluster-actions.ts";
import { OperationRetries } from "./operation-retries.ts";
import { RollCall } from "./operation-sync.ts";
import { isProbe, metaOf, operationOf } from "./operations.ts";
import { type Flight, Flights, inheritedFlight, lateResult } from "./pending-operations.ts";
import { Probes } from "./probes.ts";
import { TransitionRun } from "./run.ts";
import { Announced, Unfinished } from "./unfinished.ts";

/** Allowed only in a primary view. */
const ACTIVATING = new Set(["start", "promote", "migrate_to", "migrate_from"]);

type Wanted = (action: GraphAction) => boolean;

export class TransitionEngine {
  readonly flights = new Flights();
  walk: TransitionRun | undefined;
  #related = new Related({ name: "cib", attributes: {}, children: [] });
  /** Actions that wait for a fence, by target name. */
  readonly #fences = new Map<string, { readonly id: number; readonly isOn: boolean }[]>();
  readonly #retries = new FenceRetries();
  readonly #operationRetries = new OperationRetries();
  readonly #seen = new Seen();
  /** The resource sets blocked by operations of other transitions. */
  #held = new Set<string>();
  #toldWaiting = "";
  #probes: Probes | undefined;
  readonly #rollCall = new RollCall();
  /** Cache, by action id. */
  readonly #operations = new Map<number, Operation>();
  readonly #unfinished = new Unfinished();
  readonly #announced = new Announced();
  #offsets = { start: "INFINITY", stop: "INFINITY" };

  /** Starts a new transition and aborts the previous one. */
  begin(graph: TransitionGraph, number: number, reason: string, context: ControllerContext): void {
    if (this.walk !== undefined) this.#unfinished.add(this.walk);
    this.walk = new TransitionRun(this.#retries.spareLeavers(graph), number, reason);
    this.#operations.clear();
    this.#fences.clear();
    this.#offsets = {
      start: graph.attributes["failed-start-offset"] ?? "INFINITY",
      stop: graph.attributes["failed-stop-offset"] ?? "INFINITY",
    };
    this.#held.clear();
    const hasProbes = graph.synapses.some(({ action }) => isProbe(action));
    if (this.flights.size > 0 || hasProbes) this.#related = new Related(context.writer.working);
    this.#probes = hasProbes ? new Probes(this.walk, this.#related, context) : undefined;
  }

  /** After a view change, members report their pending operations and resend unacknowledged results. */
  viewChanged(members: readonly NodeLife[], nowMs: number): void {
    this.flights.viewChanged();
    this.#rollCall.begin(members, nowMs);
    this.#seen.clear();
    this.#retries.clear();
    this.#announced.clear();
  }

  /** True after a failed fence. */
  get waitsToFence(): boolean {
    return this.#retries.isTroubled;
  }

  /** Resets the backoff after an operator's change. */
  retryNow(): void {
    this.#operationRetries.clear();
  }

  fenceDevicesChanged(): void {
    this.#retries.endPauses();
  }

  clear(): void {
    this.walk = undefined;
    this.flights.clear();
    this.#fences.clear();
    this.#retries.clear();
    this.#rollCall.clear();
    this.#seen.clear();
    this.#held.clear();
    this.#unfinished.clear();
    this.#announced.clear();
    this.#operationRetries.clear();
  }

  deadlineMs(nowMs: number): number | undefined {
    const retryMs = this.isOver ? undefined : this.#operationRetries.deadlineMs(nowMs);
    const fenceMs = this.#retries.deadlineMs(this.walk?.fenceTargets ?? [], nowMs);
    return earliest(this.flights.deadlineMs(), this.#rollCall.deadlineMs, fenceMs, retryMs);
  }

  /** Starts every ready action that `isWanted` accepts. */
  advance(context: ControllerContext, isWanted: Wanted): void {
    const { walk } = this;
    if (walk === undefined) return;
    if (this.#rollCall.isOver) this.#finishOld(context);
    this.#held = this.flights.setsOfOthers(walk.number, this.#related);
    // Each round starts or confirms at least one action, so the size of the graph bounds the loop.
    for (let round = 0; round <= walk.size; round++) if (!this.#startSome(walk, context, isWanted)) return;
  }

  /** Returns false if nothing could start. */
  #startSome(walk: TransitionRun, context: ControllerContext, isWanted: Wanted): boolean {
    const members = context.config.nodes.filter(({ id }) => context.incarnationOf(id) !== undefined).length;
    let progress = false;
    const attempt = (action: GraphAction): void => {
      if (isWanted(action) && this.#tryStart(walk, action, members, context)) progress = true;
    };
    // Fencing never waits.
    for (const action of walk.clusterCandidates()) if (action.operation === "stonith") attempt(action);
    if (!this.#rollCall.isOver) return progress;
    for (const action of walk.candidates()) {
      // Thousands may be waiting, so do not scan them after each result.
      if (this.flights.isFull(walk.graph, members)) break;
      attempt(action);
    }
    // Adopting a pending operation does not count against the batch limit.
    for (const { transition, operation } of this.#held.size > 0 ? this.flights.all : []) {
      if (transition !== walk.number) for (const action of walk.candidatesOf(operation.resource.id)) attempt(action);
    }
    for (const action of walk.clusterCandidates()) attempt(action);
    return progress;
  }

  get isOver(): boolean {
    return this.walk?.isOver ?? true;
  }

  /** True if a probe of the node is pending or planned. */
  isProbing(node: NodeId): boolean {
    const isItsProbe = ({ node: on, operation: { action, intervalMs } }: Flight) =>
      on === node && action === "monitor" && intervalMs === 0;
    return this.#probes?.areOwedBy(`${node}`) === true || this.flights.all.some(isItsProbe);
  }

  #tryStart(walk: TransitionRun, action: GraphAction, members: number, context: ControllerContext): boolean {
    if (action.kind === "cluster") return this.#tryCluster(walk, action, context);
    const node = nodeNamed(context.config, action.routerNode ?? action.nodeId ?? action.node);
    const incarnation = node === undefined ? undefined : context.incarnationOf(node.id);
    if (node === undefined || incarnation === undefined || action.primitive === undefined) {
      walk.start(action.id);
      walk.fail(action.id);
      const text = `${action.operationKey} cannot be done: ${action.node ?? "no node"} is not a member that runs operations`;
      context.tell({ kind: "operation", code: "no-such-member", text, severity: "warning" });
      return true;
    }
    const resource = action.primitive.id;
    const running = this.flights.on(node.id, resource);
    if (running !== undefined) {
      const wanted = running.transition === walk.number ? undefined : this.#operationOf(walk, action, context);
      const same = wanted === undefined ? undefined : this.flights.same(node.id, wanted);
      if (same === undefined || same.holds === walk.number) return false;
      this.#unfinished.ended(same, false);
      same.transition = walk.number;
      same.actionId = action.id;
      walk.start(action.id);
      this.#held = this.flights.setsOfOthers(walk.number, this.#related);
      return true;
    }
    const { flights } = this;
    if (this.#isHeld(resource) || flights.isFull(walk.graph, members)) return false;
    if (flights.hasMigrations(walk.graph, action, node.id)) return false;
    // The start of a fence device logs in to it. On a device that takes one login at a time, that would break the fence.
    const logsIn = action.primitive.class === "stonith" && action.operation === "start";
    if (logsIn && [...this.#fences.values()].flat().some(({ isOn }) => !isOn)) return false;
    // Without quorum, stops are urgent.
    if (context.primary && this.#probes?.maySpare(action)) return false;
    const mayActivate = context.primary || isBugInjected(context.config, "action-without-quorum");
    if (ACTIVATING.has(action.operation)) {
      if (!mayActivate || this.#probes?.lookFor(resource) || this.#runsElsewhere(action, context)) return false;
    }
    const operation = this.#operationOf(walk, action, context);
    if (operation === undefined || this.#operationRetries.isPaused(node.id, operation, context.nowMs)) return false;
    walk.start(action.id);
    if (this.#isDoneAtOnce(walk, action, node.id, context)) return true;
    this.#give(walk, action, operation, node, incarnation, context);
    return true;
  }

  /** Sends the notifications that aborted transitions still owe. */
  #finishOld(context: ControllerContext): void {
    for (const { walk, action } of this.#unfinished.candidates) {
      const node = nodeNamed(context.config, action.routerNode ?? action.nodeId ?? action.node);
      const incarnation = node === undefined ? undefined : context.incarnationOf(node.id);
      const operation = operationOf(action, walk.number, context.config.runId);
      if (node !== undefined && this.flights.on(node.id, operation?.resource.id ?? "") !== undefined) continue;
      walk.start(action.id);
      if (node === undefined || incarnation === undefined || operation === undefined) walk.fail(action.id);
      else this.#give(walk, action, operation, node, incarnation, context);
    }
  }

  #give(
    walk: TransitionRun,
    action: GraphAction,
    operation: Operation,
    node: ConfiguredNode,
    incarnation: Incarnation,
    context: ControllerContext,
  ): void {
    this.#announced.begins(operation);
    const delayMs = operation.startDelayMs + operation.timeoutMs + walk.graph.clusterDelayMs;
    this.flights.add({
      operation,
      node: node.id,
      incarnation,
      sinceMs: context.nowMs,
      deadlineMs: context.nowMs + Math.max(delayMs, walk.graph.clusterDelayMs),
      transition: walk.number,
      actionId: action.id,
      confirmed: true,
    });
    context.emit({ type: "send", to: node.id, message: { type: "operation", operation } });
    const text = actionWords(action);
    const about = { node: node.name, resource: operation.resource.id };
    if (text !== undefined)
      context.tell({ kind: "operation", code: action.operation, text, severity: "info", ...about });
  }

  /** Cached, because a blocked action is retried after every step. */
  #operationOf(walk: TransitionRun, action: GraphAction, context: ControllerContext): Operation | undefined {
    const known = this.#operations.get(action.id);
    if (known !== undefined) return known;
    const operation = operationOf(action, walk.number, context.config.runId);
    if (operation !== undefined) this.#operations.set(action.id, operation);
    return operation;
  }

  /** True if an operation of an older transition is pending on a related resource. */
  #isHeld(resource: string): boolean {
    return this.#held.size > 0 && this.#held.has(this.#related.setOf(resource));
  }

  /** True if the resource was left running on an absent node. The scheduler handles that only with fencing enabled. */
  #runsElsewhere(action: GraphAction, context: ControllerContext): boolean {
    const left = nodeWithLeftover(context.writer.working, context.config.nodes, action);
    if (left === undefined) return false;
    const text = leftoverWords(action.primitive?.id ?? "", left.name);
    if (text !== this.#toldWaiting)
      context.tell({ kind: "operation", code: "left-running", text, severity: "warning", node: left.name });
    this.#toldWaiting = text;
    return true;
  }

  /** The channel is FIFO, so cancellations and deletions need no response. */
  #isDoneAtOnce(walk: TransitionRun, action: GraphAction, node: NodeId, context: ControllerContext): boolean {
    const resource = action.primitive?.id ?? "";
    const { writer } = context;
    if (action.operation === "cancel") {
      const interval = metaOf(action, "interval") ?? "0";
      const operationKey = keyOf(resource, metaOf(action, "operation") ?? "monitor", Number(interval));
      const transitionKey = this.#operationOf(walk, action, context)?.transitionKey ?? operationKey;
      context.emit({
        type: "send",
        to: node,
        message: { type: "operation-cancel", transitionKey, resource, operationKey },
      });
      writer.write(cancelEdits(writer.working, `${node}`, resource, operationKey));
    } else if (action.operation === "delete") {
      context.emit({ type: "send", to: node, message: { type: "history-clear", resource } });
      writer.write(forgetResourceEdits(writer.working, `${node}`, resource));
    } else if (action.operation !== "notify" || !this.#isAnnounced(walk, action, node, context)) {
      return false;
    }
    walk.confirm(action.id);
    return true;
  }

  #isAnnounced(walk: TransitionRun, action: GraphAction, node: NodeId, context: ControllerContext): boolean {
    const operation = this.#operationOf(walk, action, context);
    return operation !== undefined && this.#announced.knows(node, operation);
  }

  #tryCluster(walk: TransitionRun, action: GraphAction, context: ControllerContext): boolean {
    if (action.operation === "stonith") return this.#tryFence(walk, action, context);
    if (action.primitive !== undefined && this.#isHeld(action.primitive.id)) return false;
    const node = nodeNamed(context.config, action.nodeId ?? action.node);
    if (action.operation === "do_shutdown" && node !== undefined && !this.#mayLeave(walk, node)) return false;
    walk.start(action.id);
    clusterAction(action, node, context);
    walk.confirm(action.id);
    return true;
  }

  /** Unmanaged resources keep running and keep their history, so the node must not leave while it is being probed. */
  #mayLeave(walk: TransitionRun, node: ConfiguredNode): boolean {
    return !this.flights.othersOn(walk.number, node.id) && !walk.isBusyOn(`${node.id}`);
  }

  #tryFence(walk: TransitionRun, action: GraphAction, context: ControllerContext): boolean {
    const target = action.node ?? "";
    if (this.#retries.isPaused(target, context.nowMs)) return false;
    const wanted = fenceActionOf(action);
    // Outside a primary view, the other node of a pair may just have cut this one off, and relies on that.
    if (wanted === "on" && !context.primary) return false;
    walk.start(action.id);
    const waiting = { id: action.id, isOn: wanted === "on" };
    if (isBugInjected(context.config, "recovery-before-fence")) walk.confirm(action.id);
    else this.#fences.set(target, [...(this.#fences.get(target) ?? []), waiting]);
    if (this.#retries.ask(target, wanted))
      context.emit({ type: "fence", ...fenceOrderOf(action, walk.graph.stonithTimeoutMs, context.writer.working) });
    return true;
  }

  fenceDropped(target: string): void {
    this.#fences.delete(target);
    this.#retries.dropped(target);
  }

  /** The controller has already updated the status. */
  fenceEnded(record: FenceRecord, ok: boolean, context: ControllerContext): void {
    const all = this.#fences.get(record.target) ?? [];
    // An "on" does not complete an action that waits for "off".
    const waiting = all.filter(({ isOn }) => isOn === (record.action === "on"));
    this.#fences.set(
      record.target,
      all.filter((one) => !waiting.includes(one)),
    );
    if (ok) {
      this.#retries.succeeded(record.target);
      for (const { id } of waiting) this.walk?.confirm(id);
      // An operator's fence or confirmation makes the planned fence unnecessary.
      if (waiting.length === 0) context.replan(`${record.target} is off`);
      return;
    }
    this.#retries.failed(record.target, context.nowMs);
    for (const { id } of waiting) this.walk?.fail(id);
    context.replan(`fencing of ${record.target} failed`);
  }

  result(result: OperationResult, context: ControllerContext): void {
    const { node, incarnation, callId, operation } = result;
    if (context.incarnationOf(node) !== incarnation) return;
    const note = () => {
      // The node may have restarted before the commit, and would discard its own result with this id.
      if (context.incarnationOf(node) !== incarnation) return;
      context.emit({ type: "send", to: node, message: { type: "operation-noted", callId } });
    };
    const before = this.#seen.look(node, incarnation, callId);
    if (before !== "new") {
      if (before === "noted") note();
      return;
    }
    const flight = this.flights.take(operation.transitionKey, node);
    const receipt = () => {
      this.#seen.noted(node, incarnation, callId);
      note();
    };
    if (flight === undefined && operation.intervalMs > 0 && !knowsOperation(context.writer.working, result)) {
      context.writer.report([], receipt);
      return;
    }
    if (result.status === "cancelled") {
      const { working } = context.writer;
      context.writer.write(
        forgetPendingEdits(working, `${node}`, operation.resource.id, operation.transitionKey),
        receipt,
      );
      this.#settle(result, flight, true, context);
      return;
    }
    const failed = this.#record(result, flight, context, receipt);
    this.#settle(result, flight, failed, context);
  }

  /** Writes the result to the status. Returns true for a failure that changes the plan. */
  #record(
    result: OperationResult,
    flight: Flight | undefined,
    context: ControllerContext,
    receipt: (() => void) | undefined,
  ): boolean {
    const { writer, config } = context;
    const node = { id: result.node, name: nodeName(config, result.node) };
    const ignored = flight?.operation.meta["on_fail"] === "ignore" || result.operation.action === "notify";
    const failed = isFailure(result) && !ignored;
    const isProbed = result.operation.action === "monitor" && result.operation.intervalMs === 0;
    if (isFailure(result) && !isProbed) this.#operationRetries.failed(result, context.nowMs);
    const history = historyEdits(writer.working, node, result, config.digest);
    const failure = failureEdits(writer.working, result, this.#offsets, {
      ignored,
      // Resent after a view change, or requested by an earlier coordinator.
      inherited:
        flight === undefined || parseTransitionKey(result.operation.transitionKey)?.coordinator !== config.runId,
      nowEpochSeconds: Math.floor(context.epochMs / 1000),
    });
    writer.report([...history, ...failure], receipt);
    const text = resultWords(result, node.name, failed);
    const { action, resource } = result.operation;
    const isBad = (failed && !isFoundActive(result)) || isSurvivedReload(result);
    const code = isBad ? `${action}-failed` : `${action}-done`;
    const severity = isBad && !isProbed ? "warning" : "info";
    const about = { node: node.name, resource: resource.id, durationMs: result.execTimeMs };
    if (text !== undefined) context.tell({ kind: "operation", code, text, severity, ...about });
    return failed;
  }

  #settle(result: OperationResult, flight: Flight | undefined, failed: boolean, context: ControllerContext): void {
    const { walk } = this;
    const { action, resource } = result.operation;
    if (!failed) this.#announced.ended(result.node, result.operation);
    if (flight === undefined) {
      context.replan(`${action} of ${resource.id} on ${nodeName(context.config, result.node)} reported something new`);
    } else if (walk !== undefined && flight.transition === walk.number) {
      if (failed && !isBugInjected(context.config, "failed-action-confirmed")) {
        walk.fail(flight.actionId);
        context.replan(surpriseWords(result, nodeName(context.config, result.node)));
      } else {
        walk.confirm(flight.actionId);
      }
    } else {
      this.#oldFlightEnded(flight, failed, context);
    }
  }

  /** The plan was made while this operation ran, so replan once nothing related is pending. */
  #oldFlightEnded(flight: Flight, failed: boolean, context: ControllerContext): void {
    const { resource, action } = flight.operation;
    this.#unfinished.ended(flight, !failed);
    this.#finishOld(context);
    const stillHeld = this.flights.hold(this.walk?.number ?? 0, resource.id, this.#related);
    if (failed || !stillHeld) context.replan(`${action} of ${resource.id}, which was still running, has ended`);
  }

  /** Fails the operations of incarnations that have left or were fenced. */
  dropLost(context: ControllerContext): void {
    for (const flight of this.flights.dropLost((id) => context.incarnationOf(id))) {
      if (flight.transition === this.walk?.number) this.walk.fail(flight.actionId);
      else this.#unfinished.ended(flight, false);
      context.replan(`${nodeName(context.config, flight.node)} left while operations were running there`);
    }
  }

  /** Reconciles a member's pending operations after a view change: those that it omits never arrived, and those of another coordinator are adopted. */
  heard(node: NodeId, operations: readonly Operation[], context: ControllerContext): void {
    const incarnation = context.incarnationOf(node);
    this.#rollCall.heard(node);
    if (incarnation === undefined) return;
    const known = new Set(operations.map((operation) => operation.transitionKey));
    for (const flight of this.flights.dropUnknown(node, known)) {
      const { operation, transition, actionId } = flight;
      if (transition === this.walk?.number) this.walk.fail(actionId);
      else this.#unfinished.ended(flight, false);
      const what = `${operation.action} of ${operation.resource.id}`;
      context.replan(`${nodeName(context.config, node)} has lost track of the ${what}`);
    }
    const others = operations.filter((operation) => !this.flights.has(operation.transitionKey));
    for (const operation of others) this.flights.add(inheritedFlight(operation, node, incarnation, context.nowMs));
    if (others.length > 0) this.#related = new Related(context.writer.working);
  }

  /** Records overdue operations as timed out. */
  dropLate(context: ControllerContext): void {
    this.#rollCall.expire(context.nowMs);
    for (const flight of this.flights.dropLate(context.nowMs)) {
      // New enough to be written, and older than any result still to come.
      const callId = lastCallId(context.writer.working, `${flight.node}`, flight.operation.resource.id);
      const result = lateResult(flight, nodeName(context.config, flight.node), callId, context);
      const failed = this.#record(result, flight, context, undefined);
      this.#settle(result, flight, failed, context);
    }
  }
}
