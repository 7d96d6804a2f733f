// One member's ownership of a remote node, from the start of its connection to the stop: an ordinary executor whose
// calls go over a link.
//
// A broken link only delays the calls. The owner reports a silence, and the coordinator decides what it means
// (controller/remote/ownership.ts). Only the crash of the daemon is a loss at once. docs/internals/remote-nodes.md has
// the terms: daemon, owner, epoch, dial and attach.

import type { Element } from "../../kernel/cib/element.ts";
import { earliest } from "../../kernel/machine.ts";
import { given } from "../../kernel/objects.ts";
import { compareBoots } from "../../model/fencing/boots.ts";
import { readDoubt } from "../../model/history/doubts.ts";
import { promiseOfNode } from "../../model/watchdog.ts";
import { transientAttribute } from "../attributes/edits.ts";
import { type AgentCall, TAKES_DOUBT, TAKES_UNKNOWN } from "../calls.ts";
import { historyOf } from "../controller/status/history.ts";
import type { ExecutorEffect, ExecutorInput } from "../executor/executor.ts";
import { endsRecurring, isPending } from "../executor/history.ts";
import { isNative } from "../executor/ocf.ts";
import { ACTIVATIONS } from "../executor/rules.ts";
import type { ExecutorOrder, Operation } from "../operation.ts";
import type { Attached, DaemonMessage, LinkId, LinkInput, OwnerMessage } from "./contract.ts";
import { ECHO } from "./contract.ts";
import type { ConnectionsConfig, ConnectionsEffect } from "./effects.ts";
import { Link, type LinkDeps } from "./link.ts";
import { INHERITED_CALL_IDS, type RemoteReport, type Session } from "./messages.ts";
import { remoteState } from "./node-state.ts";
import { RemoteExecutor, type RemoteExecutorInput } from "./remote-executor.ts";
import { Silence } from "./silence.ts";

/** The longest silence that is not reported. A report makes all members dial the node. */
const MAX_UNREPORTED_MS = 1500;
/**
 * The timeout of the last dial before a loss. It adds to each failover, and is enough for a handshake in a local
 * network.
 */
const LAST_DIAL_MS = 150;
/** The silence that is allowed to a daemon that has announced its restart. */
const RESTART_TIMEOUT_MS = 30_000;

export interface SessionDeps extends Pick<LinkDeps, "register" | "endpoint"> {
  readonly config: ConnectionsConfig;
  emit(effect: ConnectionsEffect): void;
  cib(): Element;
  /** The wall clock minus the monotonic one. */
  epochOffsetMs(): number;
  /** The first attach has succeeded, or failed for good. */
  onConnected(problem: string | undefined): void;
}

interface OpenCall {
  /** What to send after a reconnection. */
  message: Extract<OwnerMessage, { type: "call" | "abort" }>;
  isSent: boolean;
  /** A start or promotion that is not sent until this member is in a primary view. */
  isHeld?: boolean;
}

export class RemoteSession {
  /** When `at` is next due. Cached, because it is read after every step of the node. */
  deadlineMs: number | undefined;
  /** The connection is migrating, so another member is about to take over. */
  isHandingOver = false;
  readonly #session: Session;
  readonly #deps: SessionDeps;
  readonly #link: Link;
  readonly #executor: RemoteExecutor;
  readonly #calls = new Map<number, OpenCall>();
  /**
   * The state-changing operations whose results are not committed yet, by the id of their result. The daemon remembers
   * them for the next owner, until it is told of the commit.
   */
  readonly #unsettled = new Map<number, Operation>();
  #daemon: Attached | undefined;
  /**
   * The epoch of the member that has taken over in a migration. That member reports the takeover, so that the node
   * never seems disconnected.
   */
  #successorEpoch: number | undefined;
  #isRestarting = false;
  /** The incarnation of the daemon with which the session has gone on after a reboot. */
  #bootedIncarnation: number | undefined;
  #loss: string | undefined;
  /** What has ended the session, until the coordinator releases it. */
  #end: RemoteReport | undefined;
  readonly #silence: Silence;
  #nowMs: number;

