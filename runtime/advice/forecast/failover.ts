// Simulates the failover after the loss of one node with the real scheduler: it plans, applies the plan to a copy of
// the CIB, and plans again until nothing is left to do.
//
// A start fails in the simulation if its preflight check has failed on that node. Such starts are `unready`, and those
// of unknown outcome are `unverified` (starts.ts). See docs/internals/forecast.md.

import assert from "node:assert/strict";
import { runTransition } from "../../formats/simulate/run-transition.ts";
import { applyEdits } from "../../kernel/cib/edits.ts";
import { type Element, withAttributes } from "../../kernel/cib/element.ts";
import type { CibEdit } from "../../kernel/messages.ts";
import { idOf } from "../../model/cib/elements.ts";
import { OCF } from "../../model/cib/ocf-codes.ts";
import { propertiesOf } from "../../model/cib/properties.ts";
import { remoteNodes } from "../../model/cib/remote-nodes.ts";
import { nodeStates } from "../../model/cib/status-section.ts";
import { bannedStandbys } from "../../model/records/retries.ts";
import type { Steps } from "../../model/steps.ts";
import { md5Hex } from "../../os/md5.ts";
import { localZone } from "../../os/time-zone.ts";
import { fenceOrderOf } from "../../services/controller/fencing/fence-order.ts";
import { clearingEdits } from "../../services/controller/planning/corrections.ts";
import { nodeStateUpdate } from "../../services/controller/status/node-states.ts";
import { OPERATIONS_PER_NODE } from "../../services/controller/transition/pending-operations.ts";
import { deviceDelayMs, type FenceDevice } from "../../services/fencer/devices.ts";
import { raceDelayMs, settledDelays } from "../../services/fencer/fence-race.ts";
import {
  type Cluster,
  type InstanceExplanation,
  type ScheduleOptions,
  schedule,
} from "../../services/scheduler/mod.ts";
import type { GraphAction, TransitionGraph } from "../../services/transition.ts";
import { isFence, type ServiceChange, serviceChanges } from "./changes.ts";
import type { Durations, FenceDelay } from "./durations.ts";
import { type FenceInput, type FenceProspect, fenceProspect } from "./fencing.ts";
import { asLostNode, cibAfterRemoteLoss, remoteDetection, withGuests } from "./remote-nodes.ts";
import { type Services, serviceId } from "./services.ts";
import { type RiskyStart, type StartRisks, startRisk } from "./starts.ts";
import { type LostNode, type Survivors, survivorsOf } from "./survivors.ts";
import { type Execution, layOut, type Timed } from "./timeline.ts";
import { type FencingCode, isOutage } from "./types.ts";

/** A fence can reveal more work, as on a node in maintenance. Real failovers need no more plans than this. */
const MAX_PLANS = 3;
/** Each start that fails needs a further plan. A service that has failed so often counts as down. */
const MAX_RETRIES = 8;
/** The operations that a node performs without quorum. */
const WITHOUT_QUORUM: ReadonlySet<string> = new Set(["stop", "demote", "cancel", "notify"]);

/** The cluster before the loss. */
export interface Situation extends FenceInput {
  /** The CIB without the probes that found nothing (lean-cib.ts), for plans with `skipProbes`. */
  readonly leanCib: Element;
  readonly cluster: Cluster;
  readonly services: Services;
  readonly durations: Durations;
}

export interface Loss {
  readonly node: LostNode;
  readonly survivors: Survivors;
  readonly fence: FenceProspect;
  /** The survivors may start services. */
  readonly canRecover: boolean;
  /** What agents change in reaction to the loss. */
  readonly agentEdits: readonly CibEdit[];
}

export interface Failover extends StartRisks {
  readonly changes: readonly ServiceChange[];
  /**
   * The scheduler's explanations in the last plan, by service. Empty unless a service stays down although the survivors
   * can act.
   */
  readonly explained: ReadonlyMap<string, readonly InstanceExplanation[]>;
}

