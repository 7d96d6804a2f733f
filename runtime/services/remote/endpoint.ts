// Reads the address of a remote node's daemon from the parameters of its connection.

import type { Element } from "../../kernel/cib/element.ts";
import { DEFAULT_REMOTE_PORT, keptAddress, remoteNodes } from "../../model/cib/remote-nodes.ts";
import type { RemoteEndpoint } from "./contract.ts";

interface Member {
  readonly name: string;
  readonly links: readonly { readonly address: string }[];
}

const MAX_PORT = 65_535;

/** Undefined for an invalid port. The connection of a guest has `addr` instead of `server`. */
export function endpointOf(node: string, parameters: Readonly<Record<string, string>>): RemoteEndpoint | undefined {
  const port = Number(parameters["port"] || DEFAULT_REMOTE_PORT);
  if (!Number.isInteger(port) || port < 1 || port > MAX_PORT) return undefined;
  return { node, server: parameters["server"] || parameters["addr"] || node, port };
}

/**
 * The address to dial. A changed address takes effect only once the daemon has answered there, so that a typo cuts no
 * node off.
 */
export function endpointInUse(configured: RemoteEndpoint, cib: Element): RemoteEndpoint {
  return { ...configured, ...keptAddress(cib, configured.node) };
}

/**
 * Replaces a node's name by its address, for a bundle's replica that has no address of its own. Such a replica is
 * reached at the node of its container, and that node's name need not resolve.
 */
export function reachableEndpoint(endpoint: RemoteEndpoint, cib: Element, members: readonly Member[]): RemoteEndpoint {
  const nodes = remoteNodes(cib);
  const replica = nodes.get(endpoint.node);
  if (replica?.kind !== "bundle" || replica.server !== undefined) return endpoint;

  const member = members.find(({ name }) => name === endpoint.server);
  return { ...endpoint, server: member?.links[0]?.address ?? nodes.get(endpoint.server)?.server ?? endpoint.server };
}
