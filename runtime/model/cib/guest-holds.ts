// Finds the virtual machines and containers that must keep running, because their guest nodes run services that the
// cluster must not stop. Such a machine or container is said to be held. The scheduler, the controller and the status
// all count it as unmanaged.

import type { Element } from "../../kernel/cib/element.ts";
import { type Configuration, cachedPerConfiguration } from "./configuration.ts";
import { hasMode, nodeAttributes } from "./node-attributes.ts";
import { remoteNodesIn } from "./remote-nodes.ts";
import { replicaAddress } from "./replicas.ts";
import { isManaged } from "./resource-settings.ts";
import { baseId, primitivesOf, readResources } from "./resources.ts";
import { nodeState } from "./status-section.ts";

/** Why a machine or container is held. */
export interface GuestHold {
  readonly guest: string;
  /** The unmanaged service. Undefined if the whole guest is in maintenance. */
  readonly service: string | undefined;
}

/** Whether the node that runs a machine or container is shutting down. */
export type Departure = "staying" | "leaving" | "left";

/** The primitives that their meta attributes make unmanaged, each with the id of its top-level resource. */
export const unmanagedPrimitives = cachedPerConfiguration((configuration): ReadonlyMap<string, string> => {
  const unmanaged = new Map<string, string>();
  for (const top of readResources(configuration)) {
    for (const { id, meta } of primitivesOf(top)) if (!isManaged(meta)) unmanaged.set(id, top.id);
  }
  return unmanaged;
});

export function isInMaintenance(cib: Element, configuration: Configuration, nodeId: string): boolean {
  return hasMode(nodeAttributes(configuration, nodeId, nodeState(cib, nodeId)), "maintenance");
}

/**
 * The holds, by the id of the machine, or of a replica's container and address. `departure` describes the node that
 * runs the machine.
 * - A guest in maintenance holds its machine.
 * - A single unmanaged service holds it only while the node is leaving or has left. At other times the machine must
 *   remain free to migrate, or to stop for a lost ticket.
 * - A guest without services holds nothing until the node has left. From then on it does, because the end of a hold
 *   would get the node fenced.
 */
export function guestHolds(
  cib: Element,
  configuration: Configuration,
  departure: Departure,
  servicesOn: (guest: string) => readonly string[],
): ReadonlyMap<string, GuestHold> {
  const unmanagedOn = (guest: string, bundle: string | undefined): string | undefined => {
    const unmanaged = unmanagedPrimitives(configuration);
    if (bundle !== undefined) return [...unmanaged].find(([, top]) => top === bundle)?.[0];
    return servicesOn(guest).find((id) => unmanaged.has(baseId(id)));
  };

  const holds = new Map<string, GuestHold>();
  for (const { name: guest, host, bundle, server } of remoteNodesIn(configuration).values()) {
    if (host === undefined) continue;

    const isWhole = isInMaintenance(cib, configuration, guest);
    const service = isWhole || departure === "staying" ? undefined : unmanagedOn(guest, bundle);
    if (!isWhole && service === undefined) continue;
    if (departure !== "left" && servicesOn(guest).length === 0) continue;

    const hold = { guest, service };
    holds.set(host, hold);
    if (bundle !== undefined && server !== undefined) holds.set(replicaAddress(bundle, server, {}).id, hold);
  }
  return holds;
}
