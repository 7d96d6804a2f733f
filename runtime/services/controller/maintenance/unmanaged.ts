// Finds unmanaged services, which keep running whatever happens to their node or its quorum.

import type { Element } from "../../../kernel/cib/element.ts";
import type { Configuration } from "../../../model/cib/configuration.ts";
import { idOf } from "../../../model/cib/elements.ts";
import { type Departure, guestHolds, isInMaintenance, unmanagedPrimitives } from "../../../model/cib/guest-holds.ts";
import { propertiesIn } from "../../../model/cib/properties.ts";
import { remoteNodesIn } from "../../../model/cib/remote-nodes.ts";
import { baseId } from "../../../model/cib/resources.ts";
import { nodeState } from "../../../model/cib/status-section.ts";
import { historiesOf } from "../../../model/history/entries.ts";
import { isLocked } from "../../../model/records/shutdown-lock.ts";
import { transientAttribute } from "../../attributes/edits.ts";
import { activeResources } from "../status/history.ts";

/**
 * The services that are active on a node and unmanaged: they have is-managed=false, or they, their guest, the node or
 * the cluster are in maintenance. The connection of a remote node stays managed in the maintenance of its owner.
 */
export function unmanagedServices(cib: Element, configuration: Configuration, nodeId: string): string[] {
  if (propertiesIn(configuration).maintenance) return activeResources(cib, nodeId);

  const ids = unmanagedPrimitives(configuration);
  const isHandedOver = (id: string) => remoteNodesIn(configuration).get(id)?.kind === "remote" && !ids.has(id);
  if (isInMaintenance(cib, configuration, nodeId))
    return activeResources(cib, nodeId).filter((id) => !isHandedOver(id));

  // The machines and containers that must stay, because their guest is in maintenance or has unmanaged services.
  const holds = guestHolds(cib, configuration, departureOf(cib, nodeId), (guest) => activeResources(cib, guest));
  if (ids.size === 0 && holds.size === 0) return [];
  return activeResources(cib, nodeId).filter((resource) => ids.has(baseId(resource)) || holds.has(resource));
}

function departureOf(cib: Element, nodeId: string): Departure {
  if (nodeState(cib, nodeId)?.attributes["crmd"] === "offline") return "left";
  return Number(transientAttribute(cib, nodeId, "shutdown")) > 0 ? "leaving" : "staying";
}

/**
 * The histories of fence devices and remote connections on a node that has left, once they are managed again. They
 * have ended with its process, so they are no reason to fence it.
 */
export function endedWithNode(cib: Element, configuration: Configuration, nodeId: string): Element[] {
  if (propertiesIn(configuration).maintenance || isInMaintenance(cib, configuration, nodeId)) return [];

  // The connection of a guest stays with a machine that was left there, or that is unmanaged.
  const isTakenOver = (name: string): boolean => {
    const node = remoteNodesIn(configuration).get(name);
    if (node?.host === undefined) return node !== undefined;
    return !activeResources(cib, nodeId).includes(node.host) && !unmanagedPrimitives(configuration).has(node.host);
  };
  return historiesOf(nodeState(cib, nodeId))
    .filter((history) => history.attributes["class"] === "stonith" || isTakenOver(idOf(history)))
    .filter((history) => !isLocked(history) && !unmanagedPrimitives(configuration).has(baseId(idOf(history))));
}
