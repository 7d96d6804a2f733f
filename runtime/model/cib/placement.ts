// What the configuration says about a resource on one node: whether it is banned or unmanaged there, and which virtual
// IPs belong to it. Its agent gets this as `ctx.placement`.

import type { Placement } from "../../../sdk/mod.ts";
import { type Element, element } from "../../kernel/cib/element.ts";
import { given, groupBy, memoize } from "../../kernel/objects.ts";
import { isNeverPromoted } from "../clone-requirements.ts";
import { partnersOf } from "../dependencies.ts";
import { defaultTimeouts } from "../edits/advised-timeouts.ts";
import { DEFAULT_TIMEOUT_MS } from "../operations.ts";
import { traitsOf } from "../plugins/traits.ts";
import { isOnOneNode, runnableOn } from "../records/preflight/targets.ts";
import { primitivesById } from "../records/preflight.ts";
import { parseIntervalMs } from "../values/duration.ts";
import { literalValue } from "./attribute-sets.ts";
import { type Configuration, cachedPerConfiguration, configurationAt } from "./configuration.ts";
import { isInMaintenance, unmanagedPrimitives } from "./guest-holds.ts";
import type { Moment } from "./moment.ts";
import { propertiesIn } from "./properties.ts";
import { agentOf, baseId, type ConfiguredResource, isDisabled, writtenOperations } from "./resources.ts";
import { bindingOn, virtualIpsOf } from "./virtual-ips.ts";

/** A remote node has its name as its id. */
export interface NodeName {
  readonly id: string;
  readonly name: string;
}

function outermostId({ id, parent }: ConfiguredResource): string {
  return parent === undefined ? id : outermostId(parent);
}

/**
 * The servers and the enabled virtual IPs, by the id of their outermost resource. A server is a primitive that may have
 * clients. `plainClones` has the clones that are not promotable.
 */
const contentsOf = cachedPerConfiguration((configuration) => {
  const isServer = (resource: ConfiguredResource): boolean => {
    const { supplies = "service", passive } = traitsOf(agentOf(resource), configuration);
    return supplies === "service" && !passive;
  };

  const primitives = [...primitivesById(configuration).values()];
  const enabledIps = virtualIpsOf(configuration).filter((resource) => !isDisabled(resource));
  return {
    servers: groupBy(primitives.filter(isServer), outermostId),
    addresses: groupBy(enabledIps, outermostId),
    plainClones: new Set(primitives.filter((resource) => !isOnOneNode(resource)).map(outermostId)),
  };
});

/**
 * The virtual IPs that mandatory colocations or a group tie to the resource, directly or not. None if another server is
 * tied to them too, because they could be meant for that server.
 */
function virtualIpsFor(resource: ConfiguredResource, cib: Element, configuration: Configuration) {
  const { servers, addresses, plainClones } = contentsOf(configuration);
  const start = outermostId(resource);
  if (addresses.size === 0 || !servers.has(start)) return [];

  const tied = new Set([start]);
  for (const id of tied) {
    if (servers.get(id)?.some((server) => server !== resource)) return [];
    // A clone with an instance on every node does not tie its partners to each other.
    if (id !== start && plainClones.has(id)) continue;

    // Partners are the resources that must run on the same node. A partner that has both a server and an address is a
    // service of its own, and is left out.
    for (const partner of partnersOf(cib, id)) if (!servers.has(partner) || !addresses.has(partner)) tied.add(partner);
  }
  return [...tied].flatMap((id) => addresses.get(id) ?? []);
}

/** The timeout of a stop plus that of a start. Undefined unless the resource is a systemd unit. */
function restartTimeoutMs(resource: ConfiguredResource, configuration: Configuration): number | undefined {
  const { attributes } = resource.config;
  const hasUnitClass = ["systemd", "service"].includes(attributes["class"] ?? "");
  if (!hasUnitClass && traitsOf(agentOf(resource), configuration).unitParameter === undefined) return undefined;

  const defaults = defaultTimeouts(configuration.element);
  const timeoutMs = (name: string): number => {
    const written = writtenOperations(resource.config).find((operation) => operation.attributes["name"] === name);
    const operation = written ?? element("op", { name });
    const timeout = operation.attributes["timeout"] ?? literalValue(operation, "meta_attributes", "timeout");
    return parseIntervalMs(timeout ?? defaults(attributes, operation)) || DEFAULT_TIMEOUT_MS;
  };
  return timeoutMs("stop") + timeoutMs("start");
}

function readerFor(node: NodeName, cib: Element, moment: Moment): (resource: ConfiguredResource) => Placement {
  const configuration = configurationAt(cib, moment);
  const mayRun = runnableOn(cib, node.name, moment, "lasting");

  return memoize((resource: ConfiguredResource) => ({
    // The locations of a bundle are about the hosts of its containers.
    isExcluded: resource.parent?.config.name !== "bundle" && !mayRun(resource),
    isUnmanaged: propertiesIn(configuration).maintenance || unmanagedPrimitives(configuration).has(resource.id),
    virtualIps: virtualIpsFor(resource, cib, configuration).flatMap(
      (virtualIp) => bindingOn(node, virtualIp, configuration).addresses,
    ),
    ...given({ restartTimeoutMs: restartTimeoutMs(resource, configuration) }),
    ...(isNeverPromoted(resource, configuration) && { isNeverPromoted: true as const }),
  }));
}

/** By the id of the node. */
const readers = cachedPerConfiguration(() => new Map<string, ReturnType<typeof readerFor>>());

/** The placement of a resource that is no longer configured. */
const OF_DELETED: Placement = { isExcluded: true, isUnmanaged: true, virtualIps: [] };

export function placementOn(node: NodeName, instance: string, cib: Element, moment: Moment): Placement {
  const configuration = configurationAt(cib, moment);
  const resource = primitivesById(configuration).get(baseId(instance));
  if (resource === undefined) return OF_DELETED;

  const read = readers(configuration).get(node.id) ?? readerFor(node, cib, moment);
  readers(configuration).set(node.id, read);
  return isInMaintenance(cib, configuration, node.id) ? { ...read(resource), isUnmanaged: true } : read(resource);
}
