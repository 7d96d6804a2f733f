// Obstacles that must not be configured away: a missing quorum or fence device, a stopped cluster, a lost carrier, a
// node that cannot be fenced, a failed preflight check, and a rule that waits for a ping result. The search gives
// advice for them instead of a change.

import { childNamed, type Element } from "../../../../kernel/cib/element.ts";
import { type Configuration, configurationAt } from "../../../../model/cib/configuration.ts";
import { attributesReadBy } from "../../../../model/cib/elements.ts";
import { lastWritten } from "../../../../model/cib/moment.ts";
import { nodeAttributes } from "../../../../model/cib/node-attributes.ts";
import { propertiesIn, propertiesOf } from "../../../../model/cib/properties.ts";
import { agentOf, fenceDevicesOf, readParameters } from "../../../../model/cib/resources.ts";
import { nodeState } from "../../../../model/cib/status-section.ts";
import { commandLine } from "../../../../model/command-line.ts";
import { findAnyNode } from "../../../../model/edits/plan.ts";
import { traitsOf, traitValues } from "../../../../model/plugins/traits.ts";
import { carrierAttribute } from "../../../../model/records/carrier.ts";
import { holdOf, startWaitOf } from "../../../../model/records/cluster-stop.ts";
import { preflightOf, primitivesById } from "../../../../model/records/preflight.ts";
import { fencingLossText, readFencingLoss, UNFENCEABLE_ATTRIBUTE } from "../../../../model/records/unfenceable.ts";
import { startsNeedQuorum } from "../../../../model/standstill.ts";
import { NO_FENCE_DEVICE } from "../../../../model/status/format.ts";
import { isTrue } from "../../../../model/values/text.ts";
import { capitalized } from "../../../../model/values/wording.ts";
import { byPrimitive } from "../../by-primitive.ts";
import type { Reason, Schedule } from "../../result.ts";
import type { Objective } from "./effects.ts";

/** The codes of the reasons whose texts are whole sentences. */
export const OBSTACLES: ReadonlySet<string> = new Set([
  "carrier",
  "cluster-stopped",
  "fence-device-needed",
  "ping-failed",
  "ping-pending",
  "ping-stopped",
  "preflight",
  "unfenceable",
]);

/** A partition without quorum accepts no changes. */
export function missingQuorum(cib: Element): Reason | undefined {
  const policy = propertiesOf(cib, lastWritten(cib)).noQuorumPolicy;
  if (isTrue(cib.attributes["have-quorum"]) || (policy === "ignore" && !startsNeedQuorum(cib))) return undefined;
  const text = "this partition has no quorum, and without it nothing can be changed. Start the nodes that are missing";
  return { code: "no-quorum", text };
}

/** The advice after `cluster stop`, whose properties only the start of the cluster removes. */
export function stoppedCluster(cib: Element): Reason | undefined {
  if (holdOf(cib) === undefined) return undefined;

  const wait = startWaitOf(cib);
  const text = wait
    ? `${capitalized(wait.text)}. To start them now: ${wait.command}`
    : `The cluster was stopped. Start it: ${commandLine("cluster", "start")}`;
  return { code: "cluster-stopped", text };
}

/** The advice to add a fence device. Undefined if there is one, or fencing is disabled. */
export function missingFenceDevice(cib: Element): Reason | undefined {
  const configuration = configurationAt(cib, lastWritten(cib));
  const { fencingEnabled, haveWatchdog, watchdogsFence } = propertiesIn(configuration);
  if (!fencingEnabled || haveWatchdog || watchdogsFence || fenceDevicesOf(configuration).length > 0) return undefined;
  return { code: "fence-device-needed", text: NO_FENCE_DEVICE };
}

/**
 * The advice for a virtual IP that avoids the node for its lost carrier. A ban of the other nodes would move it there,
 * where no client reaches it.
 */
export function lostCarrier(cib: Element, plan: Schedule, { primitives, node }: Objective): Reason | undefined {
  const values = attributesOf(cib, node);
  const isElsewhere = (id: string) => assignedNodes(plan, id).some((name) => name !== node);
  const resource = primitives.find((id) => values.has(carrierAttribute(id)) && isElsewhere(id));
  if (resource === undefined) return undefined;

  const text = `${resource} needs a steady carrier on ${node}. Check the cable and the switch of ${node}.`;
  return { code: "carrier", text, node, resource };
}

