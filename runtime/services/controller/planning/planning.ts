// Invokes the scheduler when a plan is due, synchronously or in the background, and hands the graph to the transition
// engine. A follow-up plan is one that only the end of the previous transition has caused. ../README.md has the other
// terms.

import type { Element } from "../../../kernel/cib/element.ts";
import { earliest } from "../../../kernel/machine.ts";
import type { Properties } from "../../../model/cib/properties.ts";
import { nodeState } from "../../../model/cib/status-section.ts";
import { isRetrying, isRetryingPromotion } from "../../../model/records/retries.ts";
import type { DisturbingPlan, Plan } from "../../messages.ts";
import type { Guarded } from "../../observers.ts";
import { admittedNodes } from "../../roster/admission.ts";
import type { GraphAction, Synapse, TransitionGraph } from "../../transition.ts";
import { type ControllerContext, configurationOf } from "../effects.ts";
import type { LoopDetector } from "../loops/detector.ts";
import { clearPlacements } from "../maintenance/cluster-restart.ts";
import { withDeletedServicesProbed } from "../maintenance/deleted-services.ts";
import { withKeptServicesProbed, withOnlyKeptProbes } from "../maintenance/kept-services.ts";
import { restoreLeftovers } from "../maintenance/left-running.ts";
import { describeOrphans } from "../maintenance/orphans.ts";
import { probeResumed } from "../maintenance/resumed.ts";
import { filterForReturningNodes } from "../maintenance/returning.ts";
import { formatTransition } from "../messages.ts";
import { changesStatus } from "../remote/pseudo-actions.ts";
import { isLeaving, stayEdits } from "../status/node-states.ts";
import { staleLockEdits } from "../status/shutdown-locks.ts";
import type { TransitionEngine } from "../transition/engine.ts";
import { progressOf, type TransitionStatus } from "../transition/moves.ts";
import { isProbe } from "../transition/operations.ts";
import { BackgroundPlan, type PendingPlan, type Report } from "./background-plan.ts";
import { Corrections } from "./corrections.ts";
import { DataBindings } from "./data-bindings.ts";
import { FileChanges } from "./file-changes.ts";
import { withFormerContainers } from "./former-containers.ts";
import { MoveTargets } from "./move-targets.ts";
import { NewResources } from "./new-resources.ts";
import { PlanThrottle } from "./plan-throttle.ts";
import { Related } from "./related.ts";
import { Retries } from "./retries.ts";
import { DISTURBING } from "./retry-trials.ts";
import { publishRollouts } from "./rollouts.ts";

/** Further plans wait for the next step, so that plans which fail at once cannot block the node. */
export const MAX_PLANS_PER_STEP = 8;
export const PLAN_AGAIN_MS = 100;
/** Unexpected results are coalesced when this many operations are pending, or plans take this long. */
const MANY_PENDING_OPERATIONS = 8;
const LONG_PLAN_MS = 100;
/** Loop guard: after this many plans triggered only by the previous one, wait for an external change. */
export const MAX_FOLLOW_UP_PLANS = 20;
/** Lower bound for the scheduler's recheck time. */
export const MIN_RECHECK_MS = 1000;

export interface PlanningDeps {
  readonly engine: TransitionEngine;
  /** Operator-requested fences use the timeout of the last plan. */
  readonly fences: { timeoutMs: number };
  readonly loops: Guarded<LoopDetector> | undefined;
  readonly options: () => Properties;
  /** End of the wait for unseen nodes. */
  readonly startupUntilMs: () => number;
  readonly onReport: (report: Report) => void;
}

/**
 * Completes a live migration that a new plan would break off. That plan would stop the resource on both nodes, and a
 * virtual machine would have to boot again. Replaces the actions on each such resource and on its related ones by those
 * that complete the migration, which the scheduler supplies as `completions`. The replaced actions, and those that wait
 * for them, are left to the next plan. Fences are never replaced, and probes only if they wait for a replaced action.
 */
function withMigrationsCompleted(graph: TransitionGraph, cib: Element): TransitionGraph {
  const { completions, synapses } = graph;
  if (completions === undefined) return graph;

  const related = new Related(cib);
  const setOf = ({ primitive }: GraphAction) => primitive && related.setOf(primitive.id);
  const sets = new Set(completions.flat().map(setOf));
  const held = synapses.filter(({ action }) => sets.has(setOf(action)) && !isProbe(action));
  const postponed = withFollowers(synapses, held);

  const added = completions.flatMap((actions) =>
    actions.map((action, at): Synapse => {
      const inputs = actions.slice(0, at).map(({ id }) => id);
      return { id: action.id, priority: 0, action, inputs };
    }),
  );
  return { ...graph, synapses: [...synapses.filter((synapse) => !postponed.has(synapse)), ...added] };
}

