// Evaluates attribute sets during a scheduler run: rule input, and resource parameters by node.

import { hasParameterRules, readParameters } from "../../../model/cib/resources.ts";
import type { RuleInput } from "../../../model/values/rule.ts";
import { leadingInteger } from "../../../model/values/score.ts";
import type { Cluster, Node, Resource } from "./state.ts";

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

/** Requests another scheduler run by that second. */
export function recheckBy(cluster: Cluster, epochSeconds: number): void {
  if (epochSeconds > cluster.now && (cluster.recheckAt === 0 || epochSeconds < cluster.recheckAt)) {
    cluster.recheckAt = epochSeconds;
  }
}

/** A resource's parameters on a node, including inherited ones. Cached. */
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

export function integerAtLeast(text: string | undefined, minimum: number): number {
  const value = text === undefined ? minimum : (leadingInteger(text) ?? minimum);
  return Math.min(Math.max(value, minimum), 2_147_483_647);
}
