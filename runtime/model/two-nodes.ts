// The warning for a cluster of two nodes in which one node cannot continue alone.

import { childNamed, childrenNamed, type Element } from "../kernel/cib/element.ts";
import { literalValue } from "./cib/attribute-sets.ts";
import type { Problem } from "./validate/problem.ts";

export const NO_FAILOVER =
  "Nothing fails over between these two nodes: one alone has no quorum, and starts nothing even with no-quorum-policy=ignore.";

export const TWO_NODE_REMEDY =
  'Set "quorum": { "twoNode": true } in the configuration file of both nodes, or an arbiter (docs/quorum.md).';

/** Whether nothing decides between two nodes. `autoTieBreaker` does not count: it survives the loss of only one of them. */
export function lacksFailover(nodes: number, twoNode: boolean, hasArbiter: boolean): boolean {
  return nodes === 2 && !twoNode && !hasArbiter;
}

function warning(text: string): Problem {
  return { severity: "warning", code: "two-nodes", element: "nodes", path: "/cib/configuration/nodes", text };
}

/** For a running cluster, whose quorum settings are known. */
export const TWO_NODES_PROBLEM = warning(`${NO_FAILOVER} ${TWO_NODE_REMEDY}`);

/** For a file, which says nothing of the quorum settings. `isOurs`: a cluster of Systole wrote it, and has given this advice already. */
export function quorumProblemsOfFile(configuration: Element, isOurs: boolean): Problem[] {
  const properties = childNamed(configuration, "crm_config");
  if (literalValue(properties, "cluster_property_set", "no-quorum-policy")?.toLowerCase() === "ignore") {
    const why =
      "Unlike in Pacemaker, no-quorum-policy=ignore starts nothing without quorum: services only keep running.";
    return [warning(`${why} A cluster of two nodes does not fail over by it. ${TWO_NODE_REMEDY}`)];
  }
  const nodes = childrenNamed(childNamed(configuration, "nodes"), "node");
  const members = nodes.filter(({ attributes }) => attributes["type"] !== "remote");
  if (members.length !== 2 || isOurs) return [];
  return [warning(`One of two nodes has no quorum by default, so nothing would fail over. ${TWO_NODE_REMEDY}`)];
}
