// Decides whether an address on a node is a stray copy of a virtual IP, and whether it may be removed.

import { isIPv6, SocketAddress } from "node:net";
import type { Element } from "../../kernel/cib/element.ts";
import { groupBy } from "../../kernel/objects.ts";
import { type Configuration, cachedPerConfiguration } from "../../model/cib/configuration.ts";
import { isInMaintenance, unmanagedPrimitives } from "../../model/cib/guest-holds.ts";
import type { NodeName } from "../../model/cib/placement.ts";
import { propertiesIn } from "../../model/cib/properties.ts";
import { type ConfiguredResource, isClone } from "../../model/cib/resources.ts";
import { nodeStates } from "../../model/cib/status-section.ts";
import { bindingOn, isVirtualIpPlugin, virtualIpsOf } from "../../model/cib/virtual-ips.ts";
import { sameText } from "../../model/values/text.ts";
import type { InterfaceAddress } from "../../os/watch/network.ts";
import { historyOf, isActive, isHealthyOn } from "../../services/controller/status/history.ts";

interface Claim {
  readonly resource: ConfiguredResource;
  readonly address: string;
  readonly device: string | undefined;
}

/** By node and address. */
const knownClaims = cachedPerConfiguration(() => new Map<string, ReadonlyMap<string, readonly Claim[]>>());

function claimsOn(node: NodeName, configuration: Configuration): ReadonlyMap<string, readonly Claim[]> {
  const known = knownClaims(configuration).get(node.id);
  if (known !== undefined) return known;

  const claims = virtualIpsOf(configuration).flatMap((resource) => {
    const { addresses, device } = bindingOn(node, resource, configuration);
    return addresses.map((address) => ({ resource, address, device }));
  });
  const byAddress = groupBy(claims, ({ address }) =>
    isIPv6(address) ? new SocketAddress({ address, family: "ipv6" }).address : address,
  );
  knownClaims(configuration).set(node.id, byAddress);
  return byAddress;
}

function isCloned({ config, parent }: ConfiguredResource): boolean {
  return isClone(config) || (parent !== undefined && isCloned(parent));
}

/**
 * The virtual IP that the address belongs to. None if it may rightly be on several nodes: in a clone, in two resources,
 * or on the loopback interface, as on the backends of a load balancer.
 */
export function resourceOf(
  { address, device }: InterfaceAddress,
  node: NodeName,
  configuration: Configuration,
): ConfiguredResource | undefined {
  const claims = device === "lo" ? [] : (claimsOn(node, configuration).get(address) ?? []);
  const [first, second] = claims.filter((claim) => (claim.device ?? device) === device);
  return first === undefined || second !== undefined || isCloned(first.resource) ? undefined : first.resource;
}

/**
 * The node that runs the resource, provided that it is known to be stopped on `node`. Undefined otherwise: the address
 * on `node` may then be in a move or a probe, or be the only address that clients have.
 */
export function rightfulHolder(resource: string, node: NodeName, cib: Element): NodeName | undefined {
  const history = historyOf(cib, node.id, resource);
  if (history === undefined || isActive(history)) return undefined;

  return nodeStates(cib)
    .map(({ attributes: { id = "", uname = id } }) => ({ id, name: uname }))
    .find(({ id }) => isHealthyOn(cib, id, resource));
}

/** Whether the resource is unmanaged, or in maintenance on one of these nodes. */
export function isUnmanagedOn(id: string, nodes: readonly NodeName[], cib: Element, configuration: Configuration) {
  return (
    propertiesIn(configuration).maintenance ||
    unmanagedPrimitives(configuration).has(id) ||
    nodes.some((node) => isInMaintenance(cib, configuration, node.id))
  );
}

/** Why the cluster must not touch the resource on these nodes, as a clause. */
export function obstacleTo(
  { id, config, meta }: ConfiguredResource,
  nodes: readonly NodeName[],
  cib: Element,
  configuration: Configuration,
): string | undefined {
  if (isUnmanagedOn(id, nodes, cib, configuration)) return `${id} is unmanaged or in maintenance`;
  if (sameText(meta.get("multiple-active"), "block")) return `${id} has multiple-active=block`;
  return isVirtualIpPlugin(config, configuration) ? undefined : `the agent of ${id} is a script`;
}
