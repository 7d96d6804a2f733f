// The warning for a cluster of two nodes in which one node cannot continue alone.

import { childNamed, childrenNamed, type Element } from "../kernel/cib/element.ts";
import type { View } from "../kernel/membership/view.ts";
import { effectiveQuorum, holdsQuorumAlone } from "../kernel/quorum/effective.ts";
import type { QuorumConfig } from "../kernel/quorum/types.ts";
import { literalValue } from "./cib/attribute-sets.ts";
import { unfencedModeIn } from "./cib/unfenced-mode.ts";
import type { Diagnostic } from "./validate/diagnostic.ts";

const NO_FAILOVER =
  "Nothing fails over between these two nodes: one alone has no quorum, and starts nothing even with no-quorum-policy=ignore.";

const ONLY_LOWEST =
  "With the tie breaker, only the node with the lowest id has quorum alone. If that node is lost, nothing fails over.";

const FILE_REMEDY =
  'Set "quorum": { "twoNode": true } in the configuration file of both nodes, or an arbiter (docs/operate/quorum.md).';

export const TWO_NODE_REMEDY =
  'With a fence device, run "systole cluster quorum fence" (in the files: quorum.twoNode). Or use an arbiter (docs/operate/quorum.md).';

export const UNFENCED_COMMAND = "systole cluster unfenced on";
export const UNFENCED_REMEDY = `If all services are stateless, two nodes fail over without fencing: ${UNFENCED_COMMAND}`;

/** For two nodes with stonith-enabled=false that are not in the unfenced mode. */
export const UNFENCED_PAIR = `Fencing is disabled, so nothing fails over between these two nodes. Add a fence device and enable fencing. ${UNFENCED_REMEDY}`;

export const UNFENCED_REMARK = "Unfenced mode: a node that is alone runs all services, also in a partition.";

/**
 * The warning for an imported two-node cluster: what happens when a node is lost, and how to get failover. Pass
 * `remedy` if the cluster's votes are not configured in the nodes' files.
 */
export function noFailoverText(hasTieBreaker: boolean, remedy = FILE_REMEDY): string {
  if (!hasTieBreaker) return `${NO_FAILOVER} ${remedy}`;
  return `${ONLY_LOWEST} ${remedy} Remove the tie breaker then.`;
}

function warning(text: string): Diagnostic {
  return { severity: "warning", code: "two-nodes", element: "nodes", path: "/cib/configuration/nodes", text };
}

/**
 * Warns if a cluster has two nodes, neither an arbiter nor a quorum device, and a node that could not take over from
 * the other. `view` supplies the votes of the backend's cluster engine. `isFencingDisabled` and `quorum.unfenced` come
 * from the CIB, if the caller has one.
 */
export function twoNodesProblems(
  config: {
    readonly quorum: Omit<QuorumConfig, "fencing">;
    readonly isFencingDisabled?: boolean;
  },
  view?: View,
): (Diagnostic & { readonly command?: string })[] {
  const rules = effectiveQuorum({ ...config.quorum, fencing: true }, view);
  const { nodes, deviceVotes, tieBreaker } = rules;
  if (nodes.length !== 2 || rules.mode === "arbiter" || deviceVotes !== undefined) return [];
  if (rules.unfenced === true) return [];

  // The nodes that have quorum alone: both, one or none.
  const [first, second] = nodes.filter(({ id }) => holdsQuorumAlone(rules, [id]));
  if (second !== undefined)
    return config.isFencingDisabled && !rules.acceptLoss
      ? [{ ...warning(UNFENCED_PAIR), command: UNFENCED_COMMAND }]
      : [];
  if (first === undefined) return [warning(`${NO_FAILOVER} ${TWO_NODE_REMEDY} ${UNFENCED_REMEDY}`)];
  if (first.votes < rules.quorumVotes && first.id === tieBreaker) return [warning(`${ONLY_LOWEST} ${TWO_NODE_REMEDY}`)];
  const text = `Only the node with more votes has quorum alone. If that node is lost, nothing fails over. Give each node one vote. ${TWO_NODE_REMEDY}`;
  return [warning(text)];
}

/**
 * Warns if a CIB file relies on no-quorum-policy=ignore. Such a file has no quorum settings, so it cannot show whether
 * two nodes fail over.
 */
export function quorumProblemsOfFile(configuration: Element): Diagnostic[] {
  const policy = literalValue(childNamed(configuration, "crm_config"), "cluster_property_set", "no-quorum-policy");
  if (policy?.toLowerCase() !== "ignore" || unfencedModeIn(configuration) !== "off") return [];

  const nodes = childrenNamed(childNamed(configuration, "nodes"), "node");
  const members = nodes.filter(({ attributes }) => attributes["type"] !== "remote").length;
  const why = "Unlike in Pacemaker, no-quorum-policy=ignore starts nothing without quorum: services only keep running.";
  return [
    warning(members > 2 ? why : `${why} It does not let two nodes fail over. ${TWO_NODE_REMEDY} ${UNFENCED_REMEDY}`),
  ];
}