  constructor({ remote, epoch }: Session, detectionMs: number, deps: SessionDeps, nowMs: number) {
    const { config } = deps;
    this.#session = { remote, epoch };
    this.#silence = new Silence(nowMs);
    this.#deps = deps;
    this.#nowMs = nowMs;
    this.#link = new Link(epoch, detectionMs, { ...deps, owner: config.name }, nowMs);

    const identity = { self: remote, name: remote, incarnation: epoch, lastResultId: INHERITED_CALL_IDS };
    this.#executor = new RemoteExecutor(
      { ...config, ...identity },
      {
        send: (message) => this.#link.send(message),
        longestBreakMs: () => Math.max(this.#link.timeoutMs, RESTART_TIMEOUT_MS),
      },
    );
    this.#step({ type: "wall-clock", epochMs: nowMs + deps.epochOffsetMs() });
  }

  get epoch(): number {
    return this.#session.epoch;
  }

  get hasConnected(): boolean {
    return this.#daemon !== undefined;
  }

  /** Why the node counts as lost, if it does. */
  get loss(): string | undefined {
    return this.#loss;
  }

  get executor(): Pick<RemoteExecutor, "inFlight" | "uncommitted"> {
    return this.#executor;
  }

  get linkProblem(): string {
    const { server, port } = this.#deps.endpoint();
    return `${server} port ${port}: ${this.#link.problem}`;
  }

