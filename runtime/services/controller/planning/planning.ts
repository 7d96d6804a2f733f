// Invokes the scheduler when a plan is due, synchronously or in the background, and hands the graph to the transition engine.

import type { Element } from "../../../kernel/cib/element.ts";
import { earliest } from "../../../kernel/machine.ts";
import type { Properties } from "../../../model/cib/properties.ts";
import { nodeState } from "../../attributes/edits.ts";
import type { DisturbingPlan, Plan } from "../../messages.ts";
import { admittedNodes } from "../../roster/admission.ts";
import type { GraphAction, Synapse, TransitionGraph } from "../../transition.ts";
import type { ControllerContext } from "../effects.ts";
import { forgetOldPlaces } from "../maintenance/cluster-restart.ts";
import { withDeletedServicesProbed } from "../maintenance/deleted-services.ts";
import { withKeptServicesProbed, withOnlyKeptProbes } from "../maintenance/kept-services.ts";
import { despiteReturning } from "../maintenance/returning.ts";
import { transitionWords } from "../messages.ts";
import { isLeaving, stayEdits } from "../status/node-states.ts";
import type { TransitionEngine } from "../transition/engine.ts";
import { progressOf, type TransitionStatus } from "../transition/moves.ts";
import { isProbe } from "../transition/operations.ts";
import { type Awaited, PlanAside, type Report } from "./background-plan.ts";
import { PlanPace } from "./plan-throttle.ts";

/** Further plans wait for the next step, so that plans which fail at once cannot block the node. */
export const MAX_PLANS_PER_STEP = 8;
export const PLAN_AGAIN_MS = 100;
/** Unexpected results are coalesced when this many operations are pending, or plans take this long. */
const MANY_FLIGHTS = 8;
const LONG_PLAN_MS = 100;
/** Loop guard: after this many plans triggered only by the previous one, wait for an external change. */
export const MAX_FOLLOW_UP_PLANS = 20;
/** Lower bound for the scheduler's recheck time. */
export const MIN_RECHECK_MS = 1000;

export interface PlanningParts {
  readonly conductor: TransitionEngine;
  /** Operator-requested fences use the timeout of the last plan. */
  readonly fences: { timeoutMs: number };
  readonly options: () => Properties;
  /** End of the wait for unseen nodes. */
  readonly startupUntilMs: () => number;
  readonly hear: (report: Report) => void;
}

export class Planning {
  readonly #parts: PlanningParts;
  readonly #pace = new PlanPace();
  readonly #aside = new PlanAside();
  #tookMs = 0;
  #count = 0;
  #followUps = 0;
  #recheckAtMs: number | undefined;
  #againMs: number | undefined;
  #waitsForNodes = false;
  #toldProblems = new Set<string>();
  /** The current plan, until its first disruptive action begins. */
  #unexplained: { readonly plan: DisturbingPlan; readonly actionIds: readonly number[] } | undefined;

  constructor(parts: PlanningParts) {
    this.#parts = parts;
  }

