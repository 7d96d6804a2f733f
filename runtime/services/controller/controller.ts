// The controller: on the coordinator it keeps the status true, has the scheduler make a plan when something has changed, and has the
// plan carried out.
//
// It decides from the state, not from the event that woke it: after each input it compares the status with the view, makes a plan if
// one is needed, and starts what can be started, all in the same step. It works on what it knows (see StatusWriter), so nothing on the
// way from a lost node to the start of its resources elsewhere waits for a commit.

import { childNamed, type Element } from "../../kernel/cib/element.ts";
import { earliest, type Machine } from "../../kernel/machine.ts";
import type { Incarnation, NodeId } from "../../kernel/membership/view.ts";
import type { ChangeOutcome, Standing } from "../../kernel/messages.ts";
import { faultPlanted } from "../../kernel/planted-fault.ts";
import { nodeState } from "../attributes/edits.ts";
import { fenceSetup } from "../fencer/devices.ts";
import type { FenceRecord } from "../fencer/fencer.ts";
import type { RequestOutcome, ServiceRequest } from "../messages.ts";
import type { Synapse, TransitionGraph } from "../transition.ts";
import { Conductor } from "./conductor.ts";
import { cutOffBefore, notRebootedWords } from "./cut-off.ts";
import { type ControllerConfig, type ControllerEffect, type Desk, nodeName } from "./effects.ts";
import { Fences, lastLife } from "./fences.ts";
import { activeResources } from "./history.ts";
import type { ControllerInput } from "./inputs.ts";
import { Lives } from "./lives.ts";
import { progressOf, type TransitionStatus } from "./moves.ts";
import { NewPlugins } from "./new-plugins.ts";
import { INCARNATION, isLeaving, missingNodes, nodeStateUpdate, stayEdits } from "./node-states.ts";
import { isProbe } from "./operations.ts";
import { type ControllerOptions, controllerOptions } from "./options.ts";
import { PlanPace } from "./plan-pace.ts";
import { cleanUp } from "./requests.ts";
import { forgetOldPlaces, startWhenAllAreBack } from "./standstill.ts";
import { MANY_RESULTS, StatusWriter } from "./status-writer.ts";
import { keepVoters } from "./voters.ts";
import { leftWords, placeWords } from "./words.ts";

export type { ControllerConfig, ControllerEffect } from "./effects.ts";

/** Plans made in one step; more are left to the next, so that a plan that fails at once cannot hold the node up. */
export const MAX_PLANS_PER_STEP = 8;
/** How soon the next plan is made after that. */
export const PLAN_AGAIN_MS = 100;
/** With so many operations under way, a surprising result waits for others. So it does when plans take this long. */
const MANY_FLIGHTS = 8;
const LONG_PLAN_MS = 100;
/** Plans in a row that followed from nothing but the end of the one before; then it is a fault, and a change from outside is awaited. */
export const MAX_FOLLOW_UP_PLANS = 20;
/** The soonest a recheck asked for by the scheduler happens. */
export const MIN_RECHECK_MS = 1000;

/** The coordinator's decisions. */
export class Controller implements Machine<ControllerInput, ControllerEffect> {
  readonly #config: ControllerConfig;
  readonly #conductor = new Conductor();
  #standing: Standing | undefined;
  #cib: Element;
  #options: ControllerOptions;
  /** Present while this node is the coordinator, across views. */
  #writer: StatusWriter | undefined;
  #tenure = 0;
  readonly #pace = new PlanPace();
  #planTookMs = 0;
  #planCount = 0;
  #followUps = 0;
  #recheckAtMs: number | undefined;
  #planAgainMs: number | undefined;
  /** When this life of the node met its first view. */
  #startedMs: number | undefined;
  #waitsForNodes = false;
  readonly #lives = new Lives();
  readonly #fences: Fences;
  readonly #newPlugins = new NewPlugins();
  #toldProblems = new Set<string>();
  #epochOffsetMs = 0;
  #nowMs = 0;
  #effects: ControllerEffect[] = [];

  constructor(config: ControllerConfig, cib: Element) {
    this.#config = config;
    this.#cib = cib;
    this.#options = controllerOptions(cib);
    this.#fences = new Fences(config, this.#lives, (effect) => this.#effects.push(effect));
  }

  /** The plan that is being carried out. */
  get transition(): TransitionStatus | undefined {
    const { walk } = this.#conductor;
    return walk === undefined ? undefined : progressOf(walk);
  }

  /** Many results are still to come. */
  get isCrowded(): boolean {
    return this.#conductor.flights.size >= MANY_RESULTS;
  }