export function scheduleOptions({ report }: FenceInput): ScheduleOptions {
  return { nowEpochSeconds: Math.floor(report.epochMs / 1_000), md5Hex, timeZoneOffsetMinutes: localZone };
}

/** Whether the survivors have quorum, and may take the lost node to be off. */
export function canAct({ standing, needsFence }: Survivors, fencing: FencingCode): boolean {
  return standing.quorate && (fencing === "ready" || (fencing === "disabled" && !needsFence));
}

/**
 * Plans and executes transitions until one of these holds:
 * - The survivors may not start services. Only the first plan is run then.
 * - Nothing is down, and the last plan has run no operation, or MAX_PLANS is reached.
 * - A service is down or a start has failed, and planning makes no progress or reaches that limit. The scheduler's
 *   reasons from the last plan are returned as `explained`.
 *
 * Each plan with a failed start raises the limit by one, up to MAX_RETRIES, so that the service can try its next node.
 */
export function* playFailover(situation: Situation, loss: Loss): Steps<Failover> {
  const { services, durations } = situation;
  const { node, survivors, canRecover } = loss;
  const options = scheduleOptions(situation);
  const silence = node.remote === undefined ? durations.detection() : remoteDetection(situation.cluster, node.name);
  const detection = { action: "detect", node: node.name, beginMs: 0, ...silence };
  const isLowerBound = detection.source === "none";
  let origin: Timed = { step: detection, beginMs: 0, endMs: detection.durationMs, isLowerBound };

  const risks = { unready: [] as RiskyStart[], unverified: [] as RiskyStart[] };
  const executed: Timed[] = [];
  const gone = withGuests(situation.cluster, node.name);
  const outcome = (): Failover => ({
    ...risks,
    changes: serviceChanges(services, executed, gone),
    explained: new Map(),
  });
  if (survivors.nodes.length === 0) return outcome();

  let cib = cibAfterLoss(situation, loss);
  for (let plans = 1, retries = 0, hasFailed = false; ; plans += 1) {
    // Explaining is expensive, and only a failure needs it.
    const { graph, explanation } = schedule(cib, { ...options, skipProbes: true, explain: hasFailed });
    yield;
    const aftermath = risks.unready.length > 0 ? aftermathOf(situation, loss, graph) : "orderly";
    if (aftermath !== "orderly") risks.unready = risks.unready.map(uncontained);
    if (aftermath === "quorum-lost") return outcome();

    const { done, unready, unverified } = execute(situation, graph, execution(situation, loss, graph, origin));
    executed.push(...done);
    risks.unready.push(...unready);
    risks.unverified.push(...unverified);

    const soFar = outcome();
    hasFailed = unready.length > 0 || soFar.changes.some(isOutage);
    // A service that has moved may move again in the next plan, and displace another.
    const mayGoOn = plans < MAX_PLANS + retries && done.some(({ step }) => step?.resource !== undefined);
    if (!canRecover || !(hasFailed || mayGoOn)) return soFar;

    if (unready.length > 0 && retries < MAX_RETRIES) retries += 1;
    const isStuck = unready.length === 0 && done.every(({ step }) => step === undefined);
    if (explanation !== undefined && (isStuck || plans >= MAX_PLANS + retries)) {
      const explained = byService(services, explanation.instances);
      return { ...soFar, explained, unready: unready.length > 0 ? risks.unready.map(uncontained) : risks.unready };
    }

    origin = done.reduce((last, timed) => (timed.endMs > last.endMs ? timed : last), origin);
    // Nothing tells how long a start takes to fail.
    if (unready.length > 0) origin = { ...origin, isLowerBound: true };
    cib = unready.reduce(
      (failed, start) => cibAfterFailure(situation, failed, graph, start),
      cibAfterActions(cib, graph, done, options),
    );
    yield;
  }
}

