// What would let a resource run that does not, or promote one of which no instance is: on whichever node that takes least.

import type { Element } from "../../../../kernel/cib/element.ts";
import type { InstanceExplanation, NodeExplanation } from "../../result.ts";
import { stripInstance } from "../../state/tree.ts";
import { type Goal, isPromotable } from "./goal.ts";
import { OBSTACLES } from "./obstacles.ts";
import type { ChangeReport, Searches } from "./searches.ts";

/** A search takes its time, and one answer is enough. */
export const MAX_NODES = 4;

const OBSTACLE_COST = 1_000_000;

/** Where these are the reason, somebody has to go to the machine. */
const NOT_HERE: ReadonlySet<string> = new Set(["node-offline", "node-unclean", "node-pending", "node-shutdown"]);

/** An instance that is not as it is meant to be, and what is to be wished for it. */
export interface Missing {
  readonly instance: InstanceExplanation;
  readonly goal: Goal;
}

/** The first of them. A clone with fewer instances than it may have is complete when it has one. */
export function firstMissing(cib: Element, instances: readonly InstanceExplanation[]): Missing | undefined {
  const alike = (instance: InstanceExplanation) =>
    instances.filter(({ resource }) => stripInstance(resource) === stripInstance(instance.resource));
  const stuck = ({ actions }: InstanceExplanation) =>
    actions.some(({ operation, state }) => operation === "start" && state === "blocked");
  for (const instance of instances) {
    const all = alike(instance);
    if (all.every((one) => one.node === undefined || stuck(one))) return { instance, goal: "runs" };
    if (isPromotable(cib, instance.resource) && all.every(({ role }) => role !== "Promoted")) {
      return { instance: all.find(({ node }) => node !== undefined) ?? instance, goal: "promoted" };
    }
  }
  return undefined;
}

/** A node, and what would change it there. */
export interface Remedy {
  readonly node: NodeExplanation;
  readonly change: ChangeReport;
}

/** The node where the smallest change helps; the first one, with the cause, when none was found. */
export function remedyFor({ instance, goal }: Missing, searches: Searches): Remedy | undefined {
  const here = instance.nodes.filter(({ excluded }) => !NOT_HERE.has(excluded?.code ?? ""));
  const rest = instance.nodes.filter((one) => !here.includes(one));
  const found = [...here, ...rest]
    .slice(0, MAX_NODES)
    .flatMap((node) => searches.find(instance.resource, node.node, goal).map((change) => ({ node, change })));
  return found.sort((one, other) => costOf(one.change) - costOf(other.change) || 0)[0];
}

/** An obstacle that is the answer comes after harmless changes, and before those that delete a constraint. */
function costOf({ change, none }: ChangeReport): number {
  if (change === undefined) return OBSTACLES.has(none?.code ?? "") ? OBSTACLE_COST : Number.POSITIVE_INFINITY;
  const cost = change.parts.length * 10 + change.effects.length;
  return change.parts.some(({ deletes }) => deletes !== undefined) ? OBSTACLE_COST + cost : cost;
}