  /** The transition that is running or being computed. */
  get transition(): TransitionStatus | undefined {
    const { walk } = this.#parts.conductor;
    if (walk !== undefined) return progressOf(walk);
    const { awaited } = this.#aside;
    return awaited && { number: this.#count + 1, actions: 0, confirmed: 0, reason: awaited.reason, moves: [] };
  }

  deadlineMs(nowMs: number): number | undefined {
    const planAt = this.#pace.reason === undefined ? undefined : (this.#againMs ?? this.#parts.startupUntilMs());
    return this.#aside.deadlineMs ?? earliest(this.#parts.conductor.deadlineMs(nowMs), this.#recheckAtMs, planAt);
  }

  atOnce(reason: string): void {
    this.#pace.atOnce(reason);
    this.#followUps = 0;
  }

  /** Requests a delayed plan, because it may fail like the last one. */
  later(reason: string, nowMs: number): void {
    this.atOnce(reason);
    this.#pace.pausesUntilMs = nowMs + MIN_RECHECK_MS;
  }

  afterChange(reason: string, nowMs: number): void {
    this.#pace.afterChange(reason, nowMs);
    this.#followUps = 0;
  }

  surprised(reason: string, nowMs: number): void {
    const isFlood = this.#parts.conductor.flights.size >= (this.#pace.gathers ? 1 : MANY_FLIGHTS);
    if (isFlood || this.#tookMs >= LONG_PLAN_MS) this.#pace.afterResult(reason, nowMs);
    else this.#pace.atOnce(reason);
    this.#followUps = 0;
  }

  report(report: Report): void {
    if (this.#aside.awaited === undefined) this.#parts.hear(report);
    else this.#aside.hold(report);
  }

  /** Marks a background plan stale, and first processes the reports held for it. */
  interrupt(): void {
    const { awaited } = this.#aside;
    if (awaited === undefined) return;
    this.#pace.atOnce(awaited.reason);
    this.#hearHeld();
  }

  clear(): void {
    this.#pace.clear();
    this.#aside.settled();
    this.#recheckAtMs = undefined;
    this.#waitsForNodes = false;
  }

  tick(nowMs: number): void {
    const { awaited, deadlineMs = Number.POSITIVE_INFINITY } = this.#aside;
    if (awaited !== undefined) {
      if (deadlineMs <= nowMs) this.planned(awaited.id, undefined, undefined);
    } else if (this.#recheckAtMs !== undefined && this.#recheckAtMs <= nowMs) {
      this.#recheckAtMs = undefined;
      this.atOnce("a regular check was due");
    }
  }

  /** The scheduler thread's response. `context` is undefined during view formation. */
  planned(id: number, plan: Plan | undefined, context: ControllerContext | undefined): void {
    const { awaited } = this.#aside;
    if (awaited?.id !== id) return;
    const { conductor } = this.#parts;
    this.#aside.awaited = undefined;
    const isStale = this.#pace.reason !== undefined;
    if (plan !== undefined && context !== undefined && !isStale) {
      this.#begin(plan, awaited, context);
      this.#carryOut(context);
    } else if (plan?.graph.synapses.length === 0 && conductor.walk === undefined) {
      this.#pace.inVain(awaited.sinceMs, plan.tookMs ?? 0);
    } else {
      this.#aside.missed(plan);
      this.#pace.atOnce(awaited.reason);
    }
    this.#hearHeld();
  }

  #hearHeld(): void {
    for (const report of this.#aside.release()) this.#parts.hear(report);
  }

  /** Makes a plan if one is due, and starts what can be started. */
  advance(context: ControllerContext, isTick: boolean): void {
    const { conductor } = this.#parts;
    // Timeouts are suspended too, because their results may be held.
    if (this.#aside.awaited !== undefined) return;
    conductor.dropLate(context);
    this.#againMs = undefined;
    for (let plans = 0; plans < MAX_PLANS_PER_STEP; plans++) {
      if (this.#pace.pausesUntilMs !== undefined && (!isTick || this.#pace.pausesUntilMs > context.nowMs)) {
        this.#againMs = this.#pace.pausesUntilMs;
        if (this.#pace.gathers) this.#carryOut(context, isProbe);
        return;
      }
      if (this.#pace.reason !== undefined) this.#plan(this.#pace.reason, context);
      if (this.#aside.awaited !== undefined) return;
      this.#carryOut(context);
      if (conductor.isOver) this.#finish(context);
      if (this.#pace.reason === undefined || this.#waitsForNodes) return;
    }
    this.#againMs = context.nowMs + PLAN_AGAIN_MS;
  }

  #carryOut(context: ControllerContext, isWanted: (action: GraphAction) => boolean = () => true): void {
    const { conductor } = this.#parts;
    // A plan that is due may have further probes.
    const mayStart = despiteReturning(context, ({ id }) => this.#pace.reason !== undefined || conductor.isProbing(id));
    conductor.advance(context, (action) => isWanted(action) && mayStart(action));
    this.#explainIfBegun(context);
  }

  /** A plan assumes that unprobed resources are stopped, and may be replaced without disrupting anything. So report it only once it acts. */
  #explainIfBegun(context: ControllerContext): void {
    const { walk } = this.#parts.conductor;
    if (walk === undefined || !this.#unexplained?.actionIds.some((id) => walk.hasBegun(id))) return;
    context.emit(this.#unexplained.plan);
    this.#unexplained = undefined;
  }

  /** Unseen nodes may run resources, so they get time to appear before any decision about them. */
  #missesUnseenNodes({ config, writer, nowMs, incarnationOf }: ControllerContext): boolean {
    if (nowMs >= this.#parts.startupUntilMs()) return false;
    const nodes = admittedNodes(writer.working, config);
    return nodes.some(({ id }) => incarnationOf(id) === undefined && nodeState(writer.working, `${id}`) === undefined);
  }

  #plan(reason: string, context: ControllerContext): void {
    this.#waitsForNodes = this.#missesUnseenNodes(context);
    if (this.#waitsForNodes) return;
    const { schedule, plansAside, md5Hex, timeZoneOffsetMinutes } = context.config;
    const cib = withKeptServicesProbed(context);
    const wanted = { cib, reason, sinceMs: context.nowMs, epochMs: context.epochMs };
    const nowEpochSeconds = Math.floor(context.epochMs / 1000);
    if (this.#aside.isWorthIt && plansAside?.(cib) === true) {
      this.#pace.clear();
      context.emit({ type: "plan", id: this.#aside.ask(wanted), cib, nowEpochSeconds });
    } else this.#begin(schedule(cib, { nowEpochSeconds, md5Hex, timeZoneOffsetMinutes }), wanted, context);
  }

  #begin(plan: Plan, { cib, reason, sinceMs, epochMs }: Omit<Awaited, "id">, context: ControllerContext): void {
    this.#aside.settled();
    this.#count += 1;
    this.#tookMs = plan.tookMs ?? 0;
    this.#pace.made(sinceMs, this.#tookMs);
    const graph = withoutDone(withDeletedServicesProbed(withOnlyKeptProbes(plan.graph, context), context), cib);
    this.#parts.fences.timeoutMs = graph.stonithTimeoutMs;
    context.writer.write(stayEdits(graph, cib, context.config.nodes));
    // Each probe that finds a service running leads to a new plan. The finding has its own line in the log.
    const continuesProbing = [this.#parts.conductor.walk?.graph, graph].every(hasProbes);
    this.#parts.conductor.begin(graph, this.#count, reason, context);
    this.#planRecheck(graph.recheckAtEpochSeconds, context);
    this.#tellProblems(plan.problems, context);
    if (graph.synapses.length === 0) forgetOldPlaces(context);
    else if (!continuesProbing) {
      const text = transitionWords(graph, this.#count, reason);
      context.tell({ kind: "transition", code: "begins", text, severity: "info" });
    }
    const actionIds = disturbingActions(graph);
    const disturbing = { type: "disturbing-plan", cib, epochMs: Math.round(epochMs) } as const;
    this.#unexplained = actionIds.length === 0 ? undefined : { plan: disturbing, actionIds };
  }

  #planRecheck(atEpochSeconds: number | undefined, { nowMs, epochMs }: ControllerContext): void {
    const { recheckIntervalMs } = this.#parts.options();
    const regular = recheckIntervalMs > 0 ? nowMs + recheckIntervalMs : undefined;
    const asked =
      atEpochSeconds === undefined ? undefined : nowMs + Math.max(atEpochSeconds * 1000 - epochMs, MIN_RECHECK_MS);
    this.#recheckAtMs = earliest(regular, asked);
  }

  #tellProblems(problems: Plan["problems"], context: ControllerContext): void {
    for (const { code, text, severity } of problems) {
      if (!this.#toldProblems.has(text)) context.tell({ kind: "note", code, text, severity });
    }
    this.#toldProblems = new Set(problems.map(({ text }) => text));
  }

  /** Plans once more after a finished transition, to verify that nothing is left. */
  #finish(context: ControllerContext): void {
    const { conductor } = this.#parts;
    const { walk } = conductor;
    if (walk === undefined || this.#pace.reason !== undefined) return;
    conductor.walk = undefined;
    if (walk.size === 0) return;
    if (this.#followUps >= MAX_FOLLOW_UP_PLANS) {
      const text = `${MAX_FOLLOW_UP_PLANS} plans in a row have led to another one; waiting for a change. This is a bug in Systole: please report it with the CIB`;
      context.tell({ kind: "transition", code: "restless", text, severity: "error" });
      return;
    }
    this.#followUps += 1;
    this.#pace.reason = `transition ${walk.number} is done`;
  }
}

function hasProbes(graph: TransitionGraph | undefined): boolean {
  return graph?.synapses.some(({ action }) => isProbe(action)) === true;
}

/** A released node stays in the plan until it has left. If that is all, the plan is empty. */
function withoutDone(graph: TransitionGraph, cib: Element): TransitionGraph {
  const isDone = ({ action }: Synapse) =>
    action.kind === "pseudo" || (action.operation === "do_shutdown" && isLeaving(nodeState(cib, action.nodeId ?? "")));
  return graph.synapses.every(isDone) ? { ...graph, synapses: [] } : graph;
}

function disturbingActions({ synapses }: TransitionGraph): number[] {
  return synapses.flatMap(({ action }) =>
    action.kind !== "pseudo" && DISTURBING.has(action.operation) ? action.id : [],
  );
}

const DISTURBING: ReadonlySet<string> = new Set(["stop", "demote", "migrate_to", "stonith"]);
