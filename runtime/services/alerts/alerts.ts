// Generates alerts and routes them to the recipients in the CIB's <alerts> (sinks.ts), each with its own queue
// (recipient.ts).
//
// Each event is sent by one node only: membership, fencing and attribute events by the coordinator, and resource events
// by the node that ran the operation. A member that went down unseen reports that itself. During a partition each
// side's coordinator sends its own, and `primary` marks the authoritative one. Nothing waits for a delivery.

import type { AlertFacts } from "../../../sdk/mod.ts";
import type { Element } from "../../kernel/cib/element.ts";
import { earliest, type Machine, type Tick } from "../../kernel/machine.ts";
import type { Incarnation, NodeId } from "../../kernel/membership/view.ts";
import type { QuorumState } from "../../kernel/messages.ts";
import { given } from "../../kernel/objects.ts";
import { runsServices } from "../../kernel/quorum/unfenced.ts";
import { makeResolver } from "../../model/cib/attribute-sets.ts";
import { idOf, subtree } from "../../model/cib/elements.ts";
import { type Moment, momentAt } from "../../model/cib/moment.ts";
import { propertiesOf } from "../../model/cib/properties.ts";
import { remoteNodes } from "../../model/cib/remote-nodes.ts";
import { isBookkeeping } from "../../model/passive-attributes.ts";
import { holdOf } from "../../model/records/cluster-stop.ts";
import type { ZoneOffset } from "../../model/values/iso8601.ts";
import type { PluginAbort, PluginCall, PluginOutcome } from "../calls.ts";
import type { FenceRecord } from "../fencer/types.ts";
import type { OutagesFound, UnseenLoss } from "../messages.ts";
import type { UntimedEvent } from "../node-events.ts";
import type { OperationResult } from "../operation.ts";
import { attributeChanges } from "./attributes.ts";
import {
  type AlertEvent,
  attributeChanged,
  fenceFinished,
  healthChanged,
  isFailureAlert,
  type NamedNode,
  nodeJoined,
  nodeLost,
  nodeLostUnseen,
  operationEnded,
  quorumLost,
  riskChanged,
  strayChanged,
  withPlanned,
} from "./events.ts";
import { PlannedWork } from "./planned-work.ts";
import type { ProblemsFound } from "./problems/findings.ts";
import { InstanceProblems } from "./problems/instances.ts";
import { type KeeperEffect, ProblemKeeper } from "./problems/keeper.ts";
import type { ProblemEntry, ProblemList } from "./problems/list.ts";
import { Notices } from "./problems/notices.ts";
import type { Instant } from "./problems/pages.ts";
import type { Assessed } from "./problems/risks.ts";
import { Recipient } from "./recipient.ts";
import { REMOTE_NODE_ID, RemoteNodeAlerts } from "./remote-nodes.ts";
import { FailedRetries } from "./retries.ts";
import { alertsSection, isWanted, readSinks, type Sink } from "./sinks.ts";
import { formatTimestamp } from "./timestamp.ts";

/** Further recipients are ignored. */
export const MAX_RECIPIENTS = 64;

const INSTANCE_EVENTS = {
  degradation: { begun: "degraded", ended: "recovered", severity: "warning" },
  stray: { begun: "stray-copy", ended: "stray-copy-ended", severity: "error" },
} as const;

export interface AlertsConfig {
  readonly self: NodeId;
  readonly nodes: readonly NamedNode[];
  /** Identifies this incarnation. */
  readonly runId: string;
  /** Fallback if the CIB has no cluster name. */
  readonly cluster?: string;
  readonly timeZoneOffsetMinutes: ZoneOffset;
  readonly nextCallId: () => number;
  readonly nextSequence: () => number;
  /** True if the local controller has no transition in progress. */
  readonly isIdle: () => boolean;
  /** It outlasts a restart of the alerts. */
  readonly problemList: ProblemList;
}

export type AlertsInput =
  | Tick
  | { readonly type: "cib"; readonly cib: Element }
  | { readonly type: "standing"; readonly standing: QuorumState }
  /** A fence ordered by the local coordinator has finished. */
  | { readonly type: "fence-outcome"; readonly record: FenceRecord; readonly ok: boolean }
  /** A local operation has finished. The same result may be repeated. */
  | { readonly type: "operation-result"; readonly result: OperationResult }
  | { readonly type: "problem-entries"; readonly entries: readonly ProblemEntry[] }
  | Assessed
  | ProblemsFound
  | OutagesFound
  | UnseenLoss
  | PluginOutcome<"alert">
  | { readonly type: "wall-clock"; readonly epochMs: number };

