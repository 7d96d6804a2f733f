// Invariants of every plan. Each function returns messages that describe the violations; none if it holds.

import type { Schedule } from "../../../runtime/services/scheduler/result.ts";
import type { GraphAction, Synapse } from "../../../runtime/services/transition.ts";
import { inOrder } from "./effects.ts";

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
