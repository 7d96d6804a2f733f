// What is decided before any rule applies: the goals of the instances, and the steps of the nodes.

import type { Cluster } from "../compile/cluster.ts";
import type { Instance, Node } from "../observe/state.ts";
import type { Fences } from "./fencing.ts";
import type { Goals } from "./goal.ts";
import type { NodeStep } from "./step.ts";

export interface Situation {
  readonly cluster: Cluster;
  readonly goals: Goals;
  readonly fences: Fences;
  readonly unfencings: ReadonlyMap<Node, NodeStep>;
}

/** Whether the instance is active on a node that needs no fence. */
export function outlivesFences({ fences }: Situation, { active }: Instance): boolean {
  return active.some(({ node }) => !fences.has(node));
}
