// What chores need to know of the steps: which of them run, and which nodes can execute operations before and after
// them.

import type { Cluster } from "../compile/cluster.ts";
import type { Instance, Node } from "../observe/state.ts";
import type { Placement } from "../place/placement.ts";
import type { RoleStep, Steps } from "../steps/step.ts";

export interface Outlook {
  readonly cluster: Cluster;
  readonly placement: Placement;
  readonly steps: Steps;
  /** The nodes that can execute an operation now. */
  readonly reachable: ReadonlySet<Node>;
  /** The nodes that can execute one after the steps. They differ from `reachable` only in remote and guest nodes. */
  readonly lasting: ReadonlySet<Node>;
}

export function outlookOf(cluster: Cluster, placement: Placement, steps: Steps): Outlook {
  const fenced = new Set(steps.nodeSteps.flatMap(({ operation, node }) => (operation === "fence" ? node : [])));
  const isReachable = (node: Node) =>
    node.presence === "online" && !cluster.distrusted.has(node) && !fenced.has(node) && !isCutOff(cluster, node);

  const isLasting = (node: Node): boolean => {
    const connection = cluster.links.get(node)?.connection;
    if (connection === undefined) return isReachable(node);
    if (steps.paths[connection.index]?.node === undefined) return false;
    return isReachable(node) || stepOf(steps, connection, "start") !== undefined;
  };

  const { nodes } = cluster;
  const reachable = new Set(nodes.filter(isReachable));
  return { cluster, placement, steps, reachable, lasting: new Set(nodes.filter(isLasting)) };
}

/** Whether the node's connection was on a member that is gone, and must not or cannot be recovered. */
function isCutOff({ links }: Cluster, node: Node): boolean {
  const { connection, host } = links.get(node) ?? {};
  if (host?.heldFor !== undefined) return !connection?.active.some((fact) => fact.node.presence === "online");
  return connection?.frozen !== undefined && connection.active.some((fact) => fact.node.presence === "offline");
}

/** Whether the node's history is kept in line with the configuration. That of a node that is being emptied is not. */
export function isKeptUp({ leaving, standby }: Node): boolean {
  return !leaving && standby === undefined;
}

/** The instance's steps that run or are implied. */
export function stepsOf({ paths }: Steps, { index }: Instance): readonly RoleStep[] {
  const steps = paths[index]?.steps ?? [];
  return steps.length === 0 ? steps : steps.filter(({ blocked }) => blocked === undefined);
}

export function stepOf({ paths }: Steps, { index }: Instance, operation: RoleStep["operation"]): RoleStep | undefined {
  return paths[index]?.steps.find((step) => step.operation === operation && step.blocked === undefined);
}

export function stopsOn(steps: Steps, instance: Instance, node: Node): boolean {
  return stepsOf(steps, instance).some((step) => step.operation === "stop" && step.node === node);
}
