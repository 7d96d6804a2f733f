// The strongly connected components of a graph, by Tarjan's algorithm without recursion.

import { NONE } from "../../../kernel/objects.ts";
import type { Edge, Inputs, Task } from "./plan.ts";

interface Visit {
  readonly task: Task;
  readonly edges: readonly Edge[];
  state: "new" | "open" | "done";
  /** Its position on the stack of open visits. */
  position: number;
  /** The lowest position that it reaches. */
  lowest: number;
  nextEdge: number;
  caller: Visit | undefined;
}

/** Each component comes after those that it waits for. Edges from outside `tasks` are ignored. */
export function componentsOf(tasks: readonly Task[], inputs: Inputs): readonly (readonly Task[])[] {
  const visits = new Map<Task, Visit>();
  for (const task of tasks) {
    const edges = inputs.get(task) ?? NONE;
    visits.set(task, { task, edges, state: "new", position: 0, lowest: 0, nextEdge: 0, caller: undefined });
  }

  const components: Task[][] = [];
  for (const root of visits.values()) if (root.state === "new") search(root, visits, components);
  return components;
}

function search(root: Visit, visits: ReadonlyMap<Task, Visit>, components: Task[][]): void {
  const open = [root];
  root.state = "open";

  for (let visit: Visit | undefined = root; visit !== undefined; ) {
    if (visit.nextEdge === visit.edges.length) {
      if (visit.lowest === visit.position) components.push(open.splice(visit.position).map(close));
      else if (visit.caller !== undefined) visit.caller.lowest = Math.min(visit.caller.lowest, visit.lowest);
      visit = visit.caller;
      continue;
    }

    const edge: Edge | undefined = visit.edges[visit.nextEdge++];
    const input: Visit | undefined = edge && visits.get(edge.first);
    if (input?.state === "open") visit.lowest = Math.min(visit.lowest, input.position);
    if (input?.state !== "new") continue;

    input.state = "open";
    input.caller = visit;
    input.position = open.length;
    input.lowest = open.length;
    open.push(input);
    visit = input;
  }
}

function close(visit: Visit): Task {
  visit.state = "done";
  return visit.task;
}
