// Invariants of every plan. Each function returns messages that describe the violations; none if it holds.

import type { Element } from "../../../runtime/kernel/cib/element.ts";
import { md5Hex } from "../../../runtime/os/md5.ts";
import type { Schedule } from "../../../runtime/services/scheduler/result.ts";
import { schedule } from "../../../runtime/services/scheduler/schedule.ts";
import type { GraphAction, Synapse } from "../../../runtime/services/transition.ts";
import { inOrder, runPlan } from "./effects.ts";

function describe({ operation, operationKey, internalOperationKey, node }: GraphAction): string {
  return `${operation} ${internalOperationKey ?? operationKey}${node === undefined ? "" : ` on ${node}`}`;
}

/** Every input is in the graph, each action occurs once, and the graph has no cycle. */
export function orderFaults({ graph }: Schedule): string[] {
  const faults: string[] = [];
  const ids = new Set<number>();
  for (const { action } of graph.synapses) {
    if (ids.has(action.id)) faults.push(`action ${action.id} is there twice`);
    ids.add(action.id);
  }
  for (const { action, inputs } of graph.synapses) {
    for (const input of inputs) {
      if (!ids.has(input)) faults.push(`${describe(action)} waits for action ${input}, which is not in the graph`);
    }
  }
  const ordered = inOrder(graph.synapses).length;
  if (ordered < graph.synapses.length) faults.push(`${graph.synapses.length - ordered} actions wait for each other`);
  return faults;
}

function ancestorsOf(synapse: Synapse, byId: ReadonlyMap<number, Synapse>): Set<Synapse> {
  const found = new Set<Synapse>();
  const visit = (at: Synapse): void => {
    for (const input of at.inputs) {
      const before = byId.get(input);
      if (before === undefined || found.has(before)) continue;
      found.add(before);
      visit(before);
    }
  };
  visit(synapse);
  return found;
}

/** Whether an action takes an instance away from a node. */
function takesAway(action: GraphAction, instance: string, node: string): boolean {
  if (action.operation === "stonith")
    return action.node === node && action.attributes["CRM_meta_stonith_action"] !== "on";
  const key = action.internalOperationKey ?? action.operationKey;
  // An implied stop names no node, and no copy of an anonymous clone.
  if (action.kind === "pseudo") return [instance, instance.replace(/:\d+$/, "")].some((id) => key === `${id}_stop_0`);
  return key === `${instance}_stop_0` && action.node === node;
}

/** No instance starts on a node before it was stopped or fenced everywhere else. */
export function doubleStartFaults({ graph, placements }: Schedule): string[] {
  const faults: string[] = [];
  const byId = new Map(graph.synapses.map((synapse) => [synapse.action.id, synapse]));
  const starts = new Map<string, Synapse[]>();
  for (const synapse of graph.synapses) {
    const { action } = synapse;
    if (action.operation !== "start" || action.kind !== "resource") continue;
    const key = action.internalOperationKey ?? action.operationKey;
    starts.set(key, [...(starts.get(key) ?? []), synapse]);
  }
  for (const { resource, activeOn } of placements) {
    const mine = starts.get(`${resource}_start_0`) ?? [];
    if (mine.length > 1) faults.push(`${resource} is started ${mine.length} times`);
    for (const start of mine) {
      const before = [...ancestorsOf(start, byId)];
      for (const node of activeOn) {
        // A partially started instance is started again on the same node.
        if (node === start.action.node) continue;
        if (!before.some(({ action }) => takesAway(action, resource, node))) {
          faults.push(`${describe(start.action)} does not wait until it is stopped on ${node}`);
        }
      }
    }
  }
  return faults;
}

/** Plans must converge within this many rounds. */
const MAX_ROUNDS = 8;

/** The outcome of the rounds after a plan. */
export interface Outcome {
  readonly rounds: number;
  /** Real actions that remain after the last round. */
  readonly left: readonly GraphAction[];
  /** The plan that contains them. */
  readonly plan: Schedule;
}

/**
 * The real actions of a plan. Pseudo actions (load stopped, clone started) remain in idle plans, and so do
 * notifications of actions that never follow.
 */
function realActions({ graph }: Schedule): GraphAction[] {
  const actions = graph.synapses.map((synapse) => synapse.action);
  return actions.filter(({ kind, operation }) => kind !== "pseudo" && operation !== "notify");
}

/** Runs plans until nothing is left to do. */
export function settle(cib: Element, nowEpochSeconds: number): Outcome {
  let current = cib;
  let now = nowEpochSeconds;
  let plan = schedule(current, { nowEpochSeconds: now, md5Hex });
  let rounds = 0;
  for (; rounds < MAX_ROUNDS && realActions(plan).length > 0; rounds += 1) {
    current = runPlan(current, plan, now, new Map());
    now += 1;
    plan = schedule(current, { nowEpochSeconds: now, md5Hex });
  }
  return { rounds, left: realActions(plan), plan };
}

/** Known reasons why successful actions are planned repeatedly. */
const REASONS: readonly (readonly [string, (outcome: Outcome, lines: readonly string[]) => boolean])[] = [
  ["orders contradict each other", ({ plan }) => plan.problems.some(({ code }) => code === "order-circle")],
  [
    "a monitor of stopped instances, or a probe of one that is not managed, leaves nothing in the history of the instance",
    ({ left }) => left.every(({ operation }) => operation === "monitor"),
  ],
  [
    "members of a cloned group that need not be together make more instances on a node than clone-node-max",
    (_outcome, lines) => lines.some((line) => line.startsWith("group") && line.includes("collocated=false")),
  ],
  [
    "of two instances of an anonymous clone, which share their history on a node, one is stopped and one started there",
    ({ left }) => {
      const places = (wanted: string) =>
        left.flatMap(({ operation, primitive, node }) => (operation === wanted ? [`${primitive?.id} ${node}`] : []));
      return places("stop").some((place) => places("start").includes(place));
    },
  ],
  [
    "what runs in guests and containers is stopped for a restart of them that does not come",
    (_outcome, lines) => lines.some((line) => line.startsWith("bundle") || line.includes("remote-node=")),
  ],
];

/** The first matching reason, among those for which Pacemaker behaves the same. */
export function reasonLeft(outcome: Outcome, lines: readonly string[]): string | undefined {
  return REASONS.find(([, fits]) => fits(outcome, lines))?.[0];
}
