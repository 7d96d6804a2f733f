// The graph under construction: the tasks, and every edge that the rules ask for.

import type { Ordering } from "../compile/cluster.ts";
import type { Barrier, Edge, Task } from "./plan.ts";
import type { Rule } from "./rules.ts";

export class Draft {
  readonly tasks: Task[];
  /** What tasks are to wait for. It may still contain cycles. */
  readonly inputs = new Map<Task, Edge[]>();
  readonly #names = new Set<string>();

  constructor(tasks: Task[]) {
    this.tasks = tasks;
  }

  barrier(name: string): Barrier {
    const barrier: Barrier = { kind: "barrier", name: this.#names.has(name) ? `${name}-${this.tasks.length}` : name };
    this.#names.add(barrier.name);
    this.tasks.push(barrier);
    return barrier;
  }

  /** Makes each of `later` wait for each of `earlier`. One of the two lists should be short. */
  link(earlier: readonly Task[], later: readonly Task[], rule: Rule, ordering?: Ordering): void {
    if (earlier.length === 0 || later.length === 0) return;

    const added = earlier.map((first): Edge => ({ first, rule, ordering }));
    for (const task of later) {
      const edges = earlier.includes(task) ? added.filter(({ first }) => first !== task) : added;
      const known = this.inputs.get(task);
      if (known !== undefined) for (const edge of edges) known.push(edge);
      else if (edges.length > 0) this.inputs.set(task, later.length === 1 ? edges : edges.slice());
    }
  }

  linkOnSameNode(earlier: readonly Task[], later: readonly Task[], rule: Rule): void {
    for (const task of later) {
      const neighbours = earlier.filter((first) => "node" in first && "node" in task && first.node === task.node);
      this.link(neighbours, [task], rule);
    }
  }

  /** Makes each stage wait for the last one before it that has tasks. */
  chain(stages: readonly (readonly Task[])[], rule: Rule): void {
    let previous: readonly Task[] = [];
    for (const stage of stages) {
      if (stage.length === 0) continue;
      this.link(previous, stage, rule);
      previous = stage;
    }
  }

  /** At most one task, which is done when all of `tasks` are. */
  join(name: string, tasks: readonly Task[]): readonly Task[] {
    if (tasks.length <= 1) return tasks;

    const joined = [this.barrier(name)];
    this.link(tasks, joined, "phase");
    return joined;
  }
}
