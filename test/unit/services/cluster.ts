// Test harness for whole node machines under scripted membership and virtual time. Messages take one millisecond, agent
// and device calls a few. The test supplies the views.

import { createHash } from "node:crypto";
import type { OwnProblems } from "../../../runtime/advice/paging/findings.ts";
import { formatXml } from "../../../runtime/formats/xml.ts";
import { type DurableLog, snapshotOf } from "../../../runtime/kernel/cib/log.ts";
import type { Departure, DepartureCause, NodeId, View } from "../../../runtime/kernel/membership/view.ts";
import type { ChangeOutcome } from "../../../runtime/kernel/messages.ts";
import { FEATURE_LEVEL } from "../../../runtime/kernel/release.ts";
import type { RestartReport } from "../../../runtime/model/fencing/restarts.ts";
import { afterReboot } from "../../../runtime/model/records/ticket-record.ts";
import type { Readiness } from "../../../runtime/model/status/readiness-schema.ts";
import { runToCompletion } from "../../../runtime/model/steps.ts";
import { findOutages } from "../../../runtime/services/alerts/outages.ts";
import type { ProblemEntry } from "../../../runtime/services/alerts/problems/list.ts";
import type {
  AgentCall,
  AgentOutcome,
  AlertCall,
  AlertOutcome,
  PluginCall,
  PluginOutcome,
  ResourceIdentity,
} from "../../../runtime/services/calls.ts";
import type { FencingMemory } from "../../../runtime/services/fencer/memory.ts";
import type { ClusterEvent, NodeEffect, NodeInput, RequestOutcome } from "../../../runtime/services/messages.ts";
import { createNode, type NodeMachine } from "../../../runtime/services/node.ts";
import { machineObservers } from "../../../runtime/services/observers.ts";
import { schedule } from "../../../runtime/services/scheduler/schedule.ts";
import type { TicketSnapshot } from "../../../runtime/services/tickets/snapshot.ts";
import { type EventPattern, hasFields } from "../../events.ts";
import { findingsFrom } from "../../findings.ts";
import {
  type FakeNode,
  membersConfig,
  startRecordsOf,
  unstartedNode,
  withConfiguration,
  write,
} from "./scripted-node.ts";
import {
  type Action,
  abortCall,
  callAgent,
  callDevice,
  type DeviceBehaviour,
  type PluginWorld,
} from "./scripted-plugins.ts";

export const EPOCH_MS = 1_700_000_000_000;
export const MESSAGE_MS = 1;
export const AGENT_MS = 5;
export const DEVICE_MS = 10;
export const ALERT_MS = 20;
export const PERSIST_MS = 1;
/** A node that stays reachable for this long after its fence counts as alive. */
export const ALIVE_AFTER_MS = 500;

const md5Hex = (text: string): string => createHash("md5").update(text).digest("hex");

/** An entry of the chronological log. */
export interface Line {
  readonly atMs: number;
  readonly text: string;
}

export class Cluster implements PluginWorld {
  nowMs = 0;
  /** From now on, plans are computed in the background and take this long. */
  planMs: number | undefined;
  /** The scheduler thread fails every plan. */
  failsPlans = false;
  synchronousPlans = 0;
  /** The level of the members in the next views. */
  featureLevel: number = FEATURE_LEVEL;
  readonly nodes: FakeNode[];
  readonly lines: Line[] = [];
  readonly events: ClusterEvent[] = [];
  readonly actions: (Action & { readonly atMs: number })[] = [];
  readonly #eventTimesMs: number[] = [];
  readonly answers = new Map<string, ChangeOutcome | RequestOutcome>();
  /** Times at which `web` was started while it was active elsewhere: must stay empty. */
  readonly doubles: string[] = [];
  /** Duration of calls that take longer than AGENT_MS, by verb and resource. */
  readonly agentMs = new Map<string, number>();
  /** What a device does; by device id. */
  readonly devices = new Map<string, DeviceBehaviour>();
  /** A device carries out an "off" this late, even if the call was aborted. */
  offLagMs: number | undefined;
  /** Nodes that a device in mode "cuts" has unfenced. */
  readonly letIn = new Set<string>();
  /** The start records that a new incarnation finds. */
  recordedOn: (node: NodeId) => readonly ResourceIdentity[] = () => [];
  /** What a new incarnation reports of its restart. By default nothing, like a node of 0.3.0. */
  restartOn: (node: NodeId) => RestartReport | undefined = () => undefined;
  /** Called before the ordinary answer of an agent; returns another one, or "hang". */
  onAgentCall: ((node: string, call: AgentCall) => AgentOutcome | "hang" | undefined) | undefined;
  /** Called for each call of an alert sink; returns its outcome, or "hang". By default every call succeeds. */
  onAlertCall: ((node: string, call: AlertCall) => AlertOutcome | "hang" | undefined) | undefined;
  /** Asked before each effect of a node is performed; true: here its process or its computer ends. */
  beforeEffect: ((id: NodeId, effect: NodeEffect) => boolean) | undefined;
  readonly #queue: { readonly atMs: number; readonly order: number; readonly act: () => void }[] = [];
  readonly #memberCount: number;
  readonly #hasSurveys: boolean;
  #order = 0;
  #viewNumber = 0;
  readonly #boots = new Map<NodeId, number>();
  /** What each node has saved of its fencing on this boot. */
  /** The problems that only one member sees. */
  ownProblems: readonly OwnProblems[] = [];
  readiness: Readiness | undefined;
  readonly #problems = new Map<NodeId, readonly ProblemEntry[]>();
  readonly fencingMemories = new Map<NodeId, FencingMemory>();
  readonly #tickets = new Map<NodeId, TicketSnapshot>();
  #departures: Departure[] = [];