export type AlertsEffect =
  | PluginCall<"alert">
  | KeeperEffect
  | PluginAbort<"alert">
  | { readonly type: "event"; readonly event: UntimedEvent };

interface Routing {
  /** The alert is only for `failures-only` recipients. The others get the Pacemaker-style alerts that imply it. */
  readonly isSummary?: boolean;
  /** The alert ends a failure of which `failures-only` recipients were told. Those with `outage-ends` get it too. */
  readonly isAllClear?: boolean;
}

export class Alerts implements Machine<AlertsInput, AlertsEffect> {
  readonly plannedWork = new PlannedWork();
  readonly #config: AlertsConfig;
  readonly #sender: string;
  /** By sink id. */
  readonly #recipients = new Map<string, Recipient>();
  readonly #instances: InstanceProblems;
  readonly #remotes = new RemoteNodeAlerts();
  readonly #keeper: ProblemKeeper;
  readonly #failedRetries = new FailedRetries();
  /** The last established quorum state. */
  #quorumState: QuorumState | undefined;
  #cib: Element | undefined;
  #section: Element | undefined;
  /** Re-read at each event if the section has rules. */
  #sinks: readonly Sink[] = [];
  #hasRules = false;
  #isCoordinator = false;
  /** The members announced so far. */
  readonly #announced = new Map<NodeId, Incarnation>();
  /** The last operation result of this node, and of each remote node that it owns, to skip repeated results. */
  readonly #lastResults = new Map<OperationResult["node"], Pick<OperationResult, "incarnation" | "callId">>();
  #epochOffsetMs = 0;
  #effects: AlertsEffect[] = [];