function withFollowers(synapses: readonly Synapse[], first: readonly Synapse[]): ReadonlySet<Synapse> {
  const followers = new Map<number, Synapse[]>(synapses.map(({ action }) => [action.id, []]));
  for (const synapse of synapses.filter(({ action }) => action.operation !== "stonith"))
    for (const input of synapse.inputs) followers.get(input)?.push(synapse);

  // The iteration includes what it adds.
  const found = new Set(first);
  for (const { action } of found) for (const follower of followers.get(action.id) ?? []) found.add(follower);
  return found;
}

export class Planning {
  targets = new MoveTargets();
  readonly files = new FileChanges();
  readonly #deps: PlanningDeps;
  readonly #throttle = new PlanThrottle();
  readonly #background = new BackgroundPlan();
  readonly #newResources = new NewResources();
  readonly #corrections = new Corrections();
  readonly #retries = new Retries();
  readonly #bindings = new DataBindings();
  #tookMs = 0;
  #count = 0;
  #followUps = 0;
  #recheckAtMs: number | undefined;
  #againMs: number | undefined;
  #waitsForNodes = false;
  /** From the end of a maintenance until the first plan without probes. */
  #isResuming = false;
  #reportedProblems = new Set<string>();
  /** The current plan, if it disrupts a service. It is emitted for an explanation when the first such action begins. */
  #unexplained: { readonly plan: DisturbingPlan; readonly actionIds: readonly number[] } | undefined;

  constructor(deps: PlanningDeps) {
    this.#deps = deps;
  }