/**
 * Judges the plan that follows a failed start. It may fence that node (on-fail=fence), or demote the instance there.
 * The prediction verifies neither as it does the failover itself, so both are `unverified`.
 */
function aftermathOf(
  situation: Situation,
  { node, survivors }: Loss,
  { synapses }: TransitionGraph,
): "orderly" | "unverified" | "quorum-lost" {
  const actions = synapses.map(({ action }) => action);
  const fenced = survivors.nodes.filter(({ name }) =>
    actions.some((action) => isFence(action) && action.node === name),
  );
  if (fenced.length > 0) return survivorsOf(situation, node, fenced).standing.quorate ? "unverified" : "quorum-lost";
  return actions.some(({ operation }) => operation === "demote") ? "unverified" : "orderly";
}

/** Marks a failed start as having consequences that are not known. */
function uncontained(start: RiskyStart): RiskyStart {
  return { ...start, isContained: false };
}

/** Simulates one transition. A start fails if its preflight check has failed on that node. */
function execute(
  { report, moment, services }: Situation,
  graph: TransitionGraph,
  rules: Execution,
): StartRisks & { readonly done: readonly Timed[] } {
  const risky: RiskyStart[] = [];
  const canRun = (action: GraphAction): boolean => {
    if (!rules.canRun(action)) return false;
    const risk = startRisk(report.cib, moment, services, action);
    if (risk !== undefined) risky.push(risk);
    return risk?.state !== "not-ready";
  };

  const done = layOut(graph, { ...rules, canRun });
  const having = (wanted: RiskyStart["state"]) => risky.filter(({ state }) => state === wanted);
  return { done, unready: having("not-ready"), unverified: [...having("unknown"), ...having("unchecked")] };
}

/** Records a failed start in the CIB, so that the scheduler applies on-fail and the fail count as after a real one. */
function cibAfterFailure(situation: Situation, cib: Element, graph: TransitionGraph, start: RiskyStart): Element {
  const { action, node } = start;
  const synapses = graph.synapses
    .filter((synapse) => synapse.action === action)
    .map((synapse) => ({ ...synapse, inputs: [] }));
  const key = { resource: action.primitive?.id ?? "", operation: "start", intervalMs: 0 };
  const failures = [{ ...key, node, result: OCF.genericError, text: action.operationKey }];
  const { startFailureFatal } = propertiesOf(cib, situation.moment);
  return runTransition(cib, { ...graph, synapses }, { ...scheduleOptions(situation), failures, startFailureFatal }).cib;
}

function byService(services: Services, instances: readonly InstanceExplanation[]): Failover["explained"] {
  const groups = new Map<string, InstanceExplanation[]>();
  for (const instance of instances) {
    const id = serviceId(services, instance.resource);
    groups.set(id, [...(groups.get(id) ?? []), instance]);
  }
  return groups;
}

/** The CIB with the loss, as the coordinator would record it. */
function cibAfterLoss(situation: Situation, { node, survivors: { standing }, agentEdits }: Loss): Element {
  const { leanCib, cluster } = situation;
  const { id, name, remote } = node;
  const cib = remote === undefined ? leanCib : cibAfterRemoteLoss(leanCib, cluster, remote, scheduleOptions(situation));
  // The two undefined arguments: no incarnation of the node is confirmed off, and no earlier one awaits a fence.
  const departure = id === undefined ? [] : nodeStateUpdate(cib, { id, name }, standing, undefined, undefined).edits;

  const edited = applyEdits(cib, [...departure, ...agentEdits, ...standbyEdits(situation, cib, name)]);
  assert.ok(edited.ok);
  const quorum = { "have-quorum": standing.quorate ? "1" : "0", "no-quorum-panic": "1" };
  return withAttributes(edited.cib, { ...quorum, "dc-uuid": `${standing.coordinator}` });
}

