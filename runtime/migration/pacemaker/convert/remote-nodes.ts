// Judges the remote and guest nodes of a cluster that is handed over. Neither cluster manager speaks to the other's
// daemon, so the new one could not probe such a node, and would start its services a second time. Each must therefore
// be down, and stay down until it has the new daemon.

import { findNodeState } from "../../../formats/simulate/status-edit.ts";
import type { Element } from "../../../kernel/cib/element.ts";
import { groupBy } from "../../../kernel/objects.ts";
import { type RemoteNode, remoteNodes } from "../../../model/cib/remote-nodes.ts";
import { isDisabled } from "../../../model/cib/resources.ts";
import { isInMembership } from "../../../model/cib/sections.ts";
import { remoteKeyRecords } from "../../../model/records/cluster-secrets.ts";
import { topOf } from "../../../model/status/resources.ts";
import { activeResources } from "../../../services/controller/status/history.ts";
import { configuredPrimitives } from "../source/primitives.ts";
import { blocking, difference, type MigrationNote } from "../types.ts";

/** The remote and guest nodes, without the replicas of bundles. */
function machinesOf(cib: Element): RemoteNode[] {
  return [...remoteNodes(cib).values()].filter(({ kind }) => kind !== "bundle");
}

/**
 * Blocks on bundles that run a resource inside, and are not stopped. Their replicas need no manual step afterwards: the
 * next start of a container brings the right daemon. `disable` is the command that stops a bundle.
 */
function bundleFindings(cib: Element, problem: string, disable: string): MigrationNote[] {
  const replicas = [...remoteNodes(cib).values()].filter(({ kind }) => kind === "bundle");
  return [...groupBy(replicas, switchOf)].flatMap(([bundle, nodes]) => {
    if (nodes.every((node) => obstacleOf(cib, node) === undefined)) return [];
    const text = `The bundle ${bundle} has a resource inside, and is not stopped. ${problem} Stop it first: ${disable} ${bundle}. Start it again afterwards.`;
    return [blocking("remote-node-active", text)];
  });
}

/**
 * The id of the resource to disable in order to keep the node down: its bundle, its virtual machine or its connection.
 */
function switchOf({ name, host, bundle }: RemoteNode): string {
  return bundle ?? host ?? name;
}

/** Why the node may run services, now or before the handover is complete. */
function obstacleOf(cib: Element, node: RemoteNode): string | undefined {
  const { id = node.name, in_ccm: membership } = findNodeState(cib, node.name)?.attributes ?? {};
  const active = activeResources(cib, id);
  if (active.length > 0) return `runs ${active.join(", ")}`;
  if (isInMembership(membership)) return "is connected";

  const resources = configuredPrimitives(cib).flatMap((resource) => [resource, topOf(resource)]);
  const connection = resources.find((resource) => resource.id === switchOf(node));
  return connection !== undefined && isDisabled(connection) ? undefined : "may connect at any time";
}

export function remoteNodeFindings(cib: Element): MigrationNote[] {
  const bundles = bundleFindings(cib, "Systole cannot connect to pacemaker-remoted.", "pcs resource disable");
  const machines = machinesOf(cib).map((node) => {
    const { name, kind } = node;
    const start = kind === "guest" ? `start ${switchOf(node)}, ` : "";
    const steps = `Install the package systole on it in place of pacemaker-remoted, and disable the unit pacemaker_remote. After the migration, ${start}run "systole remote invite ${name}", and on ${name} the command that it prints.`;

    const obstacle = obstacleOf(cib, node);
    if (obstacle === undefined) return difference("remote-node", `The ${kind} node ${name} stays offline. ${steps}`);
    const text = `The ${kind} node ${name} ${obstacle}. Systole cannot connect to pacemaker-remoted, and would start its services a second time. Move them away first: pcs resource disable ${switchOf(node)}. ${steps}`;
    return blocking("remote-node-active", text);
  });
  return [...machines, ...bundles];
}

export function remoteNodeBackFindings(cib: Element): MigrationNote[] {
  const problem = "Pacemaker cannot connect to its daemon, and needs pacemaker-remoted in the image.";
  const machines = machinesOf(cib).map((node) => {
    const { name, kind } = node;
    const obstacle = obstacleOf(cib, node) ?? (remoteKeyRecords(cib).has(name) ? "still has its key" : undefined);
    if (obstacle === undefined) {
      const fence = kind === "remote" ? " With startup-fencing, Pacemaker fences it, because it has not seen it." : "";
      const text = `The ${kind} node ${name} stays offline. Set up pacemaker-remoted on it, and then enable ${switchOf(node)}.${fence}`;
      return difference("remote-node", text);
    }
    const text = `The ${kind} node ${name} ${obstacle}. Pacemaker cannot connect to its daemon, and would start its services a second time. Run "systole resource stop ${switchOf(node)}" and "systole remote revoke ${name}" first.`;
    return blocking("remote-node-active", text);
  });
  return [...machines, ...bundleFindings(cib, problem, "systole resource stop")];
}