  /** `hasSurveys`: the test publishes the surveys of the nodes, so that a start may wait for one. */
  constructor(count: number, configuration: string, hasSurveys = false) {
    this.#hasSurveys = hasSurveys;
    this.#memberCount = count;
    const document = withConfiguration(configuration, count);
    this.nodes = Array.from({ length: count }, (_, at) => {
      const node = unstartedNode(at + 1, document);
      return { ...node, machine: this.#machine(node) };
    });
  }

  #machine(node: { id: NodeId; incarnation: number; log: DurableLog }): NodeMachine {
    return createNode(
      {
        self: node.id,
        incarnation: node.incarnation,
        ...membersConfig(this.#memberCount),
        schedule: (cib, options) => {
          this.synchronousPlans += 1;
          return schedule(cib, options);
        },
        plansInBackground: () => this.planMs !== undefined,
        hasSurveys: this.#hasSurveys,
        observers: machineObservers(),
        md5Hex,
        random: () => 0.5,
        detectionTimeoutMs: 1_000,
        runId: `0000000${node.id}-0000-0000-0000-${`${node.incarnation}`.padStart(12, "0")}`,
        epochMs: EPOCH_MS + this.nowMs,
        tickets: this.#tickets.get(node.id),
        problems: this.#problems.get(node.id),
        recorded: this.recordedOn(node.id),
        restart: this.restartOn(node.id),
        startRecords: () => startRecordsOf(this.node(node.id)),
        fencingMemory: this.fencingMemories.get(node.id),
        boot: `n${node.id}.${this.#boots.get(node.id) ?? 0}`,
      },
      { ...snapshotOf(node.log), entries: node.log.entries },
    );
  }

  node(id: NodeId): FakeNode {
    const node = this.nodes[id - 1];
    if (node === undefined) throw new Error(`no node ${id}`);
    return node;
  }

  /** Starts a new incarnation of these nodes from their disks. */
  start(...ids: NodeId[]): void {
    for (const id of ids) {
      const node = this.node(id);
      node.incarnation += 1;
      node.view = undefined;
      node.exit = undefined;
      node.machine = this.#machine(node);
      node.up = true;
    }
  }

  /** The computer goes down, and everything on it. */
  kill(id: NodeId): void {
    const node = this.node(id);
    if (!node.up && node.services.size === 0) return;
    this.say(`n${id} dies`);
    node.up = false;
    node.view = undefined;
    node.services.clear();
  }

  /** The computer is on again: another boot. */
  boot(id: NodeId): void {
    this.#boots.set(id, (this.#boots.get(id) ?? 0) + 1);
    this.fencingMemories.delete(id);
    this.#tickets.set(id, { records: this.#tickets.get(id)?.records.map(afterReboot) ?? [], atMs: 0 });
    this.start(id);
  }

  /** The process dies or hangs; its services keep running. */
  silence(id: NodeId): void {
    this.say(`n${id} falls silent`);
    this.node(id).up = false;
    this.node(id).view = undefined;
  }

  /** The hung process resumes, in the same incarnation. */
  wake(id: NodeId): void {
    this.say(`n${id} goes on`);
    this.node(id).up = true;
  }

  /** These nodes agree on a view now; how the others went is `cause`. */
  view(ids: readonly NodeId[], cause: DepartureCause = "silent"): void {
    this.#viewNumber += 1;
    const members = ids.map((id) => {
      const { machine, incarnation } = this.node(id);
      return { id, incarnation, featureLevel: this.featureLevel, ...machine.chain };
    });
    const before = this.nodes.filter((node) => node.incarnation > 0 && !ids.includes(node.id));
    for (const { id, incarnation } of before) {
      if (this.#departures.some((departure) => departure.id === id && departure.incarnation === incarnation)) continue;
      this.#departures = this.#departures.filter((departure) => departure.id !== id);
      this.#departures.push({ id, incarnation, cause });
    }
    this.#departures = this.#departures.filter((departure) => !ids.includes(departure.id)).sort((a, b) => a.id - b.id);
    const view: View = {
      id: { number: this.#viewNumber, proposer: ids[0] ?? 0 },
      members,
      departures: this.#departures,
    };
    this.say(`view ${ids.map((id) => `n${id}`).join(" ")}`);
    for (const id of ids) this.node(id).view = view;
    for (const id of ids) this.input(id, { type: "view", view, detectedAfterMs: {} });
  }

  input(id: NodeId, input: NodeInput): void {
    const node = this.node(id);
    if (!node.up) return;
    for (const effect of node.machine.step(input, this.nowMs)) {
      if (!node.up || this.beforeEffect?.(id, effect) === true) return;
      this.#perform(node, effect);
    }
  }

  after(delayMs: number, act: () => void): void {
    this.#order += 1;
    this.#queue.push({ atMs: this.nowMs + delayMs, order: this.#order, act });
  }

  say(text: string): void {
    this.lines.push({ atMs: this.nowMs, text });
  }

  record(action: Action, text: string): void {
    this.actions.push({ ...action, atMs: this.nowMs });
    this.say(text);
  }

  /** The time of the first action with these fields, at or after `sinceMs`. */
  whenDone(pattern: Partial<Action>, sinceMs = 0): number | undefined {
    return this.actions.find((action) => action.atMs >= sinceMs && hasFields<Action>(action, pattern))?.atMs;
  }

  /** The time of the first event with these fields, at or after `sinceMs`. */
  whenEvent(pattern: EventPattern, sinceMs = 0): number | undefined {
    return this.#eventTimesMs.find((atMs, index) => atMs >= sinceMs && hasFields(this.events[index]!, pattern));
  }

  /** Advances time, delivering messages and firing deadlines. */
  run(forMs: number, until?: () => boolean): void {
    const endMs = this.nowMs + forMs;
    for (let steps = 0; steps < 1_000_000; steps++) {
      if (until?.()) return;
      this.#queue.sort((a, b) => a.atMs - b.atMs || a.order - b.order);
      const next = this.#queue[0];
      let tick: FakeNode | undefined;
      let tickMs = Number.POSITIVE_INFINITY;
      for (const node of this.nodes) {
        const deadlineMs = node.up ? node.machine.deadlineMs() : undefined;
        if (deadlineMs !== undefined && deadlineMs < tickMs) {
          tick = node;
          tickMs = deadlineMs;
        }
      }
      const atMs = Math.min(next?.atMs ?? Number.POSITIVE_INFINITY, tickMs);
      if (atMs > endMs) {
        this.nowMs = endMs;
        return;
      }
      this.nowMs = Math.max(this.nowMs, atMs);
      if (next !== undefined && next.atMs <= tickMs) {
        this.#queue.shift();
        next.act();
      } else if (tick !== undefined) this.input(tick.id, { type: "tick" });
    }
    throw new Error("the cluster does not come to rest");
  }

  #perform(node: FakeNode, effect: NodeEffect): void {
    const { incarnation } = node;
    const back = (delayMs: number, input: NodeInput) =>
      this.after(delayMs, () => {
        if (node.incarnation === incarnation) this.input(node.id, input);
      });
    switch (effect.type) {
      case "send":
        this.#deliver(node, effect);
        break;
      case "persist":
        this.after(PERSIST_MS, () => {
          if (!node.up || node.incarnation !== incarnation) return;
          write(node.log, effect.records);
          this.input(node.id, { type: "persisted", id: effect.id });
        });
        break;
      case "save-tickets":
        this.#tickets.set(node.id, effect.snapshot);
        break;
      case "save-fencing-memory":
        this.fencingMemories.set(node.id, effect.memory);
        break;
      case "save-problems":
        this.#problems.set(node.id, effect.entries);
        break;
      case "find-problems": {
        const viewpoint = {
          ...node,
          epochMs: EPOCH_MS + this.nowMs,
          nodes: this.nodes,
          members: this.ownProblems,
          readiness: this.readiness,
        };
        back(0, { type: "problems", id: effect.id, ...findingsFrom(viewpoint) });
        break;
      }
      case "find-outages":
        back(0, { type: "outages", cib: effect.cib, outages: runToCompletion(findOutages(effect)) });
        break;
      case "plan": {
        const plan = schedule(effect.cib, { nowEpochSeconds: effect.nowEpochSeconds, md5Hex });
        back(this.planMs ?? 0, { type: "planned", id: effect.id, plan: this.failsPlans ? undefined : plan });
        break;
      }
      case "plugin-call":
        this.#callPlugin(node, effect, back);
        break;
      case "plugin-abort":
        abortCall(effect, (outcome) => back(0, outcome));
        break;
      case "watch":
        this.#watch(node, effect.node, effect.incarnation);
        break;
      case "change-answer":
      case "request-answer":
        this.answers.set(effect.requestId, effect.outcome);
        break;
      case "event":
        this.events.push(effect.event);
        this.#eventTimesMs.push(this.nowMs);
        this.say(`${node.name}: ${effect.event.text}`);
        break;
      case "leave":
        this.record({ action: "leave", node: node.name }, `${node.name} leaves`);
        break;
      case "exit":
        this.record({ action: "exit", node: node.name }, `${node.name} exits with ${effect.code}`);
        node.exit = { code: effect.code, text: effect.text };
        if (effect.withServices === true) node.services.clear();
        node.up = false;
        break;
    }
  }

  #callPlugin(node: FakeNode, effect: PluginCall, back: (delayMs: number, input: PluginOutcome) => void): void {
    const type = "plugin-outcome";
    if (effect.kind === "resource-agent") {
      const { kind, call } = effect;
      const outcome = callAgent(this, node, call);
      const tookMs = this.agentMs.get(`${call.verb} ${call.resource.id}`) ?? AGENT_MS;
      if (outcome !== "hang") back(tookMs, { type, kind, id: call.id, outcome });
    } else if (effect.kind === "fence-device") {
      const { kind, call } = effect;
      const perform = () => {
        const outcome = callDevice(this, node, call);
        if (outcome !== "hang") back(DEVICE_MS, { type, kind, id: call.id, outcome });
      };
      if (call.want === "off" && this.offLagMs !== undefined) this.after(this.offLagMs, perform);
      else perform();
    } else if (effect.kind === "alert") {
      const outcome = this.onAlertCall?.(node.name, effect.call) ?? { outcome: "done" };
      if (outcome !== "hang") back(ALERT_MS, { type, kind: effect.kind, id: effect.call.id, outcome });
    }
  }

  /** Like the membership worker, reports silent at once, alive after a while, or alive later. */
  #watch(by: FakeNode, id: NodeId, incarnation: number): void {
    const watched = this.node(id);
    const report = (heard: boolean) => this.input(by.id, { type: "watched", node: id, incarnation, heard });
    const isReachable = () => watched.up && watched.incarnation === incarnation;
    const poll = () => {
      if (isReachable()) report(true);
      else if (watched.incarnation === incarnation) this.after(ALIVE_AFTER_MS, poll);
    };
    if (isReachable()) this.after(ALIVE_AFTER_MS, () => (isReachable() ? report(true) : report(false)));
    else {
      this.after(0, () => report(false));
      this.after(ALIVE_AFTER_MS, poll);
    }
  }

  #deliver(node: FakeNode, effect: NodeEffect & { type: "send" }): void {
    const to = this.node(effect.to);
    const { incarnation } = to;
    const message = structuredClone(effect.message);
    this.after(MESSAGE_MS, () => {
      const together = to.view?.members.some(
        (member) => member.id === node.id && member.incarnation === node.incarnation,
      );
      if (to.incarnation !== incarnation || together !== true) return;
      this.input(to.id, { type: "message", from: node.id, incarnation: node.incarnation, message });
    });
  }

  /** The nodes on which a resource actually runs, sorted. */
  where(resource: string): string[] {
    return this.nodes.filter((node) => node.services.has(resource)).map((node) => node.name);
  }

  /** The CIB of a node as XML. */
  xml(id: NodeId): string {
    return formatXml(this.node(id).machine.cib);
  }
}
