// Picks the cheapest remedy, on any node, for a resource that is stopped or has no promoted instance.

import type { Element } from "../../../../kernel/cib/element.ts";
import { baseId } from "../../../../model/cib/resources.ts";
import type { InstanceExplanation, NodeExplanation } from "../../result.ts";
import { type Goal, isPromotable } from "./goal.ts";
import { OBSTACLES } from "./obstacles.ts";
import type { ChangeReport, Searches } from "./searches.ts";

/** Searches are slow, and one answer is enough. */
export const MAX_NODES = 4;

const OBSTACLE_COST = 1_000_000;

/** Reasons that no configuration change can fix. */
const NODE_DOWN: ReadonlySet<string> = new Set(["node-offline", "node-unclean", "node-pending", "node-shutdown"]);

/** An instance that is not in its intended state, and the goal for it. */
export interface Missing {
  readonly instance: InstanceExplanation;
  readonly goal: Goal;
}

/** A clone counts as running if one instance runs. */
export function firstMissing(cib: Element, instances: readonly InstanceExplanation[]): Missing | undefined {
  const alike = (instance: InstanceExplanation) =>
    instances.filter(({ resource }) => baseId(resource) === baseId(instance.resource));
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

export interface Remedy {
  readonly node: NodeExplanation;
  readonly change: ChangeReport;
}

/** The node with the cheapest change. If there is none, the first node, with the cause. */
export function remedyFor({ instance, goal }: Missing, searches: Searches): Remedy | undefined {
  const here = instance.nodes.filter(({ excluded }) => !NODE_DOWN.has(excluded?.code ?? ""));
  const rest = instance.nodes.filter((one) => !here.includes(one));
  const found = [...here, ...rest]
    .slice(0, MAX_NODES)
    .flatMap((node) => searches.find(instance.resource, node.node, goal).map((change) => ({ node, change })));
  return found.sort((one, other) => costOf(one.change) - costOf(other.change) || 0)[0];
}

/** An obstacle ranks after harmless changes, and before those that delete a constraint. */
function costOf({ change, none }: ChangeReport): number {
  if (change === undefined) return OBSTACLES.has(none?.code ?? "") ? OBSTACLE_COST : Number.POSITIVE_INFINITY;
  const cost = change.parts.length * 10 + change.effects.length;
  return change.parts.some(({ deletes }) => deletes !== undefined) ? OBSTACLE_COST + cost : cost;
}
