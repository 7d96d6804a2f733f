// Test harness for whole node machines under scripted membership and virtual time, with scripted agents and fence devices. Messages take one millisecond, agent
// and device calls a few. The test supplies the views.

import { createHash } from "node:crypto";
import { formatXml, parseXml } from "../../../runtime/compat/xml.ts";
import { applyEdits } from "../../../runtime/kernel/cib/edits.ts";
import type { Element } from "../../../runtime/kernel/cib/element.ts";
import { DurableLog, snapshotOf } from "../../../runtime/kernel/cib/log.ts";
import { applyPatchset } from "../../../runtime/kernel/cib/patchset.ts";
import { emptyCib } from "../../../runtime/kernel/cib/version.ts";
import type { Departure, DepartureCause, NodeId, View } from "../../../runtime/kernel/membership/view.ts";
import type { ChangeOutcome, StoreRecord } from "../../../runtime/kernel/messages.ts";
import { isUnfenced } from "../../../runtime/model/cib/unfenced-mode.ts";
import { afterReboot } from "../../../runtime/model/records/ticket-record.ts";
import type {
  AgentCall,
  AgentOutcome,
  AlertCall,
  AlertOutcome,
  DeviceCall,
  DeviceOutcome,
  PluginAbort,
  PluginCall,
  PluginOutcome,
  ResourceIdentity,
} from "../../../runtime/services/calls.ts";
import type { ClusterEvent, NodeEffect, NodeInput, RequestOutcome } from "../../../runtime/services/messages.ts";
import { createNode, type NodeMachine } from "../../../runtime/services/node.ts";
import { schedule } from "../../../runtime/services/scheduler/schedule.ts";
import type { TicketSnapshot } from "../../../runtime/services/tickets/snapshot.ts";
import { type EventPattern, hasFields } from "../../events.ts";

export const EPOCH_MS = 1_700_000_000_000;
export const MESSAGE_MS = 1;
export const AGENT_MS = 5;
export const DEVICE_MS = 10;
export const ALERT_MS = 20;
export const PERSIST_MS = 1;
/** A node that stays reachable for this long after its fence counts as alive. */
export const ALIVE_AFTER_MS = 500;

const md5Hex = (text: string): string => createHash("md5").update(text).digest("hex");
const sha256 = (text: string): string => createHash("sha256").update(text).digest("hex");

/** What an agent, a fence device or a process really did. */
export interface Action {
  readonly action: AgentCall["verb"] | "power-off" | "power-on" | "cut-off" | "let-in" | "leave" | "exit";
  /** Where it happened; for a fence device, its target. */
  readonly node: string;
  /** The node that called the fence device. */
  readonly by?: string;
  readonly resource?: string;
}

/** An entry of the chronological log. */
export interface Line {
  readonly atMs: number;
  readonly text: string;
}

type State = "running" | "promoted" | "stopped" | "failed";

interface FakeNode {
  readonly id: NodeId;
  readonly name: string;
  log: DurableLog;
  incarnation: number;
  machine: NodeMachine;
  up: boolean;
  view: View | undefined;
  /** Resources that run on the machine; they die with it, not with the process. */
  readonly services: Map<string, State>;
  exit: { readonly code: number; readonly text: string } | undefined;
}