/** Lifts the bans that keep the services of the lost node from their standbys, as the coordinator would. */
function standbyEdits({ services }: Situation, cib: Element, lost: string): CibEdit[] {
  const leaving = [...services.values()].filter(({ running }) => running.has(lost));
  return nodeStates(cib).flatMap((state) => {
    const spare = bannedStandbys(state).filter((resource) => leaving.some(({ id }) => id === resource));
    return spare.flatMap((resource) => clearingEdits(cib, { nodeId: idOf(state), resource }));
  });
}

function cibAfterActions(
  cib: Element,
  graph: TransitionGraph,
  done: readonly Timed[],
  options: ScheduleOptions,
): Element {
  const actions = new Set(done.map(({ action }) => action));
  const synapses = graph.synapses.filter(({ action }) => actions.has(action));
  const rules = { failures: [], startFailureFatal: true };
  return runTransition(cib, { ...graph, synapses }, { ...options, ...rules }).cib;
}

function execution(situation: Situation, loss: Loss, { batchLimit }: TransitionGraph, origin: Timed): Execution {
  const { report, durations } = situation;
  const { survivors, canRecover } = loss;
  const fenceOf = ({ node }: GraphAction): FenceProspect => {
    if (node === loss.node.name) return loss.fence;
    const remote = remoteNodes(report.cib).get(node ?? "");
    const other = remote === undefined ? report.nodes.find(({ name }) => name === node) : asLostNode(remote);
    return other === undefined ? loss.fence : fenceProspect(situation, other, survivors);
  };

  // Under no-quorum-policy=fence the survivors are fenced, or else stop their services.
  const isSurvivor = ({ node }: GraphAction): boolean => survivors.nodes.some(({ name }) => name === node);

  return {
    origin,
    limit: batchLimit > 0 ? batchLimit : OPERATIONS_PER_NODE * survivors.nodes.length,
    canRun(action) {
      if (isFence(action)) return isSurvivor(action) || fenceOf(action).outlook.code === "ready";
      return canRecover || action.kind !== "resource" || WITHOUT_QUORUM.has(action.operation);
    },
    stepOf(action) {
      if (!isFence(action)) return durations.step(action);
      const { node = "" } = action;
      // A guest node is fenced by stopping its machine, and that stop is a step already.
      if (remoteNodes(report.cib).get(node)?.host !== undefined) return undefined;
      const { level } = fenceOf(action);
      return { action: "fence", node, ...durations.fence(node, level, fenceDelay(situation, loss, action, level)) };
    },
  };
}

/**
 * The delay of a fence, computed as the fencer does: priority-fencing-delay, plus either the default delay for a fence
 * race between two nodes or the delay of the first device.
 */
function fenceDelay(
  { report, moment }: Situation,
  { node, survivors }: Loss,
  action: GraphAction,
  [device]: readonly FenceDevice[],
): FenceDelay {
  const { cib, nodes, quorum, standing, detectionTimeoutMs } = report;
  // The timeout of the fence, here 0, does not affect its delay. `isDecided`: priorities decide a fence race.
  const { target, delayMs, isDecided } = fenceOrderOf(action, 0, cib);
  if (device === undefined) return { leastMs: delayMs, meanMs: delayMs };

  // A race: both nodes of a pair may be trying to fence each other.
  const isRace = quorum?.twoNode === true && isDecided !== true && target === node.name;
  const isKnown = isRace && detectionTimeoutMs !== undefined;
  const delays = isKnown ? settledDelays({ cib, nodes, detectionTimeoutMs }, standing.view) : undefined;
  const raceMs = node.id === undefined ? 0 : raceDelayMs(delays, survivors.standing.coordinator, node.id, cib, moment);
  // `share` stands in for the random number of a random delay: 0 gives the least delay, and 0.5 the mean.
  const at = (share: number): number => delayMs + (raceMs > 0 ? raceMs : deviceDelayMs(device, target, () => share));
  return { leastMs: at(0), meanMs: at(0.5) };
}
