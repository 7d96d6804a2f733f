// Unfencing: which nodes must be given access to shared storage before they probe or start what needs it.

import { groupBy } from "../../../kernel/objects.ts";
import type { Cluster } from "../compile/cluster.ts";
import { unfencingDigests } from "../define/changes.ts";
import { errorIn } from "../define/problems.ts";
import { factOn } from "../observe/queries.ts";
import type { Instance, Node } from "../observe/state.ts";
import { isContent } from "../place/rows.ts";
import type { Problem } from "../result.ts";
import type { Fences } from "./fencing.ts";
import type { Goals } from "./goal.ts";
import type { NodeStep, Premise } from "./step.ts";
import { unprobedOn } from "./unprobed.ts";

export function needsUnfencing({ primitive }: Instance): boolean {
  return primitive.isFenceDevice || primitive.settings.requires === "unfencing";
}

export function unfencingsOf(cluster: Cluster, goals: Goals, fences: Fences): Map<Node, NodeStep> {
  const steps = new Map<Node, NodeStep>();
  if (!cluster.definitions.usesUnfencing) return steps;

  const devices = cluster.instances.filter(({ primitive, removed }) => primitive.unfences && !removed);
  const hasOnlyDevices = cluster.instances.every(({ primitive }) => primitive.isFenceDevice);
  const users = groupBy(
    cluster.instances.filter(needsUnfencing),
    (instance) => goals(instance).node ?? guestOf(cluster, instance),
  );
  for (const node of cluster.nodes) {
    if (node.kind === "member" && (fences.has(node) || node.presence !== "online" || node.leaving)) continue;

    // The fence of a guest erases its attributes.
    const isReset = node.kind === "guest" && fences.has(node) && fences.get(node)?.blocked === undefined;
    const isUnfenced = !isReset && (node.attributes.get("#node-unfenced") ?? "0") !== "0";
    if (isUnfenced && hasOnlyDevices && !users.has(node)) continue;

    const why = isUnfenced ? deviceChange(cluster, node, devices) : firstUse(cluster, node, users.get(node) ?? []);
    if (why !== undefined) steps.set(node, { kind: "node", operation: "unfence", node, why });
  }
  return steps;
}

/** Services that are active on a node before its first unfencing. */
export function unfencingProblems({ instances }: Cluster, nodeSteps: readonly NodeStep[]): Problem[] {
  const firstUses = nodeSteps.filter(({ why }) => why.kind === "unfencing" && why.occasion !== "device-changed");
  const nodes = new Set(firstUses.map(({ node }) => node));
  if (nodes.size === 0) return [];

  return instances
    .filter(({ primitive, frozen }) => primitive.settings.requires === "unfencing" && frozen === undefined)
    .flatMap(({ id, active }) =>
      active
        .filter(({ node }) => nodes.has(node))
        .map(({ node }) => {
          const text = `"${id}" is active on ${node.name}, which has not been unfenced yet. It is stopped there before the unfencing.`;
          return errorIn(id, "stopped-until-unfenced", text);
        }),
    );
}

/** A replica's node is unfenced for its content even while its container has no node. */
function guestOf({ nodes, links }: Cluster, instance: Instance): Node | undefined {
  const isWanted = isContent(instance) && instance.primitive.settings.roleLimit !== "Stopped" && !instance.frozen;
  return isWanted ? nodes.find((node) => links.get(node)?.connection.row === instance.row) : undefined;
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
