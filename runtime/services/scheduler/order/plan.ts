// The ordered plan: a directed acyclic graph of steps, chores and barriers.

import type { Chore } from "../chores/chore.ts";
import type { Ordering } from "../compile/cluster.ts";
import type { NodeStep, RoleStep } from "../steps/step.ts";
import type { Rule } from "./rules.ts";

/** Does nothing. It joins edges, so that N tasks wait for M others with N + M edges. */
export interface Barrier {
  readonly kind: "barrier";
  /** Unique in the plan. */
  readonly name: string;
}

export type Task = RoleStep | NodeStep | Chore | Barrier;

export interface Edge {
  readonly first: Task;
  /** The rule that made it. */
  readonly rule: Rule;
  /** The constraint behind the rule, if there is one. */
  readonly ordering?: Ordering | undefined;
}

/** What each task waits for. Most tasks of a large plan are probes that wait for nothing, and have no entry. */
export type Inputs = ReadonlyMap<Task, readonly Edge[]>;

export interface Plan {
  /** The tasks that run or are implied, each after its inputs. Blocked steps are not here. */
  readonly tasks: readonly Task[];
  readonly inputs: Inputs;
  /** Tasks that were left out because mandatory edges form a cycle, with all that waits for them. */
  readonly cyclic: readonly Task[];
}
