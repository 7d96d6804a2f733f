// Plays the failover after the loss of one node with the real scheduler: plans, executes on paper, and plans again while a service is missing.

import assert from "node:assert/strict";
import { runTransition } from "../../compat/simulate/run-transition.ts";
import { applyEdits } from "../../kernel/cib/edits.ts";
import { type Element, withAttributes } from "../../kernel/cib/element.ts";
import type { CibEdit } from "../../kernel/messages.ts";
import type { Steps } from "../../model/steps.ts";
import { md5Hex } from "../../os/md5.ts";
import { localZone } from "../../os/time-zone.ts";
import { fenceOrderOf } from "../../services/controller/fencing/fence-order.ts";
import { nodeStateUpdate } from "../../services/controller/status/node-states.ts";
import { OPERATIONS_PER_NODE } from "../../services/controller/transition/pending-operations.ts";
import { deviceDelayMs, type FenceDevice } from "../../services/fencer/devices.ts";
import { raceDelayMs, twoNodeDelays } from "../../services/fencer/fence-race.ts";
import type { InstanceExplanation, ScheduleOptions } from "../../services/scheduler/result.ts";
import { schedule } from "../../services/scheduler/schedule.ts";
import type { GraphAction, TransitionGraph } from "../../services/transition.ts";
import { isFence, type ServiceChange, serviceChanges } from "./changes.ts";
import type { Durations, FenceDelay } from "./durations.ts";
import { type FenceInput, type FenceProspect, fenceProspect } from "./fencing.ts";
import { type Services, serviceId } from "./services.ts";
import type { NamedNode, Survivors } from "./survivors.ts";
import { type Execution, layOut, type Timed } from "./timeline.ts";
import { isOutage } from "./types.ts";

/** A fence can reveal more work, as on a node in maintenance. Real failovers need no more plans than this. */
const MAX_PLANS = 3;
/** The operations that a node performs without quorum. */
const WITHOUT_QUORUM: ReadonlySet<string> = new Set(["stop", "demote", "cancel", "notify"]);

export interface Situation extends FenceInput {
  /** For plans without probes (lean-cib.ts). */
  readonly leanCib: Element;
  readonly services: Services;
  readonly durations: Durations;
}

export interface Loss {
  readonly node: NamedNode;
  readonly survivors: Survivors;
  readonly fence: FenceProspect;
  /** The survivors may start services. */
  readonly canRecover: boolean;
  /** What agents change in reaction to the loss. */
  readonly agentEdits: readonly CibEdit[];
}

export interface Failover {
  readonly changes: readonly ServiceChange[];
  /** By service, from the last plan; only if a service stays down although the survivors can act. */
  readonly explained: ReadonlyMap<string, readonly InstanceExplanation[]>;
}

export function scheduleOptions({ report }: FenceInput): ScheduleOptions {
  return { nowEpochSeconds: Math.floor(report.epochMs / 1_000), md5Hex, timeZoneOffsetMinutes: localZone };
}

export function* playFailover(situation: Situation, loss: Loss): Steps<Failover> {
  const { services, durations } = situation;
  const { node, survivors, canRecover } = loss;
  const options = scheduleOptions(situation);
  const detection = { action: "detect", node: node.name, beginMs: 0, ...durations.detection() };
  const isLowerBound = detection.source === "none";
  let origin: Timed = { step: detection, beginMs: 0, endMs: detection.durationMs, isLowerBound };
  if (survivors.nodes.length === 0) return { changes: serviceChanges(services, [], node.name), explained: new Map() };
  let cib = cibAfterLoss(situation.leanCib, loss);
  const executed: Timed[] = [];
  for (let plans = 1; ; plans += 1) {
    // Explaining is expensive, and most failovers need no second plan.
    const { graph, explanation } = schedule(cib, { ...options, skipProbes: true, explain: plans > 1 });
    yield;
    const done = layOut(graph, execution(situation, loss, graph, origin));
    executed.push(...done);
    const changes = serviceChanges(services, executed, node.name);
    if (!canRecover || !changes.some(isOutage)) return { changes, explained: new Map() };
    const isFinal = plans === MAX_PLANS || done.every(({ step }) => step === undefined);
    if (explanation !== undefined && isFinal) return { changes, explained: byService(services, explanation.instances) };
    origin = done.reduce((last, timed) => (timed.endMs > last.endMs ? timed : last), origin);
    cib = cibAfterActions(cib, graph, done, options);
    yield;
  }
}

function byService(services: Services, instances: readonly InstanceExplanation[]): Failover["explained"] {
  const groups = new Map<string, InstanceExplanation[]>();
  for (const instance of instances) {
    const id = serviceId(services, instance.resource);
    groups.set(id, [...(groups.get(id) ?? []), instance]);
  }
  return groups;
}

/** As the coordinator records it. */
function cibAfterLoss(cib: Element, { node, survivors: { standing }, agentEdits }: Loss): Element {
  const edited = applyEdits(cib, [...nodeStateUpdate(cib, node, standing, undefined, undefined).edits, ...agentEdits]);
  assert.ok(edited.ok);
  const quorum = { "have-quorum": standing.quorate ? "1" : "0", "no-quorum-panic": "1" };
  return withAttributes(edited.cib, { ...quorum, "dc-uuid": `${standing.coordinator}` });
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
    const other = report.nodes.find(({ name }) => name === node && name !== loss.node.name);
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
      const { level } = fenceOf(action);
      return { action: "fence", node, ...durations.fence(node, level, fenceDelay(situation, loss, action, level)) };
    },
  };
}

/** As the fencer waits: priority-fencing-delay, and then the default for a fence race or the delay of the first device. */
function fenceDelay(
  { report, moment }: Situation,
  { node, survivors }: Loss,
  action: GraphAction,
  [device]: readonly FenceDevice[],
): FenceDelay {
  const { cib, quorum, detectionTimeoutMs } = report;
  const { target, delayMs, isDecided } = fenceOrderOf(action, 0, cib);
  if (device === undefined) return { leastMs: delayMs, meanMs: delayMs };

  const isRace = quorum?.twoNode === true && isDecided !== true && target === node.name;
  const delays = isRace && detectionTimeoutMs !== undefined ? twoNodeDelays(detectionTimeoutMs) : undefined;
  const raceMs = raceDelayMs(delays, survivors.standing.coordinator, node.id, cib, moment);
  const at = (share: number): number => delayMs + (raceMs > 0 ? raceMs : deviceDelayMs(device, target, () => share));
  return { leastMs: at(0), meanMs: at(0.5) };
}
