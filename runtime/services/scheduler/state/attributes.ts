// Attribute sets within a run of the scheduler: the input of their rules, and the parameters of a resource on a node.

import { hasParameterRules, readParameters } from "../../../model/cib/resources.ts";
import type { RuleInput } from "../../../model/values/rule.ts";
import { leadingInteger } from "../../../model/values/score.ts";
import type { Cluster, Node, Resource } from "./state.ts";

/** Rule input with the time filled in; the caller adds what else the rule may look at. */
export function ruleInput(cluster: Cluster, more: Partial<RuleInput> = {}): RuleInput {
  const { nodeAttributes, parameters, meta, resourceClass, provider, type, operation, intervalMs, matches } = more;
  return {
    nowEpochSeconds: cluster.now,
    zoneMinutes: cluster.zoneMinutes,
    nodeAttributes,
    parameters,
    meta,
    resourceClass,
    provider,
    type,
    operation,
    intervalMs,
    matches,
    resolve: cluster.resolve,
    changesAt: cluster.changesAt,
  };
}

/** The state should be looked at again at that second. */
export function recheckBy(cluster: Cluster, epochSeconds: number): void {
  if (epochSeconds > cluster.now && (cluster.recheckAt === 0 || epochSeconds < cluster.recheckAt)) {
    cluster.recheckAt = epochSeconds;
  }
}

/** Parameters of a resource on a node (rules may look at the node), those of its parents where it has none of its own. */
export function parametersOf(
  cluster: Cluster,
  resource: Resource,
  node: Node | undefined,
): ReadonlyMap<string, string> {
  const known = resource.parameters ?? resource.parametersByNode?.get(node);
  if (known !== undefined) return known;
  const values = readParameters(resource, ruleInput(cluster, { nodeAttributes: node?.attributes }));
  if (hasParameterRules(resource, cluster.resolve)) {
    resource.parametersByNode ??= new Map();
    resource.parametersByNode.set(node, values);
  } else {
    resource.parameters = values;
  }
  return values;
}

/** A whole number, at least `minimum`. */
export function integerAtLeast(text: string | undefined, minimum: number): number {
  const value = text === undefined ? minimum : (leadingInteger(text) ?? minimum);
  return Math.min(Math.max(value, minimum), 2_147_483_647);
}
