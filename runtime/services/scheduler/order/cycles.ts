// Removes the cycles from a draft, and sorts its tasks. An edge is either a preference or a requirement (rules.ts). A
// preference that would close a cycle is dropped. Tasks that requirements join in a cycle are left out, with all that
// waits for them.
//
// An edge can close a cycle only inside a strongly connected component, so no search leaves its component. In most
// plans, each component is a single task.

import { append, groupBy, NONE } from "../../../kernel/objects.ts";
import { componentsOf } from "../../../model/values/components.ts";
import type { Edge, Inputs, Plan, Task } from "./plan.ts";
import { PREFERENCES } from "./rules.ts";

const GIVES_WAY: ReadonlySet<Edge["rule"]> = new Set(PREFERENCES);

export function withoutCycles(drafted: readonly Task[], draftedInputs: Inputs): Plan {
  const tasks: Task[] = [];
  const inputs = new Map<Task, readonly Edge[]>();
  const cyclic = new Set<Task>();

  const admit = (task: Task, edges: readonly Edge[]) => {
    if (cyclic.size > 0 && edges.some((edge) => cyclic.has(edge.first))) {
      cyclic.add(task);
      return;
    }
    tasks.push(task);
    inputs.set(task, edges);
  };

  /** Admits the tasks that are in no cycle, and passes the other components on. */
  const arrange = (part: readonly Task[], edges: Inputs, onCycle: (component: readonly Task[]) => void) => {
    const waiting: Task[] = [];
    for (const task of part) {
      if (edges.has(task)) waiting.push(task);
      else tasks.push(task);
    }

    for (const component of componentsOf(waiting, (task, edge) => edges.get(task)?.at(edge)?.first)) {
      if (component.length > 1) onCycle(component);
      else for (const task of component) admit(task, edges.get(task) ?? NONE);
    }
  };
  const leaveOut = (component: readonly Task[]) => {
    for (const task of component) cyclic.add(task);
  };
  const untangle = (component: readonly Task[]) =>
    arrange(component, choosePreferences(component, draftedInputs), leaveOut);

  arrange(drafted, draftedInputs, untangle);
  return { tasks, inputs, cyclic: [...cyclic].filter((task) => task.kind !== "barrier") };
}

/** The component's requirements, with each preference, by rank, that closes no cycle. */
function choosePreferences(component: readonly Task[], inputs: Inputs): Inputs {
  const members = new Set(component);
  const kept = new Map<Task, Edge[]>();
  const candidates = new Map<Edge["rule"], { edge: Edge; task: Task }[]>();

  for (const task of component) {
    for (const edge of inputs.get(task) ?? NONE) {
      if (GIVES_WAY.has(edge.rule) && members.has(edge.first)) append(candidates, edge.rule, { edge, task });
      else append(kept, task, edge);
    }
  }

  for (const rule of PREFERENCES) {
    // Edges from a task do not change what it waits for, so one search serves them all.
    for (const [first, waits] of groupBy(candidates.get(rule) ?? NONE, ({ edge }) => edge.first)) {
      const ancestors = ancestorsOf(first, kept);
      for (const { task, edge } of waits) if (!ancestors.has(task)) append(kept, task, edge);
    }
  }
  return kept;
}

function ancestorsOf(task: Task, inputs: Inputs): ReadonlySet<Task> {
  const ancestors = new Set([task]);
  for (const ancestor of ancestors) {
    for (const { first } of inputs.get(ancestor) ?? NONE) ancestors.add(first);
  }
  return ancestors;
}