export class Cluster {
  nowMs = 0;
  /** Of all members in the views from now on. */
  featureLevel = 2;
  /** From now on, plans are computed in the background and take this long. */
  planMs: number | undefined;
  synchronousPlans = 0;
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
  readonly devices = new Map<string, "works" | "lies" | "hangs" | "fails" | "reads off" | "cuts">();
  /** Nodes that a device in mode "cuts" has unfenced. */
  readonly letIn = new Set<string>();
  /** The start records that a new incarnation finds. */
  recordedOn: (node: NodeId) => readonly ResourceIdentity[] = () => [];
  /** Called before the ordinary answer of an agent; returns another one, or "hang". */
  onAgentCall: ((node: string, call: AgentCall) => AgentOutcome | "hang" | undefined) | undefined;
  /** Called for each call of an alert sink; returns its outcome, or "hang". By default every call succeeds. */
  onAlertCall: ((node: string, call: AlertCall) => AlertOutcome | "hang" | undefined) | undefined;
  /** Asked before each effect of a node is performed; true: here its process or its computer ends. */
  beforeEffect: ((id: NodeId, effect: NodeEffect) => boolean) | undefined;
  readonly #queue: { readonly atMs: number; readonly order: number; readonly act: () => void }[] = [];
  readonly #memberCount: number;
  #order = 0;
  #viewNumber = 0;
  readonly #boots = new Map<NodeId, number>();
  readonly #tickets = new Map<NodeId, TicketSnapshot>();
  #departures: Departure[] = [];