  /** Runs `act`, and then whatever is due. */
  at(nowMs: number, act?: (session: RemoteSession) => void): void {
    this.#nowMs = nowMs;
    act?.(this);

    if ((this.#silenceDueMs ?? Number.POSITIVE_INFINITY) <= nowMs) this.#escalate();
    this.#link.wake(nowMs);
    if ((this.#executor.deadlineMs() ?? Number.POSITIVE_INFINITY) <= nowMs) this.#step({ type: "tick" });
    this.deadlineMs = earliest(this.#silenceDueMs, this.#link.deadlineMs, this.#executor.deadlineMs());
  }

  /**
   * Notes a monitor of the connection. A recurring monitor's timeout becomes the detection time. A migration ends the
   * monitors, so any monitor also shows that the connection stays here.
   */
  monitored({ intervalMs, timeoutMs }: AgentCall): void {
    this.isHandingOver = false;
    if (intervalMs > 0) this.#link.setTimeoutMs(Math.round(timeoutMs), this.#nowMs);
  }

  forward(input: Extract<ExecutorInput, { type: "activation" | "wall-clock" | "agent-request" }>): void {
    if (input.type === "activation") this.#silence.setPrimary(input.allowed, this.#nowMs);
    this.#step(input);
  }

  order(order: ExecutorOrder): void {
    const noted = order.type === "operation-noted" ? this.#unsettled.get(order.callId) : undefined;
    if (order.type === "operation-noted" && noted !== undefined) {
      this.#unsettled.delete(order.callId);
      this.#link.send({ type: "noted", resource: noted.resource.id, transitionKey: noted.transitionKey });
    }
    this.#step(order);
  }

  /**
   * Makes a last dial, after which the node counts as lost. Does nothing if the daemon has answered since the
   * coordinator gave this order.
   */
  giveUp(): void {
    if (!this.#silence.isReported || this.#silence.givesUpAtMs !== undefined) return;

    this.#silence.givesUpAtMs = this.#nowMs + LAST_DIAL_MS;
    this.#link.hurry(this.#nowMs);
  }

  /** Another link of this member has just reached the daemon. */
  reached(link: LinkId): void {
    if (!this.#link.isAttached || (this.#silence.isReported && !this.#isRestarting))
      this.#link.hurry(this.#nowMs, link);
  }

  /**
   * Repeats the session's reports in a new view. That includes a takeover, whose report by the successor may have been
   * lost with the old view.
   */
  report(): void {
    const laterEpoch = this.#successorEpoch;
    this.isHandingOver = false;
    if (laterEpoch !== undefined) this.#end = { type: "remote-superseded", ...this.#session, laterEpoch };
    this.#report();
  }

  /** Tells the coordinator all that it may have missed. */
  #report(): void {
    if (this.#end !== undefined) this.#deps.emit({ type: "report", report: this.#end });
    if (this.#daemon === undefined || this.#end !== undefined) return;

    if (this.#loss === undefined) {
      const { incarnation, version, recorded } = this.#daemon;
      const isBooted = incarnation === this.#bootedIncarnation;
      const daemon = { incarnation, ...given({ version, hasRebooted: isBooted || undefined }), recorded };
      this.#deps.emit({ type: "report", report: { type: "remote-attached", ...this.#session, ...daemon } });
      if (this.#silence.isReported || this.#isRestarting) this.#reportSilence();
    } else this.#reportLoss(this.#loss);
    this.#step({ type: "report-again" });
  }

  /** `detaches`: the daemon learns that no owner follows. */
  close(detaches: boolean): void {
    if (detaches) this.#link.send({ type: "detach" });
    this.#link.close();
    this.#step({ type: "end-requests", reason: `The connection of ${this.#session.remote} has stopped or moved.` });
  }

  receive(input: LinkInput): void {
    const message = this.#link.receive(input, this.#nowMs);
    if (message === undefined) return;

    this.#silence.heard(this.#link.expectedMs, this.#nowMs);
    this.#handle(message);
    if (!this.#silence.isReported || this.#isRestarting || !this.#link.isAttached) return;

    this.#silence.isReported = false;
    this.#report();
  }

  #handle(message: DaemonMessage): void {
    switch (message.type) {
      case "attached":
        this.#attached(message);
        break;
      case "superseded":
        this.#superseded(message.epoch, message.owner);
        break;
      case "outcome": {
        const { id, outcome } = message;
        const doubt = readDoubt(outcome.doubt, outcome.reason);
        if (this.#calls.delete(id) || id === ECHO.id)
          this.#step({
            type: "plugin-outcome",
            kind: "resource-agent",
            id,
            outcome: { ...outcome, ...given({ doubt }) },
          });
        break;
      }
      case "attribute":
        this.#deps.emit({ ...message, remote: this.#session.remote });
        break;
      case "recheck":
      case "diagnosis":
        this.#step(message);
        break;
      case "leaving":
        this.#leaving();
        break;
      case "restarting":
        this.#isRestarting = true;
        this.#reportSilence();
        this.#link.send({ type: "keep-services" });
        break;
      case "deferred": {
        const open = this.#calls.get(message.id);
        if (open?.message.type === "call") open.isSent = false;
        break;
      }
      case "ping":
        for (const open of this.#calls.values()) if (!open.isSent || open.isHeld) this.#sendCall(open);
        break;
    }
  }

  /**
   * Handles the daemon's answer to an attach. What follows depends on which daemon answers:
   * - The first one, the same one, or the next after an announced restart: the session goes on, and repeats its open
   *   calls.
   * - A new daemon after a reboot: the session ends, because nothing runs there any more. See `#outlastsReboot` for the
   *   exception.
   * - A new daemon without either: the old one has crashed, and the node is lost.
   */
  #attached(daemon: Attached): void {
    const before = this.#daemon;
    const isBooted = compareBoots(before?.boot, daemon.boot) === "rebooted";
    if (isBooted && !this.#outlastsReboot) {
      this.#endWith({ type: "remote-rebooted", ...this.#session });
      return;
    }
    const isRestarted = before !== undefined && before.incarnation !== daemon.incarnation;
    if (isRestarted && !isBooted && !this.#isRestarting) {
      // Programs of its calls may still run, and nobody knows their outcome.
      this.#link.close();
      this.#setLoss("its daemon has crashed");
      return;
    }

    const wasLost = this.#loss !== undefined;
    if (isBooted) this.#bootedIncarnation = daemon.incarnation;
    this.#daemon = daemon;
    this.#isRestarting = false;
    this.#link.accept();
    for (const open of this.#calls.values()) this.#sendCall(open);
    if (wasLost) this.#setLoss(undefined);

    this.#step(daemon);
    if (before === undefined) this.#replay(daemon.unsettled);
    if (before === undefined || isRestarted || wasLost) this.#report();
    if (before === undefined) this.#deps.onConnected(undefined);
  }

  /**
   * Runs the operations of a former owner whose results are not committed. The daemon answers their calls from its
   * memory, so each operation gets the result that the former owner would have reported.
   */
  #replay(operations: readonly Operation[]): void {
    for (const operation of operations) {
      const entries = historyOf(this.#deps.cib(), this.#session.remote, operation.resource.id)?.children ?? [];
      const isRecorded = entries.some(
        ({ attributes }) => attributes["transition-key"] === operation.transitionKey && !isPending(attributes),
      );
      if (!isRecorded && endsRecurring(operation)) this.#step({ type: "operation", operation });
    }
  }

  /** In a handover, the session leaves the report to the successor at first, and ends only if it has to ask again. */
  #superseded(laterEpoch: number, owner: string): void {
    if (this.isHandingOver && this.#successorEpoch === undefined) {
      this.#link.close();
      this.#daemon = undefined;
      this.#successorEpoch = laterEpoch;
      return;
    }

    this.#endWith({ type: "remote-superseded", ...this.#session, laterEpoch });
    if (this.#daemon === undefined) this.#deps.onConnected(`its daemon has accepted a newer connection, from ${owner}`);
  }

  /** The daemon was told to stop. Sets the attribute `shutdown`, so that the cluster moves its services away. */
  #leaving(): void {
    const { remote } = this.#session;
    // If its connection is in maintenance too, no detach will follow.
    if (this.#isInMaintenance) this.#link.send({ type: "keep-services" });
    if (transientAttribute(this.#deps.cib(), remote, "shutdown") !== undefined) return;

    const value = `${Math.floor((this.#nowMs + this.#deps.epochOffsetMs()) / 1000)}`;
    this.#deps.emit({ type: "attribute", remote, name: "shutdown", value, dampeningMs: 0 });
  }

  #endWith(report: RemoteReport): void {
    this.#link.close();
    this.#end = report;
    this.#report();
  }

  get #isInMaintenance(): boolean {
    return remoteState(this.#deps.cib(), this.#session.remote)?.attributes["node_in_maintenance"] === "1";
  }

  /**
   * True if the session goes on after a reboot of the node. It does so in maintenance, where no plan would start the
   * connection again, provided that only monitors are open: no other call may be repeated on the new boot.
   */
  get #outlastsReboot(): boolean {
    const isHarmless = ({ message }: OpenCall) => message.type === "abort" || message.call.verb === "monitor";
    return this.#isInMaintenance && [...this.#calls.values()].every(isHarmless);
  }

  get #allowedMs(): number {
    return Math.max(this.#link.timeoutMs, this.#isRestarting ? RESTART_TIMEOUT_MS : 0);
  }

  /**
   * The time for the next step against a silence. The count goes on after a handover, because the node may die before
   * the successor has its answer.
   */
  get #silenceDueMs(): number | undefined {
    const silence = this.#silence;
    const hasHadDaemon = this.#daemon !== undefined || this.#successorEpoch !== undefined;
    if (!hasHadDaemon || this.#loss !== undefined || this.#end !== undefined) return undefined;
    if (silence.givesUpAtMs !== undefined) return silence.givesUpAtMs;

    return silence.isReported ? undefined : silence.reachesMs(Math.min(this.#link.timeoutMs / 4, MAX_UNREPORTED_MS));
  }

  #escalate(): void {
    if (this.#silence.givesUpAtMs !== undefined) {
      const silentMs = Math.round(this.#nowMs - this.#link.heardMs);
      this.#setLoss(`its daemon has not answered for ${silentMs} ms (${this.linkProblem})`);
      return;
    }

    this.#reportSilence();
    if (this.#successorEpoch !== undefined) this.#link.reopen(this.#nowMs);
  }

  #reportSilence(): void {
    this.#silence.isReported = true;
    const times = { silentMs: this.#silence.countedMs(this.#nowMs), allowedMs: this.#allowedMs };
    this.#deps.emit({ type: "report", report: { type: "remote-silent", ...this.#session, ...times } });
  }

  #setLoss(loss: string | undefined): void {
    this.#loss = loss;
    this.#deps.emit({ type: "recheck", resource: this.#session.remote, afterMs: 0, isEvent: true });
    if (loss !== undefined) this.#reportLoss(loss);
  }

  #reportLoss(reason: string): void {
    this.#deps.emit({ type: "report", report: { type: "remote-lost", ...this.#session, reason } });
  }

  #step(input: RemoteExecutorInput): void {
    for (const effect of this.#executor.step(input, this.#nowMs)) this.#fromExecutor(effect);
  }

  #fromExecutor(effect: ExecutorEffect): void {
    switch (effect.type) {
      case "plugin-call":
        if (effect.kind === "resource-agent") this.#call(effect.call);
        else this.#refuseDevice(effect.call.id);
        break;
      case "plugin-abort":
        this.#abort(effect.id, effect.why);
        break;
      case "operation-result": {
        const { callId, operation } = effect.result;
        if (endsRecurring(operation)) this.#unsettled.set(callId, operation);
        this.#deps.emit(effect);
        break;
      }
      case "operations-under-way":
        this.#deps.emit({ ...effect, session: this.#session });
        break;
      case "request-answer":
        this.#deps.emit(effect);
        break;
    }
  }

  #call(call: AgentCall): void {
    const running = call.verb === "monitor" ? undefined : this.#executor.operationOf(call.id);
    const operation = running !== undefined && endsRecurring(running) ? running : undefined;
    const meta = { ...call.meta, [TAKES_DOUBT]: "true", ...(isNative(call.resource) && { [TAKES_UNKNOWN]: "true" }) };
    const message = { type: "call", call: { ...call, meta }, ...given({ operation }) } as const;
    const open: OpenCall = { message, isSent: false };
    this.#calls.set(call.id, open);
    this.#sendCall(open);
  }

  #sendCall(open: OpenCall): void {
    const { message } = open;
    // Outside a primary view, hold back a start or promotion, even a repeated one: the daemon may never have received
    // it, and would begin it now. The silence is counted only in a primary view, so `isCounting` tells whether this is
    // one.
    open.isHeld = message.type === "call" && ACTIVATIONS.has(message.call.verb) && !this.#silence.isCounting;
    if (open.isHeld) return;

    const needsLease = message.type === "call" && promiseOfNode(this.#deps.cib(), this.#session.remote) !== undefined;
    open.isSent = this.#link.send(needsLease ? { ...message, needsLease } : message);
  }

  #abort(id: number, why: string): void {
    const open = this.#calls.get(id);
    if (open?.isSent === true) {
      open.message = { type: "abort", id, why };
      this.#link.send(open.message);
    } else this.#calls.delete(id);
  }

  /** The parameters of a fence device never leave the members. */
  #refuseDevice(id: number): void {
    const outcome = { outcome: "error", reason: "A fence device runs only on a member." } as const;
    this.#step({ type: "plugin-outcome", kind: "fence-device", id, outcome });
  }
}