/**
 * The advice for a service that avoids the node because that cannot be fenced. A ban of the other nodes would move it
 * there, from where it might not fail over.
 */
export function lostFencing(cib: Element, plan: Schedule, { primitives, node }: Objective): Reason | undefined {
  const loss = readFencingLoss(attributesOf(cib, node).get(UNFENCEABLE_ATTRIBUTE));
  const isKeptOff = (id: string) => {
    const placements = byPrimitive(plan).get(id)?.placements ?? [];
    const leading = placements.some(({ role }) => role === "Promoted") ? "Promoted" : "Started";
    const nodes = placements.flatMap(({ role, node: name }) => (role === leading ? (name ?? []) : []));
    return nodes.length > 0 && !nodes.includes(node);
  };
  if (loss === undefined || !primitives.some(isKeptOff)) return undefined;

  const text = `${node} ${fencingLossText(loss)}. "systole status" on ${node} says why.`;
  return { code: "unfenceable", text, node };
}

/** The advice that replaces a change which would start one of these primitives on a node that cannot start it. */
export function failedPreflight(cib: Element, primitives: readonly string[], node: string): Reason | undefined {
  for (const resource of primitives) {
    const result = preflightOf(cib, resource, node, lastWritten(cib));
    if (result.state !== "not-ready") continue;

    const text = `${resource} cannot start on ${node}: ${result.reason.replace(/\.?$/, ".")} Repair that first.`;
    return { code: "preflight", text, node, resource };
  }
  return undefined;
}

/**
 * The advice that replaces the deletion of a rule about a ping result. Undefined if no `deleted` constraint has one.
 */
export function pingObstacle(cib: Element, plan: Schedule, aim: Objective, deleted: string[]): Reason | undefined {
  if (deleted.length === 0) return undefined;

  const { resource, node } = aim;
  const configuration = configurationAt(cib, lastWritten(cib));
  const pings = pingResources(configuration);
  for (const constraint of deleted) {
    const location = childNamed(childNamed(configuration.element, "constraints"), "rsc_location", constraint);
    const attribute = attributesReadBy(location).find((name) => pings.has(name));
    const ping = pings.get(attribute ?? "");
    if (attribute === undefined || ping === undefined) continue;

    const about = { constraint, node, resource: ping };
    const value = attributesOf(cib, node).get(attribute);
    if (value !== undefined) {
      const text = `${resource} needs a better ping result on ${node} (${attribute} is ${value}). Check the network of ${node}.`;
      return { code: "ping-failed", text, ...about };
    }

    if (assignedNodes(plan, ping).includes(node)) {
      const text = `${resource} is waiting for the first ping result (${attribute}).`;
      return { code: "ping-pending", text, ...about };
    }

    const text = `${resource} needs a ping result (${attribute}), but ${ping} does not run on ${node}. See why: ${commandLine("resource", "why", ping)}`;
    return { code: "ping-stopped", text, ...about };
  }
  return undefined;
}

function attributesOf(cib: Element, name: string): ReadonlyMap<string, string> {
  const node = findAnyNode(cib, name);
  if ("refused" in node) return new Map();
  return nodeAttributes(configurationAt(cib, lastWritten(cib)), node.id, nodeState(cib, node.id));
}

function assignedNodes(plan: Schedule, primitive: string): string[] {
  const placements = byPrimitive(plan).get(primitive)?.placements ?? [];
  return placements.flatMap(({ node }) => node ?? []);
}

/** The ids of the ping resources, by the attribute that each writes. */
function pingResources(configuration: Configuration): Map<string, string> {
  const pings = new Map<string, string>();
  for (const [id, resource] of primitivesById(configuration)) {
    const traits = traitsOf(agentOf(resource), configuration);
    const [attribute] = traitValues(traits, "pingParameter", readParameters(resource, configuration.input));
    if (attribute !== undefined) pings.set(attribute, id);
  }
  return pings;
}