  constructor(count: number, configuration: string) {
    this.#memberCount = count;
    const document = withConfiguration(configuration, count);
    this.nodes = Array.from({ length: count }, (_, at) => this.#makeNode(at + 1, count, document));
  }

  #makeNode(id: NodeId, count: number, document: Element): FakeNode {
    const position = {
      primaryNumber: 0,
      index: 0,
      adoptedPrimary: 0,
      promisedPrimary: 0,
      promisedMembers: [],
      intact: true,
      empty: false,
    };
    const log = new DurableLog({ cib: document, position, recentRequests: [], entries: [], history: [] });
    const node = {
      id,
      name: `n${id}`,
      log,
      incarnation: 0,
      up: false,
      view: undefined,
      services: new Map(),
      exit: undefined,
    };
    return { ...node, machine: this.#machine(node, count) };
  }

  #machine(node: { id: NodeId; incarnation: number; log: DurableLog }, count = this.#memberCount): NodeMachine {
    const nodes = Array.from({ length: count }, (_, at) => ({ id: at + 1, name: `n${at + 1}`, votes: 1 }));
    const quorum = {
      nodes,
      twoNode: count === 2,
      waitForAll: count === 2,
      autoTieBreaker: false,
      fencing: true,
      acceptLoss: false,
    };
    return createNode(
      {
        self: node.id,
        incarnation: node.incarnation,
        nodes,
        kernel: {
          quorum: (cib) => ({ ...quorum, ...(isUnfenced(cib) && { unfenced: true }) }),
          hash: sha256,
          validateConfiguration: () => [],
        },
        schedule: (cib, options) => {
          this.synchronousPlans += 1;
          return schedule(cib, options);
        },
        plansInBackground: () => this.planMs !== undefined,
        md5Hex,
        random: () => 0.5,
        detectionTimeoutMs: 1_000,
        runId: `0000000${node.id}-0000-0000-0000-${`${node.incarnation}`.padStart(12, "0")}`,
        epochMs: EPOCH_MS + this.nowMs,
        tickets: this.#tickets.get(node.id),
        recorded: this.recordedOn(node.id),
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

  #record(action: Action, text: string): void {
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
      case "plan": {
        const plan = schedule(effect.cib, { nowEpochSeconds: effect.nowEpochSeconds, md5Hex });
        back(this.planMs ?? 0, { type: "planned", id: effect.id, plan });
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
        this.#record({ action: "leave", node: node.name }, `${node.name} leaves`);
        break;
      case "exit":
        this.#record({ action: "exit", node: node.name }, `${node.name} exits with ${effect.code}`);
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
      const outcome = this.#agent(node, call);
      const tookMs = this.agentMs.get(`${call.verb} ${call.resource.id}`) ?? AGENT_MS;
      if (outcome !== "hang") back(tookMs, { type, kind, id: call.id, outcome });
    } else if (effect.kind === "fence-device") {
      const outcome = this.#device(node, effect.call);
      if (outcome !== "hang") back(DEVICE_MS, { type, kind: effect.kind, id: effect.call.id, outcome });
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

  #agent(node: FakeNode, call: AgentCall): AgentOutcome | "hang" {
    const overridden = this.onAgentCall?.(node.name, call);
    if (overridden !== undefined) return overridden;
    const { id } = call.resource;
    const state = node.services.get(id) ?? "stopped";
    if (call.verb === "monitor") return { outcome: "state", state };
    if (call.verb === "start" && id === "web" && this.where(id).some((name) => name !== node.name)) {
      this.doubles.push(`${this.nowMs} on ${node.name} while on ${this.where(id).join(" ")}`);
    }
    this.#record({ action: call.verb, node: node.name, resource: id }, `${call.verb} ${id} on ${node.name}`);
    if (call.verb === "start" || call.verb === "demote" || call.verb === "migrateFrom")
      node.services.set(id, "running");
    if (call.verb === "promote") node.services.set(id, "promoted");
    if (call.verb === "stop" || call.verb === "migrateTo") node.services.delete(id);
    return { outcome: "done" };
  }

  #device(node: FakeNode, call: DeviceCall): DeviceOutcome | "hang" {
    const behaviour = this.devices.get(call.device.id) ?? "works";
    if (call.verb === "check") return { outcome: "done" };
    const victim = this.nodes.find((candidate) => candidate.name === call.target);
    if (behaviour === "hangs") return "hang";
    if (behaviour === "fails" || victim === undefined) return { outcome: "error", reason: "no answer from the device" };
    if (behaviour === "cuts") {
      if (call.verb === "power") return { outcome: "power", power: this.letIn.has(victim.name) ? "on" : "off" };
      this.#record(
        { action: call.want === "on" ? "let-in" : "cut-off", node: victim.name, by: node.name },
        `${node.name} ${call.want === "on" ? "lets in" : "cuts off"} ${victim.name}`,
      );
      if (call.want === "on") this.letIn.add(victim.name);
      else this.letIn.delete(victim.name);
      return { outcome: "done" };
    }
    if (behaviour === "reads off")
      return call.verb === "setPower" ? { outcome: "done" } : { outcome: "power", power: "off" };
    if (call.verb === "setPower") {
      this.#record(
        { action: call.want === "on" ? "power-on" : "power-off", node: victim.name, by: node.name },
        `${node.name} switches ${victim.name} ${call.want}`,
      );
      if (behaviour === "works" && call.want === "off") this.kill(victim.id);
      return { outcome: "done" };
    }
    const isOn = victim.up || victim.services.size > 0;
    this.say(`${node.name} reads ${victim.name} ${isOn ? "on" : "off"}`);
    return { outcome: "power", power: isOn ? "on" : "off" };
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

/** As in the plugin host, the outcome of an aborted agent call is unknown. */
function abortCall(effect: PluginAbort, back: (outcome: PluginOutcome) => void): void {
  const { why: reason } = effect;
  const type = "plugin-outcome";
  if (effect.kind === "resource-agent")
    back({ type, kind: effect.kind, id: effect.id, outcome: { outcome: "unknown", reason } });
  else if (effect.kind !== "arbiter")
    back({ type, kind: effect.kind, id: effect.id, outcome: { outcome: "error", reason } });
}

function write(log: DurableLog, records: readonly StoreRecord[]): void {
  for (const record of records) {
    if (record.record !== "entry") {
      log.advance({ record });
      continue;
    }
    const patched = applyPatchset(log.document, record.entry.patchset);
    if (!patched.ok) throw new Error(patched.reason);
    log.advance({ record, after: patched.cib });
  }
}

function withConfiguration(configuration: string, count: number): Element {
  const nodes = Array.from({ length: count }, (_, at) => `<node id="${at + 1}" uname="n${at + 1}"/>`).join("");
  const xml = `<configuration>${configuration.replace("<nodes/>", `<nodes>${nodes}</nodes>`)}</configuration>`;
  const edited = applyEdits(emptyCib(), [{ edit: "replace-configuration", element: parseXml(xml) }]);
  if (!edited.ok) throw new Error(edited.reason);
  return edited.cib;
}
