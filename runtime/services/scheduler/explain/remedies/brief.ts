// Selects the nodes and remedies of the brief report, `systole resource why`.

import type { Element } from "../../../../kernel/cib/element.ts";
import { implicitResource } from "../../../../model/cib/implicit-resources.ts";
import { baseId } from "../../../../model/cib/resources.ts";
import type { InstanceExplanation, NodeExplanation } from "../../result.ts";
import { isBlocked } from "../action-explanation.ts";
import { type Goal, isPromotable } from "./goal.ts";
import { OBSTACLES } from "./obstacles.ts";
import type { NodeReport, Searches } from "./searches.ts";

/** The most nodes that are searched for one instance. Searches are slow, and one answer is enough. */
export const MAX_NODES = 4;

const OBSTACLE_COST = 1_000_000;

/** Reasons that no configuration change can fix. */
export const NODE_DOWN: ReadonlySet<string> = new Set([
  "node-offline",
  "node-unclean",
  "node-pending",
  "node-shutdown",
  "carrier",
  "unfenceable",
]);
/** Codes of bans that last until a cleanup or a repair. */
export const FAILED_THERE: ReadonlySet<string> = new Set(["failures", "failed-for-good", "carrier", "unfenceable"]);

/**
 * Returns the function that selects the nodes to report for an instance. For the first instance that does not run or
 * lacks a primary, that is the node with the cheapest remedy. For the others, it is the nodes that they leave or have
 * failed on.
 */
export function briefNodes(cib: Element, instances: readonly InstanceExplanation[], searches: Searches) {
  const [missing, goal = "runs"] = firstMissing(cib, instances) ?? [];
  const down = ({ excluded }: NodeExplanation) => Number(NODE_DOWN.has(excluded?.code ?? ""));
  const remedy = missing?.nodes
    .toSorted((one, other) => down(one) - down(other))
    .slice(0, MAX_NODES)
    .map((node) => searches.answer(missing, node, [goal]))
    .filter(({ changes }) => changes.length > 0)
    .sort((one, other) => costOf(one) - costOf(other) || 0)[0];

  return (instance: InstanceExplanation): NodeReport[] => {
    if (instance === missing && remedy !== undefined) return [remedy];
    return instance.nodes
      .filter(({ node }) => instance.node !== undefined && node !== instance.node)
      .filter(({ node, excluded }) => instance.activeOn.includes(node) || FAILED_THERE.has(excluded?.code ?? ""))
      .slice(0, MAX_NODES)
      .map((node) => searches.answer(instance, node, ["runs"]));
  };
}

export function isBannedByFailures({ nodes }: Pick<InstanceExplanation, "nodes">): boolean {
  return nodes.some(({ excluded }) => excluded?.code === "failures" || excluded?.code === "failed-for-good");
}

/** A resource that is stopped or has no promoted instance. A clone counts as running if one instance runs. */
function firstMissing(cib: Element, all: readonly InstanceExplanation[]): [InstanceExplanation, Goal] | undefined {
  // The search does not cover the implicit resources of a bundle, and nothing else helps against their failures.
  const implicit = all.filter(({ resource }) => implicitResource(cib, resource) !== undefined);
  if (implicit.some((one) => one.node === undefined && isBannedByFailures(one))) return undefined;

  for (const instance of all.filter((one) => !implicit.includes(one))) {
    const alike = all.filter(({ resource }) => baseId(resource) === baseId(instance.resource));
    if (alike.every((one) => one.node === undefined || isBlocked(one, "start"))) return [instance, "runs"];
    if (isPromotable(cib, instance.resource) && alike.every(({ role }) => role !== "Promoted"))
      return [alike.find(({ node }) => node !== undefined) ?? instance, "promoted"];
  }
  return undefined;
}

/** An obstacle ranks after harmless changes, and before those that delete a constraint. */
function costOf({ changes }: NodeReport): number {
  const { change, none } = changes[0] ?? {};
  if (change === undefined) return OBSTACLES.has(none?.code ?? "") ? OBSTACLE_COST : Number.POSITIVE_INFINITY;
  const cost = change.parts.length * 10 + change.effects.length;
  return change.parts.some(({ deletes }) => deletes !== undefined) ? OBSTACLE_COST + cost : cost;
}