  /** The transition that is running or being computed. */
  get transition(): TransitionStatus | undefined {
    const { run } = this.#deps.engine;
    if (run !== undefined) return progressOf(run);
    const { pending } = this.#background;
    return pending && { number: this.#count + 1, actions: 0, confirmed: 0, reason: pending.reason, moves: [] };
  }

  get holdsChanges(): boolean {
    return this.#background.holdsChanges;
  }

  /** Whether the members' reports are being held until a background plan arrives. */
  get holdsReports(): boolean {
    return this.#background.pending !== undefined;
  }

  /** Nothing runs, and no plan is due. */
  get isIdle(): boolean {
    const { run, pendingOperations } = this.#deps.engine;
    const isPlanning = this.#background.pending !== undefined || this.#throttle.reason !== undefined;
    return run === undefined && pendingOperations.size === 0 && !isPlanning;
  }

  deadlineMs(nowMs: number): number | undefined {
    const isDue = this.#throttle.reason !== undefined;
    const planAt = isDue ? (this.#againMs ?? this.#deps.startupUntilMs()) : this.#retries.deadlineMs;
    const deadlines = [this.#deps.engine.deadlineMs(nowMs), this.#recheckAtMs, this.#newResources.deadlineMs, planAt];
    return this.#background.deadlineMs ?? earliest(...deadlines, this.#bindings.deadlineMs);
  }

  atOnce(reason: string): void {
    this.#throttle.atOnce(reason);
    this.#followUps = 0;
  }

  /** Requests a plan after a pause, because an immediate one may fail like the last. */
  later(reason: string, nowMs: number): void {
    this.atOnce(reason);
    this.#throttle.pausesUntilMs = nowMs + MIN_RECHECK_MS;
  }

  /** Requests a plan that the rate limit may delay (plan-throttle.ts). */
  afterChange(reason: string, nowMs: number): void {
    this.#throttle.afterChange(reason, nowMs);
    this.#followUps = 0;
  }

  /**
   * Requests a plan at once, unless many more results are to come or plans are slow. One delayed plan then serves them
   * all. Once such a delay has begun, a single pending operation keeps it going.
   */
  afterUnexpectedResult(reason: string, nowMs: number): void {
    const isFlood =
      this.#deps.engine.pendingOperations.size >= (this.#throttle.collectsResults ? 1 : MANY_PENDING_OPERATIONS);
    if (isFlood || this.#tookMs >= LONG_PLAN_MS) this.#throttle.afterResult(reason, nowMs);
    else this.#throttle.atOnce(reason);
    this.#followUps = 0;
  }

  report(report: Report): void {
    if (report.type === "operation-result") this.#bindings.resultOf(report.result.operation.resource.id);
    if (this.#background.pending === undefined) this.#deps.onReport(report);
    else this.#background.hold(report);
  }

  /** Marks a background plan stale, and first processes the reports held for it. */
  interrupt(): void {
    const { pending } = this.#background;
    if (pending === undefined) return;
    this.#throttle.atOnce(pending.reason);
    this.#releaseHeld();
  }

  clear(): void {
    this.#throttle.clear();
    this.#background.settled();
    this.#newResources.clear();
    this.#corrections.clear();
    this.#retries.clear();
    this.#bindings.clear();
    this.files.clear();
    this.targets = new MoveTargets();
    this.#recheckAtMs = undefined;
    this.#waitsForNodes = false;
  }

  tick(nowMs: number): void {
    const { pending, deadlineMs = Number.POSITIVE_INFINITY } = this.#background;
    if (pending !== undefined) {
      if (deadlineMs <= nowMs) this.planned(pending.id, undefined, undefined);
    } else if (this.#recheckAtMs !== undefined && this.#recheckAtMs <= nowMs) {
      this.#recheckAtMs = undefined;
      this.atOnce("a periodic recheck was due");
    }
  }

  /** The scheduler thread's response. `context` is undefined during view formation. */
  planned(id: number, plan: Plan | undefined, context: ControllerContext | undefined): void {
    const { pending } = this.#background;
    if (pending?.id !== id) return;
    const { engine } = this.#deps;
    this.#background.pending = undefined;
    const isStale = this.#throttle.reason !== undefined;
    const isValid = plan !== undefined && context !== undefined && !isStale;
    if (pending.isTrial) {
      if (isValid) this.#retries.judge(plan.graph, context);
      // Nothing else would cause another search, so the trial is repeated on this thread.
      else if (plan === undefined) this.#background.missed(plan);
      else this.#retries.abandon();
    } else if (isValid) {
      this.#begin(plan, pending, context);
      this.#execute(context);
    } else if (plan?.graph.synapses.length === 0 && engine.run === undefined) {
      // A stale plan that was empty has delayed nothing, so it does not count as missed.
      this.#throttle.discarded(pending.sinceMs, plan.tookMs ?? 0);
    } else {
      this.#background.missed(plan);
      this.#throttle.atOnce(pending.reason);
    }
    this.#releaseHeld();
  }

  #releaseHeld(): void {
    for (const report of this.#background.release()) this.#deps.onReport(report);
  }

  /** Makes a plan if one is due, and starts what can be started. */
  advance(context: ControllerContext, isTick: boolean): void {
    const { engine } = this.#deps;
    // Timeouts are suspended too, because their results may be held.
    if (this.#background.pending !== undefined) return;
    engine.dropLate(context);
    engine.recordPseudoActions(context);
    if (this.#newResources.isDue(context, this.isIdle)) this.#newResources.reconcile(context, engine.pendingOperations);
    this.#bindings.reconcile(context, false);

    this.#againMs = undefined;
    for (let plans = 0; plans < MAX_PLANS_PER_STEP; plans++) {
      if (this.#throttle.pausesUntilMs !== undefined && (!isTick || this.#throttle.pausesUntilMs > context.nowMs)) {
        this.#againMs = this.#throttle.pausesUntilMs;
        if (this.#throttle.collectsResults) this.#execute(context, isProbe);
        return;
      }

      if (this.#throttle.reason !== undefined) this.#plan(this.#throttle.reason, context);
      if (this.#background.pending !== undefined) return;
      this.#execute(context);
      if (engine.isOver) this.#finish(context);
      else if (engine.isStalled) this.#planAhead();
      // True: the cluster is idle.
      if (this.isIdle) this.#corrections.reconcile(context, true);
      if (this.isIdle) this.#bindings.reconcile(context, true);
      if (this.#throttle.reason === undefined) this.#retryFailedStarts(context);
      if (this.#throttle.reason === undefined || this.#waitsForNodes) return;
    }
    this.#againMs = context.nowMs + PLAN_AGAIN_MS;
  }

  /** Makes the trial plans that the retries ask for, until a ban is lifted or a trial goes to the background. */
  #retryFailedStarts(context: ControllerContext): void {
    const retries = this.#retries;
    retries.reconcile(context, { plan: this.#count, running: this.#deps.engine.run?.graph, isIdle: this.isIdle });

    const { nowMs: sinceMs, epochMs } = context;
    for (let cib = retries.nextTrial(context); cib !== undefined; cib = retries.nextTrial(context)) {
      const plan = this.#schedule({ cib, reason: "a retry is due", sinceMs, epochMs, isTrial: true }, context);
      if (plan === undefined) return;
      retries.judge(plan.graph, context);
    }
  }

  #execute(context: ControllerContext, isWanted: (action: GraphAction) => boolean = () => true): void {
    const { engine } = this.#deps;
    // A plan that is due may have further probes.
    const mayStart = filterForReturningNodes(
      context,
      ({ id }) => this.#throttle.reason !== undefined || engine.isProbing(id),
    );
    const isDue = (action: GraphAction): boolean =>
      isWanted(action) && !this.targets.holds(action, context) && !this.#bindings.holds(action, context);
    // A returning node's probes may wait for its unfencing. The actions before that unfencing must not wait for the
    // probes.
    engine.advance(context, (action) => isDue(action) && (mayStart(action) || engine.delaysUnfencing(action)));
    this.#explainIfBegun(context);
  }

  /**
   * Emits the plan for an explanation once it has begun to disrupt a service. Until then it may be replaced without any
   * effect, because it assumes that unprobed resources are stopped.
   */
  #explainIfBegun(context: ControllerContext): void {
    const { run } = this.#deps.engine;
    if (run === undefined || !this.#unexplained?.actionIds.some((id) => run.hasBegun(id))) return;
    context.emit(this.#unexplained.plan);
    this.#unexplained = undefined;
  }

  /**
   * Whether to wait for nodes that have not been seen since the start. They may run resources, so they get time to
   * join.
   */
  #missesUnseenNodes({ config, writer, nowMs, incarnationOf }: ControllerContext): boolean {
    if (nowMs >= this.#deps.startupUntilMs()) return false;
    const nodes = admittedNodes(writer.working, config.nodes);
    return nodes.some(({ id }) => incarnationOf(id) === undefined && nodeState(writer.working, `${id}`) === undefined);
  }

  #plan(reason: string, context: ControllerContext): void {
    this.#waitsForNodes = this.#missesUnseenNodes(context);
    if (this.#waitsForNodes) return;

    // Complete the status that the scheduler reads.
    restoreLeftovers(context);
    if (probeResumed(context)) this.#isResuming = true;
    context.writer.write(staleLockEdits(context.writer.working, configurationOf(context)));
    this.#newResources.reconcile(context, this.#deps.engine.pendingOperations);
    this.#corrections.reconcile(context, false);
    describeOrphans(context);

    const wanted = { cib: withKeptServicesProbed(context), reason, sinceMs: context.nowMs, epochMs: context.epochMs };
    const plan = this.#schedule(wanted, context);
    if (plan === undefined) this.#throttle.clear();
    else this.#begin(plan, wanted, context);
  }

  /** Runs the scheduler. Undefined if it runs in the background, and `planned` gets the result. */
  #schedule(wanted: Omit<PendingPlan, "id">, context: ControllerContext): Plan | undefined {
    const { schedule, plansInBackground, md5Hex, timeZoneOffsetMinutes } = context.config;
    const { cib } = wanted;
    const nowEpochSeconds = Math.floor(context.epochMs / 1000);
    if (!this.#background.isAllowed || plansInBackground?.(cib) !== true)
      return schedule(cib, { nowEpochSeconds, md5Hex, timeZoneOffsetMinutes });

    context.emit({ type: "plan", id: this.#background.request(wanted), cib, nowEpochSeconds });
    return undefined;
  }

  /** Adds the controller's own changes to a plan, and begins it as the next transition. */
  #begin(plan: Plan, { cib, reason, sinceMs, epochMs }: Omit<PendingPlan, "id">, context: ControllerContext): void {
    this.#background.settled();
    this.#count += 1;
    this.#tookMs = plan.tookMs ?? 0;
    this.#throttle.made(sinceMs, this.#tookMs);

    const planned = withMigrationsCompleted(withFormerContainers(plan, context), cib);
    const graph = emptyIfDone(withDeletedServicesProbed(withOnlyKeptProbes(planned, context), context), cib);
    this.#deps.fences.timeoutMs = graph.stonithTimeoutMs;
    context.writer.write(stayEdits(graph, cib, context.config.nodes));

    // Each probe that finds a service running leads to a new plan. These plans are not logged, because the finding is.
    const continuesProbing = [this.#deps.engine.run?.graph, graph].every(hasProbes);
    this.#isResuming &&= hasProbes(graph);
    this.#deps.engine.begin(graph, this.#count, reason, context, this.#isResuming);
    this.targets.planned(graph, this.transition?.moves ?? [], context);
    this.#bindings.planned(graph, context);

    this.#planRecheck(graph.recheckAtEpochSeconds, context);
    const confirmAtMs = this.files.planned(graph, this.#deps.engine.pendingOperations, context);
    this.#recheckAtMs = earliest(this.#recheckAtMs, confirmAtMs);
    this.#reportProblems(plan.problems, context);
    if (publishRollouts(plan, context)) this.#followUps = 0;
    this.#deps.loops?.run((loops) => loops.planned(graph, this.#deps.engine.pendingOperations, context));
    if (graph.synapses.length === 0) clearPlacements(context);
    else if (!continuesProbing && !isMereRetry(graph, context)) {
      const text = formatTransition(graph, this.#count, reason);
      context.report({ kind: "transition", code: "begins", text, severity: "info" });
    }

    const actionIds = disturbingActions(graph, context).map(({ id }) => id);
    const disturbing = { type: "disturbing-plan", cib, epochMs: Math.round(epochMs) } as const;
    this.#unexplained = actionIds.length === 0 ? undefined : { plan: disturbing, actionIds };
  }

  #planRecheck(atEpochSeconds: number | undefined, { nowMs, epochMs }: ControllerContext): void {
    const { recheckIntervalMs } = this.#deps.options();
    const regular = recheckIntervalMs > 0 ? nowMs + recheckIntervalMs : undefined;
    const requestedMs =
      atEpochSeconds === undefined ? undefined : nowMs + Math.max(atEpochSeconds * 1000 - epochMs, MIN_RECHECK_MS);
    this.#recheckAtMs = earliest(regular, requestedMs);
  }

  #reportProblems(problems: Plan["problems"], context: ControllerContext): void {
    for (const { code, text, severity } of problems) {
      if (!this.#reportedProblems.has(text)) context.report({ kind: "note", code, text, severity });
    }
    this.#reportedProblems = new Set(problems.map(({ text }) => text));
  }

  /**
   * Requests the next plan while this transition waits for an unresponsive remote node, so that the work of that plan
   * does not wait too. It adopts the pending operations.
   */
  #planAhead(): void {
    if (this.#throttle.reason !== undefined || this.#followUps >= MAX_FOLLOW_UP_PLANS - 1) return;

    this.#followUps += 1;
    this.#throttle.reason = `the rest of transition ${this.#count} waits for a remote node`;
  }

  /** Plans once more after a finished transition, to verify that nothing is left. */
  #finish(context: ControllerContext): void {
    const { engine } = this.#deps;
    const { run } = engine;
    if (run === undefined || this.#throttle.reason !== undefined) return;
    engine.run = undefined;
    if (run.size === 0) return;
    if (this.#followUps >= MAX_FOLLOW_UP_PLANS) {
      const text = `${MAX_FOLLOW_UP_PLANS} plans in a row have led to another one; waiting for a change. This is a bug in Systole: please report it with the CIB`;
      context.report({ kind: "transition", code: "restless", text, severity: "error" });
      this.#deps.loops?.run((loops) => loops.suspended(run.graph, context));
      return;
    }
    this.#followUps += 1;
    this.#throttle.reason = `transition ${run.number} is done`;
  }
}

function hasProbes(graph: TransitionGraph | undefined): boolean {
  return graph?.synapses.some(({ action }) => isProbe(action)) === true;
}

/**
 * Empties a graph that would change nothing. The shutdown of a node that may leave stays in every plan until it has
 * left.
 */
function emptyIfDone(graph: TransitionGraph, cib: Element): TransitionGraph {
  const isDone = ({ action }: Synapse) =>
    (action.kind === "pseudo" && !changesStatus(action, cib)) ||
    (action.operation === "do_shutdown" && isLeaving(nodeState(cib, action.nodeId ?? "")));
  return graph.synapses.every(isDone) ? { ...graph, synapses: [] } : graph;
}

/** The stop after a failed retry does not count, because nothing was running. */
function disturbingActions({ synapses }: TransitionGraph, context: ControllerContext): GraphAction[] {
  return synapses
    .map(({ action }) => action)
    .filter((action) => action.kind !== "pseudo" && DISTURBING.has(action.operation) && !isOfRetry(action, context));
}

/** Whether a transition serves a retry and disturbs nothing else. It is not logged: retries may go on for days. */
function isMereRetry(graph: TransitionGraph, context: ControllerContext): boolean {
  const isOfIt = (action: GraphAction) => isOfRetry(action, context);
  return graph.synapses.some(({ action }) => isOfIt(action)) && disturbingActions(graph, context).every(isOfIt);
}

function isOfRetry({ node, primitive }: GraphAction, { writer, epochMs }: ControllerContext): boolean {
  if (node === undefined || primitive === undefined) return false;
  const cib = writer.working;
  return isRetrying(cib, node, primitive.id) || isRetryingPromotion(cib, node, primitive.id, epochMs, false);
}
