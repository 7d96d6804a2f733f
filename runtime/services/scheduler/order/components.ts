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
}

/** Each component comes after those that it waits for. Edges from outside `tasks` are ignored. */
export function componentsOf(tasks: readonly Task[], inputs: Inputs): readonly (readonly Task[])[] {
  const visits = new Map<Task, Visit>();
  for (const task of tasks) {
    visits.set(task, { task, edges: inputs.get(task) ?? NONE, state: "new", position: 0, lowest: 0, nextEdge: 0 });
  }

  const components: Task[][] = [];
  const open: Visit[] = [];
  const path: Visit[] = [];

  const enter = (visit: Visit) => {
    visit.state = "open";
    visit.position = open.length;
    visit.lowest = open.length;
    open.push(visit);
    path.push(visit);
  };

  const leave = (visit: Visit) => {
    path.pop();
    const caller = path.at(-1);
    if (caller !== undefined) caller.lowest = Math.min(caller.lowest, visit.lowest);
    if (visit.lowest < visit.position) return;

    const members = open.splice(visit.position);
    for (const member of members) member.state = "done";
    components.push(members.map((member) => member.task));
  };

  const advance = (visit: Visit) => {
    const edge = visit.edges[visit.nextEdge++];
    const input = edge && visits.get(edge.first);
    if (edge === undefined) leave(visit);
    else if (input?.state === "new") enter(input);
    else if (input?.state === "open") visit.lowest = Math.min(visit.lowest, input.position);
  };

  for (const root of visits.values()) {
    if (root.state === "new") enter(root);
    for (let visit = path.at(-1); visit !== undefined; visit = path.at(-1)) advance(visit);
  }
  return components;
}
