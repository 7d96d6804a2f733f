// Maps Systole's nodes to those of corosync.conf: by name (ignoring case, as for host names), or else by address.

import type { CorosyncNode, TransportPeer } from "systole/sdk";

/** Strips the port from `192.0.2.1:7001` or `[::1]:7001`. */
function hostOf(written: string): string {
  return written.slice(0, written.lastIndexOf(":")).replace(/^\[|\]$/g, "");
}

type Match = (configured: TransportPeer, node: CorosyncNode) => boolean;

/** Most reliable first. */
const MATCHES: readonly Match[] = [
  ({ id }, { name }) => name === id,
  ({ id }, { name }) => name?.toLowerCase() === id.toLowerCase(),
  ({ id, addresses }, node) =>
    node.addresses.some((address) => address === id || addresses.map(hostOf).includes(address)),
];

/** The `nodeid` of each configured node that is in corosync.conf. No id is assigned twice. */
export function idsOf(
  configured: readonly TransportPeer[],
  nodes: readonly CorosyncNode[],
): ReadonlyMap<string, number> {
  const ids = new Map<string, number>();
  const taken = new Set<number>();
  for (const matches of MATCHES) {
    for (const peer of configured) {
      const found = ids.has(peer.id) ? undefined : nodes.find((node) => !taken.has(node.id) && matches(peer, node));
      if (found === undefined) continue;
      ids.set(peer.id, found.id);
      taken.add(found.id);
    }
  }
  return ids;
}