  constructor(config: AlertsConfig) {
    this.#config = config;
    this.#instances = new InstanceProblems(config.self, config.problemList, this.plannedWork);
    this.#sender = this.#nodeOf(config.self).name;
    this.#keeper = new ProblemKeeper({
      self: config.self,
      sender: this.#sender,
      runId: config.runId,
      list: config.problemList,
      isIdle: config.isIdle,
      emit: (effect) => this.#effects.push(effect),
      announce: (event, isAllClear, nowMs) => this.#emit(event, nowMs, { isSummary: true, isAllClear }),
    });
  }

  /** True while alerts are queued. */
  get busy(): boolean {
    return [...this.#recipients.values()].some((recipient) => recipient.busy);
  }

  /** One message per failing recipient. */
  get problems(): readonly string[] {
    return [...this.#recipients.values()].flatMap(({ problem }) => (problem === undefined ? [] : [problem]));
  }

  get failingSinks(): readonly string[] {
    return [...this.#recipients.values()].flatMap(({ problem, path }) => (problem === undefined ? [] : [path]));
  }

  deadlineMs(): number | undefined {
    let first = earliest(this.#instances.deadlineMs(), this.#keeper.deadlineMs());
    for (const recipient of this.#recipients.values()) first = earliest(first, recipient.deadlineMs());
    return first;
  }

  step(input: AlertsInput, nowMs: number): AlertsEffect[] {
    this.#effects = [];

    switch (input.type) {
      case "tick":
        break;
      case "wall-clock":
        this.#epochOffsetMs = input.epochMs - nowMs;
        break;
      case "cib":
        this.#onCib(input.cib, nowMs);
        break;
      case "standing":
        this.#onQuorumState(input.standing, nowMs);
        break;
      case "fence-outcome":
        this.#onFence(fenceFinished(input.record, input.ok), nowMs);
        break;
      case "operation-result":
        this.#onResult(input.result, nowMs);
        break;
      case "outages":
        this.#keeper.outagesFound(input, this.#instant(nowMs));
        break;
      case "problems":
        this.#keeper.problemsFound(input, this.#instant(nowMs));
        break;
      case "problem-entries":
        this.#config.problemList.merge(input.entries);
        break;
      case "unseen-loss":
        this.#onUnseenLoss(input, nowMs);
        break;
      case "assessed":
        this.#announceRisk(input, nowMs);
        break;
      case "plugin-outcome":
        for (const recipient of this.#recipients.values()) {
          if (recipient.callId === input.id) recipient.outcome(input.outcome, nowMs);
        }
        break;
    }

    if (input.type === "cib" || input.type === "tick" || input.type === "problem-entries")
      this.#announceInstances(nowMs);
    this.#keeper.proceed(this.#cib, this.#audience(), this.#instant(nowMs));
    for (const recipient of this.#recipients.values()) recipient.proceed(nowMs);
    this.#keeper.flush();
    return this.#effects;
  }

  // --- events ---

  #onQuorumState(quorumState: QuorumState, nowMs: number): void {
    const { established, coordinator, view } = quorumState;
    const primary = runsServices(quorumState);
    this.#isCoordinator = established && coordinator === this.#config.self;
    this.#keeper.standingChanged(quorumState);
    if (!established) return;
    const incarnations = new Map(view.members.map(({ id, incarnation }) => [id, incarnation]));
    for (const [id, incarnation] of [...this.#announced]) {
      if (incarnations.get(id) === incarnation) continue;
      this.#announced.delete(id);
      const departure = view.departures.find((gone) => gone.id === id && gone.incarnation === incarnation);
      const cause = departure?.cause ?? (incarnations.has(id) ? "restarted" : "unreachable");
      this.#onMembership(nodeLost(this.#nodeOf(id), cause, this.#sender, primary), nowMs);
    }
    this.#announceQuorum(quorumState, nowMs);
    // Joins are announced only in a primary view.
    if (!primary) return;
    for (const [id, incarnation] of incarnations) {
      if (this.#announced.has(id)) continue;
      this.#announced.set(id, incarnation);
      if (this.#isCoordinator) this.#emit(nodeJoined(this.#nodeOf(id)), nowMs);
    }
  }

  /** Every member calls this for each node that is lost, and the coordinator announces it. */
  #onMembership(event: AlertEvent, nowMs: number): void {
    const isGuest = this.#cib !== undefined && remoteNodes(this.#cib).get(event.node)?.host !== undefined;
    if (event.kind === "node" && event.primary && !isGuest) this.#noteLoss(event, nowMs);
    if (this.#isCoordinator) this.#emit(event, nowMs);
  }

  #onFence(event: AlertEvent, nowMs: number): void {
    this.#noteLoss(event, nowMs);
    this.#emit(event, nowMs);
  }

  #noteLoss(event: AlertEvent, nowMs: number, powerBackEpochMs?: number): void {
    const { node, text } = event;
    if (isFailureAlert(event)) this.#keeper.noteLoss({ node, text, powerBackEpochMs, ...this.#instant(nowMs) });
  }

  /** Announces a loss of quorum, except during a cluster stop, which loses quorum on purpose. */
  #announceQuorum(quorumState: QuorumState, nowMs: number): void {
    const hadQuorum = this.#quorumState?.quorate === true;
    this.#quorumState = quorumState;
    if (!hadQuorum || quorumState.quorate || !this.#isCoordinator || (this.#cib && holdOf(this.#cib))) return;
    const alert = quorumLost(this.#nodeOf(this.#config.self), quorumState.votes, quorumState.expectedVotes);
    this.#emit(alert, nowMs, { isSummary: true });
  }

  /**
   * Announces that a node was down without anybody noticing, as in a power cut. The node's return, which was announced
   * before, is then repeated for recipients that keep the last state of each node.
   */
  #onUnseenLoss({ node: name, backEpochMs }: UnseenLoss, nowMs: number): void {
    this.plannedWork.foundUnseenLoss(nowMs + this.#epochOffsetMs);

    const member = this.#config.nodes.find((node) => node.name === name);
    const node = member ?? { id: REMOTE_NODE_ID, name };
    this.#noteLoss(nodeLostUnseen(node), nowMs, member && backEpochMs);
    // A member reports its own loss, and the coordinator reports that of a remote node.
    if (member === undefined ? !this.#isCoordinator : member.id !== this.#config.self) return;
    this.#emit(nodeLostUnseen(node), nowMs);
    this.#emit(nodeJoined(node), nowMs);
  }

  /** Announces that a failover is at risk, or no longer is. */
  #announceRisk(assessed: Assessed, nowMs: number): void {
    const { change, isAllClear = false } = this.#keeper.assessed(assessed, nowMs + this.#epochOffsetMs) ?? {};
    if (change === undefined) return;

    const alert = withPlanned(riskChanged(this.#nodeOf(this.#config.self), change), change.isPlanned);
    const code = change.atRisk ? "failover-at-risk" : "failover-risk-ended";
    this.#report({ kind: "note", code, text: alert.text, severity: isFailureAlert(alert) ? "warning" : "info" });
    this.#emit(alert, nowMs, { isAllClear });
  }

  #audience() {
    return {
      takesNotices: [...this.#recipients.values()].some(({ takesNotices }) => takesNotices),
      takesOutages: this.#hasRules || this.#sinks.some((sink) => sink.failuresOnly && sink.kinds.has("resource")),
      has: (recipient: string) => this.#recipients.has(recipient),
    };
  }

  #onResult(result: OperationResult, nowMs: number): void {
    // Skip a result that the executor repeats for a new coordinator.
    const { node, incarnation, callId } = result;
    const last = this.#lastResults.get(node);
    if (last?.incarnation === incarnation && callId <= last.callId) return;
    this.#lastResults.set(node, { incarnation, callId });

    const name = typeof node === "string" ? node : this.#sender;
    const event = operationEnded(result, name);
    if (event === undefined || this.#failedRetries.includes(result, name, this.#cib, nowMs)) return;
    this.#emit(event, nowMs);
  }

  #onCib(cib: Element, nowMs: number): void {
    const before = this.#cib;
    this.#cib = cib;
    this.plannedWork.cibChanged(cib, nowMs + this.#epochOffsetMs);
    this.#configure(cib, nowMs);
    for (const event of this.#remotes.changes(cib)) this.#onMembership(event, nowMs);
    const isConfigured = (node: string) =>
      this.#config.nodes.some(({ name }) => name === node) || remoteNodes(cib).has(node);
    this.#keeper.forgetRemoved(isConfigured, nowMs + this.#epochOffsetMs);

    const listening = this.#sinks.some((sink) => sink.kinds.has("attribute"));
    if (before === undefined || !this.#isCoordinator || !(listening || this.#hasRules)) return;
    // Only nodes that are online: the alert for a lost node implies that its attributes are gone.
    const members = [...this.#announced.keys()].sort((a, b) => a - b).map((id) => [`${id}`, this.#nodeOf(id)] as const);
    const remotes = this.#remotes.connected.map((name) => [name, { id: REMOTE_NODE_ID, name }] as const);
    for (const [id, node] of [...members, ...remotes]) {
      for (const { name, value } of attributeChanges(before, cib, id, this.#momentAt(nowMs))) {
        if (!isBookkeeping(name)) this.#emit(attributeChanged(node, name, value), nowMs);
      }
    }
  }

  #announceInstances(nowMs: number): void {
    if (this.#cib === undefined) return;

    for (const change of this.#instances.changes(this.#cib, this.#momentAt(nowMs), this.#instant(nowMs))) {
      const { kind, node, resource, reason } = change;
      const alert = kind === "stray" ? strayChanged(change) : withPlanned(healthChanged(change), change.isPlanned);
      const { begun, ended, severity } = INSTANCE_EVENTS[kind];
      const about = { kind: "operation", text: alert.text, node, resource } as const;
      if (reason === undefined) this.#report({ ...about, code: ended, severity: "info" });
      else this.#report({ ...about, code: begun, severity: alert.planned ? "info" : severity });
      this.#emit(alert, nowMs, { isAllClear: reason === undefined && !alert.planned });
    }
  }

  // --- recipients ---

  #configure(cib: Element, nowMs: number): void {
    const section = alertsSection(cib);
    if (section === this.#section) return;
    this.#section = section;
    this.#hasRules = subtree(section).some(({ name }) => name === "rule");
    const count = this.#readSinks(nowMs);
    if (count > MAX_RECIPIENTS) this.#reportTooMany(count);
    const wanted = new Set(this.#sinks.map(({ id }) => id));
    for (const [id, recipient] of [...this.#recipients]) {
      // A recipient disabled by a date rule keeps its queue.
      if (wanted.has(id) || (this.#hasRules && subtree(section).map(idOf).includes(id))) continue;
      this.#recipients.delete(id);
      const { callId } = recipient;
      const why = `the alert ${id} is not configured any more`;
      if (callId !== undefined) this.#effects.push({ type: "plugin-abort", kind: "alert", id: callId, why });
    }
    for (const sink of this.#sinks) this.#recipientOf(sink).configure(sink);
  }

  /** Returns the number of configured recipients, before the limit. */
  #readSinks(nowMs: number): number {
    const cib = this.#cib;
    const all =
      cib && this.#section ? readSinks(this.#section, { ...this.#momentAt(nowMs), resolve: makeResolver(cib) }) : [];
    this.#sinks = all.slice(0, MAX_RECIPIENTS);
    return all.length;
  }

  #reportTooMany(count: number): void {
    const text = `The CIB has ${count} recipients of alerts, and only the first ${MAX_RECIPIENTS} are notified. Use one recipient that forwards to the others.`;
    this.#report({ kind: "alert", code: "alert-recipients", text, severity: "warning" });
  }

  #recipientOf(sink: Sink): Recipient {
    const known = this.#recipients.get(sink.id);
    if (known !== undefined) return known;
    const recipient = new Recipient(sink, {
      sender: this.#sender,
      nextCallId: this.#config.nextCallId,
      call: (call) => this.#effects.push({ type: "plugin-call", kind: "alert", call }),
      emit: (event) => this.#report(event),
      notices: new Notices({
        list: this.#config.problemList,
        scope: () => this.#keeper.scope,
        epochMs: (nowMs) => nowMs + this.#epochOffsetMs,
        envelope: (to, nowMs) => this.#envelope(to, this.#config.nextSequence(), nowMs),
      }),
    });
    this.#recipients.set(sink.id, recipient);
    return recipient;
  }

  #emit(event: AlertEvent, nowMs: number, { isSummary, isAllClear = false }: Routing = {}): void {
    if (this.#section === undefined) return;
    if (this.#hasRules) {
      this.#readSinks(nowMs);
      for (const sink of this.#sinks) this.#recipientOf(sink).configure(sink);
    }

    const name = event.kind === "attribute" ? event.name : undefined;
    const passesFilter = ({ failuresOnly, outageEnds }: Sink): boolean =>
      failuresOnly ? isFailureAlert(event) || (isAllClear && outageEnds) : !isSummary;
    const wanted = this.#sinks.filter(
      (sink) => isWanted(sink, event.kind, name) && passesFilter(sink) && !this.#recipientOf(sink).takesProblems,
    );
    if (wanted.length === 0) return;

    const sequence = this.#config.nextSequence();
    for (const sink of wanted) this.#recipientOf(sink).add({ ...this.#envelope(sink, sequence, nowMs), ...event });
  }

  #envelope({ id, recipient, timestampFormat }: Sink, sequence: number, nowMs: number): Omit<AlertFacts, "text"> {
    const epochMs = Math.max(0, Math.round(nowMs + this.#epochOffsetMs));
    return {
      deliveryId: `${this.#config.runId}-${sequence}-${id}`,
      sequence,
      epochMs,
      timestamp: formatTimestamp(timestampFormat, epochMs, this.#config.timeZoneOffsetMinutes),
      ...given({ cluster: this.#clusterName(nowMs) }),
      sender: this.#sender,
      ...given({ recipient }),
    };
  }

  #instant(nowMs: number): Instant {
    return { nowMs, epochMs: nowMs + this.#epochOffsetMs };
  }

  #report(event: UntimedEvent): void {
    this.#effects.push({ type: "event", event });
  }

  #clusterName(nowMs: number): string | undefined {
    return (this.#cib && propertiesOf(this.#cib, this.#momentAt(nowMs)).clusterName) ?? this.#config.cluster;
  }

  #momentAt(nowMs: number): Moment {
    return momentAt(nowMs + this.#epochOffsetMs, this.#config.timeZoneOffsetMinutes);
  }

  #nodeOf(id: NodeId): NamedNode {
    return this.#config.nodes.find((node) => node.id === id) ?? { id, name: `node ${id}` };
  }
}
