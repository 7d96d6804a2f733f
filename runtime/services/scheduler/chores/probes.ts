// Probes: a resource is looked for once on each node where its state is unknown and where it could run.

import { parseBoolean } from "../../../model/values/text.ts";
import { doubtfulEnds } from "../observe/broken-migrations.ts";
import { containerOf } from "../observe/queries.ts";
import type { Instance, Node } from "../observe/state.ts";
import { unprobed } from "../steps/unprobed.ts";
import type { Chore } from "./chore.ts";
import type { Outlook } from "./outlook.ts";

export function probes(outlook: Outlook): Chore[] {
  const { cluster } = outlook;
  const nodes = cluster.nodes.filter((node) => isProbed(outlook, node));

  const chores: { kind: "probe"; instance: Instance; node: Node }[] = [];
  for (const unknown of unprobed(cluster, nodes)) {
    for (const node of unknown.nodes) {
      const instance = copyFor(outlook, unknown.copies, node);
      if (instance !== undefined && hasAddress(outlook, instance)) chores.push({ kind: "probe", instance, node });
    }
  }

  // The source and target of a broken live migration are probed again, whatever their histories say.
  for (const instance of cluster.instances) {
    for (const node of doubtfulEnds(cluster, instance)) {
      const isPlanned = chores.some((chore) => chore.instance.primitive === instance.primitive && chore.node === node);
      if (nodes.includes(node) && !isPlanned) chores.push({ kind: "probe", instance, node });
    }
  }
  return chores;
}

/** Whether this plan runs probes on the node. */
function isProbed({ cluster, steps, reachable, lasting }: Outlook, node: Node): boolean {
  if (cluster.distrusted.has(node) || !(reachable.has(node) || lasting.has(node))) return false;
  if (node.kind === "member") return true;
  // A deleted node only winds down. It may be a former replica, whose container is no place for other agents.
  if (cluster.links.get(node)?.connection.removed === true && node.state !== undefined) return false;
  if (node.kind === "remote") return parseBoolean(node.attributes.get("resource-discovery-enabled")) !== false;

  // Nothing is left to find in a guest whose host is started, stopped or moved.
  const host = cluster.links.get(node)?.host;
  const hostNode = host?.active[0]?.node;
  return host !== undefined && hostNode !== undefined && steps.paths[host.index]?.node === hostNode;
}

/** The copy that is to run on the node, so that its start waits for the probe. */
function copyFor({ placement }: Outlook, copies: readonly Instance[], node: Node): Instance | undefined {
  if (copies.length === 1) return copies[0];

  const placed = copies.find(({ index }) => placement.assignments[index]?.node === node);
  return placed ?? copies.find(({ removed }) => !removed);
}

/** A bundle's connection has no address until its container has a node. */
function hasAddress({ steps }: Outlook, { primitive, row }: Instance): boolean {
  const container = primitive.implicit === "connection" ? containerOf(row) : undefined;
  return container === undefined || container.active.length > 0 || steps.paths[container.index]?.node !== undefined;
}