  /** Nothing is left to be stopped on the node: it may go. Also where that cannot be committed, because too few are here. */
  letsGo(id: NodeId): boolean {
    return this.#writer !== undefined && isLeaving(nodeState(this.#writer.working, `${id}`));
  }

  /** Operations that the coordinator waits for. */
  get inFlight(): readonly { readonly what: string; readonly sinceMs: number; readonly node: NodeId }[] {
    return this.#conductor.flights.all.map((flight) => ({
      what: `${flight.operation.action} of ${flight.operation.resource.id} on ${nodeName(this.#config, flight.node)}`,
      sinceMs: flight.sinceMs,
      node: flight.node,
    }));
  }

  deadlineMs(): number | undefined {
    if (!this.#isActing()) return undefined;
    const planAt = this.#pace.reason === undefined ? undefined : (this.#planAgainMs ?? this.#startupUntilMs);
    return earliest(this.#conductor.deadlineMs(this.#nowMs), this.#recheckAtMs, planAt, this.#writer?.deadlineMs);
  }

  step(input: ControllerInput, nowMs: number): ControllerEffect[] {
    this.#effects = [];
    this.#nowMs = nowMs;
    switch (input.type) {
      case "tick":
        this.#recheck();
        break;
      case "wall-clock":
        this.#epochOffsetMs = input.epochMs - nowMs;
        break;
      case "standing":
        this.#setStanding(input.standing);
        break;
      case "cib":
        this.#setCib(input.cib);
        break;
      case "answer":
        this.#answered(input.requestId, input.outcome);
        break;
      case "operation-result":
        this.#withDesk((desk) =>
          this.#conductor.result(input.result, { ...desk, replan: (reason) => this.#surprised(reason) }),
        );
        break;
      case "operations-under-way":
        if (input.viewNumber === this.#standing?.view.id.number)
          this.#withDesk((desk) => this.#conductor.heard(input.node, input.operations, desk));
        break;
      case "fence-outcome":
        this.#fenceEnded(input.record, input.ok, input.life);
        break;
      case "fence-dropped":
        this.#fences.dropped(input.target);
        this.#conductor.fenceDropped(input.target);
        this.#replan(`${input.target} is here again`);
        break;
      case "still-alive":
        this.#fences.stillAlive(input.node, input.incarnation);
        this.#replan(`${nodeName(this.#config, input.node)} is not off`);
        break;
      case "request":
        this.#request(input.from, input.request);
        break;
    }
    this.#advance(input.type === "tick");
    return this.#effects;
  }

  #isActing(): boolean {
    return this.#writer !== undefined && this.#standing?.established === true;
  }

  #withDesk(act: (desk: Desk) => void): void {
    const writer = this.#writer;
    const standing = this.#standing;
    if (writer === undefined || standing?.established !== true) return;
    act({
      config: this.#config,
      writer,
      nowMs: this.#nowMs,
      epochMs: this.#nowMs + this.#epochOffsetMs,
      primary: standing.primary,
      emit: (effect) => this.#effects.push(effect),
      tell: (event) =>
        this.#effects.push({
          type: "event",
          event: { epochMs: Math.round(this.#nowMs + this.#epochOffsetMs), ...event },
        }),
      lifeOf: (id) => this.#lifeOf(id),
      replan: (reason) => this.#replan(reason),
    });
  }

  #replan(reason: string): void {
    this.#pace.atOnce(reason);
    this.#followUps = 0;
  }

  #surprised(reason: string): void {
    const isFlood = this.#conductor.flights.size >= (this.#pace.gathers ? 1 : MANY_FLIGHTS);
    if (isFlood || this.#planTookMs >= LONG_PLAN_MS) this.#pace.afterResult(reason, this.#nowMs);
    else this.#pace.atOnce(reason);
    this.#followUps = 0;
  }

  #lifeOf(id: NodeId): Incarnation | undefined {
    const member = this.#standing?.view.members.find((candidate) => candidate.id === id);
    if (member === undefined || this.#haunting(id, member.incarnation) !== undefined) return undefined;
    const off = this.#fences.lastOff(id);
    return off !== undefined && off >= member.incarnation ? undefined : member.incarnation;
  }

  /** Without fencing nothing would ever settle it, and a look at what runs there has to do. */
  #haunting(id: NodeId, incarnation: Incarnation): Incarnation | undefined {
    if (!this.#options.fencingEnabled) return undefined;
    const cib = this.#writer?.working ?? this.#cib;
    return this.#lives.earlier(id, incarnation) ?? cutOffBefore(cib, id, incarnation);
  }

  // --- what changes -----------------------------------------------------------------------------------------------------------

  #setStanding(standing: Standing): void {
    const before = this.#standing;
    this.#standing = standing;
    this.#startedMs ??= this.#nowMs;
    if (standing.established) this.#lives.standing(standing);
    if (standing.coordinator !== this.#config.self) {
      if (standing.established && !faultPlanted(this.#config, "stale-coordinator-goes-on")) this.#stepDown();
      return;
    }
    if (!standing.established) return;
    const sameView = before?.view.id.number === standing.view.id.number && before.established;
    if (this.#writer === undefined) this.#takeOver(this.#cib);
    else if (!sameView) this.#writer.viewChanged(this.#cib);
    if (!sameView) this.#conductor.viewChanged(standing.view.members, this.#nowMs);
    this.#replan(sameView ? "the quorum has changed" : "the view has changed");
  }

  #takeOver(cib: Element): void {
    this.#tenure += 1;
    const who = `coordinator ${nodeName(this.#config, this.#config.self)}`;
    this.#writer = new StatusWriter(`${this.#config.runId}:status-${this.#tenure}`, who, cib);
    this.#waitsForNodes = false;
  }

  #stepDown(): void {
    if (this.#writer === undefined) return;
    this.#writer = undefined;
    this.#conductor.clear();
    this.#pace.clear();
    this.#recheckAtMs = undefined;
    this.#fences.giveUpRequests();
  }

  #setCib(cib: Element): void {
    if (childNamed(cib, "configuration") !== childNamed(this.#cib, "configuration")) {
      this.#options = controllerOptions(cib);
      this.#conductor.retryNow();
      if (this.#conductor.waitsToFence && fenceSetup(cib) !== fenceSetup(this.#cib))
        this.#conductor.fenceDevicesChanged();
    }
    this.#cib = cib;
    this.#lives.cib(cib);
    const difference = this.#writer?.committed(cib);
    if (difference === undefined) return;
    const place = placeWords(difference, (id) => nodeName(this.#config, Number(id)));
    this.#pace.afterChange(`${place} has changed`, this.#nowMs);
    this.#followUps = 0;
  }

  #answered(requestId: string, outcome: ChangeOutcome): void {
    const written = this.#writer?.answered(requestId, outcome);
    if (written?.written !== "mine" || written.warning === undefined) return;
    const { warning } = written;
    this.#withDesk((desk) => desk.tell({ kind: "disk", code: "status-lost", text: warning, severity: "error" }));
    this.#replan("a part of the status could not be written");
    // The next plan may want to write the same.
    this.#pace.pausesUntilMs = this.#nowMs + MIN_RECHECK_MS;
  }

  #recheck(): void {
    if (this.#recheckAtMs === undefined || this.#recheckAtMs > this.#nowMs) return;
    this.#recheckAtMs = undefined;
    this.#replan("a regular check was due");
  }

  // --- fencing and requests ---------------------------------------------------------------------------------------------------

  /** Also while a view forms: that a life is over stays true. */
  #fenceEnded(record: FenceRecord, ok: boolean, life?: Incarnation): void {
    this.#fences.ended(record, ok, life);
    this.#withDesk((desk) => {
      this.#fences.writeDown(record, ok, desk);
      this.#conductor.fenceEnded(record, ok, desk);
      if (this.#conductor.walk === undefined) desk.replan(`${record.target} was fenced`);
    });
  }

  #request(from: NodeId, request: ServiceRequest): void {
    if (!this.#isActing()) {
      const reason = "This node is not the coordinator of an established view. Ask again in a moment.";
      this.#answerRequest(from, request.id, { outcome: "refused", code: "no-coordinator", reason });
      return;
    }
    this.#withDesk((desk) => {
      if (request.request === "cleanup") {
        this.#conductor.retryNow();
        cleanUp(request, desk, (outcome) => this.#answerRequest(from, request.id, outcome));
      } else if (request.request === "fence-confirm") {
        this.#confirmFence(from, request.id, request.node, request.who, desk);
      } else if (request.request === "fence") {
        this.#fences.request(from, request.id, request, desk);
      }
    });
  }

  #confirmFence(from: NodeId, requestId: string, target: string, who: string, desk: Desk): void {
    // Of a node that is here again it is the earlier life that somebody answers for.
    const lifeMeant = (id: NodeId) => {
      const member = this.#standing?.view.members.find((candidate) => candidate.id === id);
      return member === undefined ? this.#lastLifeOf(id) : member.incarnation - 1;
    };
    const record = this.#fences.confirm(from, requestId, target, who, desk, lifeMeant);
    if (record === undefined) return;
    this.#fenceEnded(record, true);
    this.#effects.push({ type: "fence-confirmed", record });
  }

  #lastLifeOf(id: NodeId): Incarnation {
    const state = this.#writer === undefined ? undefined : nodeState(this.#writer.working, `${id}`);
    return lastLife(this.#standing, state, id);
  }

  #answerRequest(to: NodeId, requestId: string, outcome: RequestOutcome): void {
    this.#effects.push({ type: "request-answer", to, requestId, outcome });
  }

  // --- the state decides --------------------------------------------------------------------------------------------------------

  #advance(isTick: boolean): void {
    this.#withDesk((desk) => {
      this.#syncNodeStates(desk);
      this.#newPlugins.welcome(desk);
      this.#fences.spareNewcomers(desk.lifeOf);
      this.#conductor.dropLost(desk);
      this.#conductor.dropLate(desk);
      this.#planAgainMs = undefined;
      for (let plans = 0; plans < MAX_PLANS_PER_STEP; plans++) {
        if (this.#pace.pausesUntilMs !== undefined && (!isTick || this.#pace.pausesUntilMs > this.#nowMs)) {
          this.#planAgainMs = this.#pace.pausesUntilMs;
          if (this.#pace.gathers) this.#conductor.advance(desk, isProbe);
          return;
        }
        if (this.#pace.reason !== undefined) this.#plan(this.#pace.reason, desk);
        this.#conductor.advance(desk);
        if (this.#conductor.isOver) this.#finish(desk);
        if (this.#pace.reason === undefined || this.#waitsForNodes) break;
      }
      if (this.#pace.reason !== undefined && !this.#waitsForNodes) this.#planAgainMs = this.#nowMs + PLAN_AGAIN_MS;
    });
    this.#fences.noteTargets(this.#effects, (id) => this.#lastLifeOf(id));
    const request = this.#isActing() ? this.#writer?.flush(this.#nowMs, this.#conductor.flights.size) : undefined;
    if (request !== undefined) this.#effects.push({ type: "change", request });
  }

  #syncNodeStates(desk: Desk): void {
    const standing = this.#standing;
    if (standing === undefined) return;
    const missing = desk.primary ? missingNodes(desk.writer.working, this.#config.nodes) : [];
    if (missing.length > 0) desk.writer.write(missing);
    if (desk.primary) keepVoters(this.#config, this.#cib, standing, desk);
    if (desk.primary) startWhenAllAreBack(desk);
    this.#fences.markCutOff(desk);
    for (const node of this.#config.nodes) {
      const fenced = this.#fences.lastOff(node.id);
      const member = standing.view.members.find((candidate) => candidate.id === node.id);
      const recorded = nodeState(desk.writer.working, `${node.id}`)?.attributes[INCARNATION];
      const haunting = this.#haunting(node.id, member?.incarnation ?? Number(recorded ?? 0));
      const update = nodeStateUpdate(desk.writer.working, node, standing, fenced, haunting);
      const { became } = update;
      const believed = faultPlanted(this.#config, "missing-incarnation-check");
      const edits = believed ? update.edits.filter((edit) => edit.edit !== "delete") : update.edits;
      if (edits.length === 0) continue;
      desk.writer.write(edits);
      this.#replan(`${node.name} is ${became ?? "different"}`);
      if (became !== undefined) this.#tellNode(node.name, node.id, became, standing, desk);
    }
  }

  #tellNode(
    name: string,
    id: NodeId,
    became: "online" | "restarted" | "unclean" | "down",
    standing: Standing,
    desk: Desk,
  ): void {
    const cause = standing.view.departures.find((departure) => departure.id === id)?.cause;
    const words = {
      online: `${name} is a member of the cluster`,
      restarted: `${name} has restarted; its resources are checked again`,
      unclean:
        notRebootedWords(desk.writer.working, id, name) ??
        `${name} is lost (${cause ?? "it stopped answering"}). Its resources may still run there, so it has to be fenced first`,
      down: leftWords(name, activeResources(desk.writer.working, `${id}`)),
    };
    const severity = became === "unclean" ? "error" : became === "restarted" ? "warning" : "info";
    desk.tell({ kind: "view", code: `node-${became}`, text: words[became], severity, node: name });
  }

  /**
   * Until then nodes that were never seen are waited for. It counts from the node's own start, not from when it came to coordinate: a cluster
   * that loses one coordinator after the other is not starting, and what is to be stopped or recovered would wait for each of them.
   */
  get #startupUntilMs(): number {
    return (this.#startedMs ?? this.#nowMs) + this.#options.deadtimeMs;
  }

  /** Nodes that were never seen may run something: they get some time to appear before anything is decided about them. */
  #missesUnseenNodes(cib: Element): boolean {
    if (this.#nowMs >= this.#startupUntilMs) return false;
    return this.#config.nodes.some(
      (node) => this.#lifeOf(node.id) === undefined && nodeState(cib, `${node.id}`) === undefined,
    );
  }

  #plan(reason: string, desk: Desk): void {
    const cib = desk.writer.working;
    this.#waitsForNodes = this.#missesUnseenNodes(cib);
    if (this.#waitsForNodes) return;
    this.#planCount += 1;
    const schedule = this.#config.schedule(cib, {
      nowEpochSeconds: Math.floor(desk.epochMs / 1000),
      md5Hex: this.#config.md5Hex,
      timeZoneOffsetMinutes: this.#config.timeZoneOffsetMinutes,
    });
    this.#planTookMs = schedule.tookMs ?? 0;
    this.#pace.made(this.#nowMs, this.#planTookMs);
    const graph = withoutDone(schedule.graph, cib);
    this.#fences.timeoutMs = graph.stonithTimeoutMs;
    desk.writer.write(stayEdits(graph, cib, this.#config.nodes));
    this.#conductor.begin(graph, this.#planCount, reason, desk);
    this.#planRecheck(graph.recheckAtEpochSeconds);
    this.#tellProblems(schedule.problems, desk);
    if (graph.synapses.length === 0) forgetOldPlaces(desk);
    else {
      const text = `transition ${this.#planCount}: ${graph.synapses.length} actions, because ${reason}`;
      desk.tell({ kind: "transition", code: "begins", text, severity: "info" });
    }
    if (disturbs(graph)) desk.emit({ type: "disturbing-plan", cib, epochMs: Math.round(desk.epochMs) });
  }

  #planRecheck(atEpochSeconds: number | undefined): void {
    const { recheckIntervalMs } = this.#options;
    const regular = recheckIntervalMs > 0 ? this.#nowMs + recheckIntervalMs : undefined;
    const asked = atEpochSeconds === undefined ? undefined : atEpochSeconds * 1000 - this.#epochOffsetMs;
    this.#recheckAtMs = earliest(
      regular,
      asked === undefined ? undefined : Math.max(asked, this.#nowMs + MIN_RECHECK_MS),
    );
  }

  #tellProblems(problems: readonly { severity: "error" | "warning"; code: string; text: string }[], desk: Desk): void {
    const now = new Set(problems.map((problem) => problem.text));
    for (const problem of problems) {
      if (this.#toldProblems.has(problem.text)) continue;
      desk.tell({ kind: "note", code: problem.code, text: problem.text, severity: problem.severity });
    }
    this.#toldProblems = now;
  }

  /** The plan is carried out as far as it goes. One look more shows whether that was all. */
  #finish(desk: Desk): void {
    const { walk } = this.#conductor;
    if (walk === undefined || this.#pace.reason !== undefined) return;
    this.#conductor.walk = undefined;
    if (walk.size === 0) return;
    if (this.#followUps >= MAX_FOLLOW_UP_PLANS) {
      const text = `${MAX_FOLLOW_UP_PLANS} plans in a row have led to another one; waiting for a change. This is a fault of Systole: please report it with the CIB`;
      desk.tell({ kind: "transition", code: "restless", text, severity: "error" });
      return;
    }
    this.#followUps += 1;
    this.#pace.reason = `transition ${walk.number} is done`;
  }
}

/** A node that was let go stays in the plan until it is gone; when that is all, there is nothing to do. */
function withoutDone(graph: TransitionGraph, cib: Element): TransitionGraph {
  const isDone = ({ action }: Synapse) =>
    action.kind === "pseudo" || (action.operation === "do_shutdown" && isLeaving(nodeState(cib, action.nodeId ?? "")));
  return graph.synapses.every(isDone) ? { ...graph, synapses: [] } : graph;
}

/** Whether anything that runs is stopped. */
function disturbs(graph: TransitionGraph): boolean {
  return graph.synapses.some(({ action }) => DISTURBING.has(action.operation));
}

const DISTURBING: ReadonlySet<string> = new Set(["stop", "demote", "migrate_to", "stonith"]);
