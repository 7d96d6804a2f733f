// Marks the resources whose state is unknown because a node has yet to probe them. The history does not survive a
// restart of all nodes, but services do. So a resource that is active nowhere counts as stopped only when every node on
// which it could run has probed it.

import { childNamed, childrenNamed, type Element } from "../../kernel/cib/element.ts";
import { type Configuration, cachedPerConfiguration } from "../cib/configuration.ts";
import { propertiesIn } from "../cib/properties.ts";
import { isSeen } from "../cib/remote-nodes.ts";
import { baseId } from "../cib/resources.ts";
import { historiesOf, recordedStatus, STATUS } from "../history/entries.ts";
import { remoteKeyRecords } from "../records/cluster-secrets.ts";
import { keptStateOf } from "../records/kept-state.ts";
import { eachInSteps, type Steps } from "../steps.ts";
import type { Configured } from "./configured.ts";
import type { NodeFacts } from "./nodes.ts";
import type { ResourceStatus } from "./schema.ts";

/**
 * Whether every node probes every resource. If probes are disabled for some resources or nodes, a missing result proves
 * nothing.
 */
const probesEverywhere = cachedPerConfiguration((configuration) => {
  const locations = childrenNamed(childNamed(configuration.element, "constraints"), "rsc_location");
  const isLimited = locations.some(({ attributes }) => (attributes["resource-discovery"] ?? "always") !== "always");
  return propertiesIn(configuration).startupProbes && !isLimited;
});

export interface ProbeFacts {
  readonly cib: Element;
  readonly configuration: Configuration;
  readonly configured: Configured;
  readonly nodes: readonly NodeFacts[];
}

/**
 * Sets `unprobedOn` of each primitive that is active nowhere, but may run on a node that has not probed it. A node owes
 * a probe for each resource while it may run services, and always for those that it left running at its last stop
 * (records/kept-state.ts). A remote node is considered only while it is unseen (`isUnseenRemote`).
 */
export function* withUnprobed(tree: readonly ResourceStatus[], facts: ProbeFacts): Steps<ResourceStatus[]> {
  const { cib, configuration, configured, nodes } = facts;
  const inactive = inactiveIn(tree, new Set());
  const probed = [...inactive].filter((id) => configured.primitives.get(id)?.isProbed === true);
  const unprobed = new Map<string, string>();
  for (const node of inactive.size === 0 ? [] : nodes) {
    if (node.type === "ping" || (node.type === "remote" && !isUnseenRemote(cib, node))) continue;
    const mayRunServices = node.type === "remote" || (node.state !== "offline" && node.state !== "shutting-down");
    const isDue = probesEverywhere(configuration) && mayRunServices;
    // The services that the node left running at its last stop need a probe in any case.
    const kept = keptStateOf(cib, node.id)?.services.map(baseId) ?? [];
    const bundle = node.connection?.bundle;
    const sought = bundle === undefined ? probed : contentOf(bundle, tree);
    const open = new Set([...(isDue ? sought : []), ...kept].filter((id) => inactive.has(id) && !unprobed.has(id)));
    if (open.size > 0 && node.nodeState !== undefined) {
      yield* eachInSteps(historiesOf(node.nodeState), (history) => {
        if (hasResult(history)) open.delete(baseId(history.attributes["id"] ?? ""));
      });
    }
    for (const id of open) unprobed.set(id, node.name);
  }
  const marked = (resource: ResourceStatus): ResourceStatus => {
    const unprobedOn = unprobed.get(resource.id);
    if (unprobedOn !== undefined) return { ...resource, unprobedOn };
    return resource.members.length === 0 ? resource : { ...resource, members: resource.members.map(marked) };
  };
  return unprobed.size === 0 ? [...tree] : tree.map(marked);
}

/**
 * True for an enabled remote node that no member has connected to since all members restarted. Its services run on
 * until a member connects, which none does in maintenance.
 */
function isUnseenRemote(cib: Element, { name, connection }: NodeFacts): boolean {
  const isWanted =
    connection?.state !== "disabled" && (connection?.host === undefined || connection.hostNode !== undefined);
  return isWanted && remoteKeyRecords(cib).has(name) && !isSeen(cib, name);
}

function contentOf(bundle: string, tree: readonly ResourceStatus[]): string[] {
  return tree.find(({ id }) => id === bundle)?.members.map(({ id }) => id) ?? [];
}

function inactiveIn(resources: readonly ResourceStatus[], found: Set<string>): Set<string> {
  for (const { id, kind, activities, members } of resources) {
    if (kind === "primitive" && activities.length === 0) found.add(id);
    inactiveIn(members, found);
  }
  return found;
}

function hasResult({ children }: Element): boolean {
  return children.some((entry) => recordedStatus(entry) !== STATUS.pending);
}
