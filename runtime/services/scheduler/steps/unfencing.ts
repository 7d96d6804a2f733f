// Unfencing: which nodes must be given access to shared storage before they probe or start what needs it.

import { groupBy } from "../../../kernel/objects.ts";
import type { Cluster } from "../compile/cluster.ts";
import { unfencingDigests } from "../define/changes.ts";
import { errorIn } from "../define/problems.ts";
import { factOn, isActiveOn } from "../observe/queries.ts";
import type { Instance, Node } from "../observe/state.ts";
import type { PlanRemark } from "../result.ts";
import type { Fences } from "./fencing.ts";
import type { Goals } from "./goal.ts";
import type { NodeStep, Premise } from "./step.ts";
import { unprobedOn } from "./unprobed.ts";

export function needsUnfencing({ primitive }: Instance): boolean {
  return primitive.isFenceDevice || primitive.settings.requires === "unfencing";
}

/**
 * Whether the instance must restart for the unfencing of its node. At the first unfencing, all that needs it must.
 * After a device has changed, the node keeps its access, so only the devices restart.
 */
export function restartsFor(unfencing: NodeStep, instance: Instance): boolean {
  return isFirstUse(unfencing) ? needsUnfencing(instance) : instance.primitive.isFenceDevice;
}

function isFirstUse({ why }: NodeStep): boolean {
  return why.kind === "unfencing" && why.occasion !== "device-changed";
}

export function unfencingsOf(cluster: Cluster, goals: Goals, fences: Fences): Map<Node, NodeStep> {
  const steps = new Map<Node, NodeStep>();
  if (!cluster.definitions.usesUnfencing) return steps;

  const devices = cluster.instances.filter(({ primitive, removed }) => primitive.unfences && !removed);
  const users = groupBy(cluster.instances.filter(needsUnfencing), (instance) => goals(instance).node);
  for (const node of cluster.nodes) {
    if (node.kind === "member" && (fences.has(node) || node.presence !== "online" || node.leaving)) continue;

    // The fence of a guest erases its attributes.
    const isReset = node.kind === "guest" && fences.has(node) && fences.get(node)?.blocked === undefined;
    const isUnfenced = !isReset && (node.attributes.get("#node-unfenced") ?? "0") !== "0";
    const why = isUnfenced ? deviceChange(cluster, node, devices) : firstUse(cluster, node, users.get(node) ?? []);
    if (why !== undefined) steps.set(node, { kind: "node", operation: "unfence", node, why });
  }
  return steps;
}

/** Services that are active on a node before its first unfencing. */
export function unfencingProblems({ instances }: Cluster, nodeSteps: readonly NodeStep[]): PlanRemark[] {
  const firstUses = nodeSteps.filter(isFirstUse);
  const isUser = ({ primitive, frozen }: Instance) => primitive.settings.requires === "unfencing" && !frozen;

  return firstUses.flatMap(({ node }) => {
    const text = `is active on ${node.name}, which has not been unfenced yet. It is stopped there before the unfencing.`;
    const users = instances.filter((instance) => isUser(instance) && isActiveOn(instance, node));
    return users.map(({ id }) => errorIn(id, "stopped-until-unfenced", `"${id}" ${text}`));
  });
}

/** The node was unfenced with other parameters, by its own record or by the device's history there. */
function deviceChange({ definitions }: Cluster, node: Node, devices: readonly Instance[]): Premise | undefined {
  const instance = devices.find(
    (device) =>
      unfencingDigests(definitions, device.primitive, node).changed || factOn(device, node)?.changed !== undefined,
  );
  return instance && { kind: "unfencing", node, instance, occasion: "device-changed" };
}

function firstUse(cluster: Cluster, node: Node, assigned: readonly Instance[]): Premise | undefined {
  const probed = node.presence === "online" ? unprobedOn(cluster, node).find(needsUnfencing) : undefined;
  if (probed !== undefined) return { kind: "unfencing", node, instance: probed, occasion: "probe" };

  const [instance] = assigned;
  return instance && { kind: "unfencing", node, instance, occasion: "start" };
}
