// Simplifies the ordered plan. It removes duplicate edges, and each barrier (a task that only joins edges) that has at
// most one input, or that nothing waits for.

import { NONE } from "../../../kernel/objects.ts";
import type { Edge, Inputs, Plan, Task } from "./plan.ts";

/** Up to this length, searching a list is faster than building a set. */
const SHORT_LIST = 40;

export function withoutIdleBarriers(plan: Plan): Plan {
  // Each task comes after those that it waits for.
  const inputs = new Map<Task, readonly Edge[]>();
  plan.inputs.forEach((edges, task) => {
    const direct = directEdges(edges, inputs);
    if (direct.length > 0) inputs.set(task, direct);
  });

  // From the last task to the first, drop the barriers that no remaining task waits for.
  const awaited = new Set<Task>();
  const isNeeded = (task: Task) => task.kind !== "barrier" || awaited.has(task);
  for (const task of [...inputs.keys()].reverse()) {
    if (!isNeeded(task)) inputs.delete(task);
    for (const { first } of inputs.get(task) ?? NONE) if (first.kind === "barrier") awaited.add(first);
  }
  return { tasks: plan.tasks.filter(isNeeded), inputs, cyclic: plan.cyclic };
}

/** One edge for each task that is waited for. */
function directEdges(edges: readonly Edge[], inputs: Inputs): readonly Edge[] {
  const direct: Edge[] = [];
  const firsts = edges.length > SHORT_LIST ? new Set<Task>() : undefined;
  for (const edge of edges) {
    const input = edge.first.kind === "barrier" ? bypass(edge, inputs.get(edge.first) ?? NONE) : edge;
    if (input === undefined || (firsts?.has(input.first) ?? waitsFor(direct, input.first))) continue;
    firsts?.add(input.first);
    direct.push(input);
  }
  return direct.length === edges.length && direct.every((edge, index) => edge === edges[index]) ? edges : direct;
}

function waitsFor(edges: readonly Edge[], task: Task): boolean {
  for (const { first } of edges) if (first === task) return true;
  return false;
}

/**
 * Replaces an edge from a barrier with one input by an edge from that input. Of the two rules, it keeps the one that
 * says more, which is not "phase".
 */
function bypass(edge: Edge, barrierInputs: readonly Edge[]): Edge | undefined {
  if (barrierInputs.length > 1) return edge;
  const input = barrierInputs[0];
  return input === undefined || edge.rule === "phase"
    ? input
    : { first: input.first, rule: edge.rule, ordering: edge.ordering };
}
