// Finds unmanaged services, which keep running whatever happens to their node or its quorum.

import { childNamed, type Element } from "../../../kernel/cib/element.ts";
import { type Configuration, cachedPerConfiguration } from "../../../model/cib/configuration.ts";
import { idOf } from "../../../model/cib/elements.ts";
import { nodeAttributes } from "../../../model/cib/node-attributes.ts";
import { propertiesIn } from "../../../model/cib/properties.ts";
import { remoteNodesIn } from "../../../model/cib/remote-nodes.ts";
import { baseId, isResource, primitivesOf, readResource } from "../../../model/cib/resources.ts";
import { nodeState } from "../../../model/cib/status-section.ts";
import { historiesOf } from "../../../model/history/entries.ts";
import { isLocked } from "../../../model/records/shutdown-lock.ts";
import { isTrue, parseBoolean } from "../../../model/values/text.ts";
import { activeResources } from "../status/history.ts";

const unmanagedIds = cachedPerConfiguration((configuration): ReadonlySet<string> => {
  const tops = childNamed(configuration.element, "resources")?.children.filter(isResource) ?? [];
  const primitives = tops.flatMap((top) => primitivesOf(readResource(configuration, top)));
  const unmanaged = primitives.filter(
    ({ meta }) => parseBoolean(meta.get("is-managed")) === false || isTrue(meta.get("maintenance")),
  );
  return new Set(unmanaged.map(({ id }) => id));
});

const guestsByHost = cachedPerConfiguration((configuration): ReadonlyMap<string, string> => {
  const nodes = [...remoteNodesIn(configuration).values()];
  return new Map(nodes.flatMap(({ name, host }) => (host === undefined ? [] : [[host, name]])));
});

/**
 * Services that are active on a node and in maintenance (of the cluster, the node, their guest or their own) or have
 * is-managed=false. The connection of a remote node stays managed in its member's maintenance.
 */
export function unmanagedServices(cib: Element, configuration: Configuration, nodeId: string): string[] {
  if (propertiesIn(configuration).maintenance) return activeResources(cib, nodeId);

  const ids = unmanagedIds(configuration);
  const isHandedOver = (id: string) => remoteNodesIn(configuration).get(id)?.kind === "remote" && !ids.has(id);
  if (isInMaintenance(cib, configuration, nodeId))
    return activeResources(cib, nodeId).filter((id) => !isHandedOver(id));

  const guests = guestsByHost(configuration);
  if (ids.size === 0 && guests.size === 0) return [];

  const isBusy = (guest: string | undefined): boolean =>
    guest !== undefined && isInMaintenance(cib, configuration, guest) && activeResources(cib, guest).length > 0;
  return activeResources(cib, nodeId).filter((resource) => ids.has(baseId(resource)) || isBusy(guests.get(resource)));
}

/**
 * The histories of fence devices and remote connections on a node that has left, once they are managed again. They
 * have ended with its process, so they are no reason to fence it.
 */
export function endedWithNode(cib: Element, configuration: Configuration, nodeId: string): Element[] {
  if (propertiesIn(configuration).maintenance || isInMaintenance(cib, configuration, nodeId)) return [];

  const isManagedRemote = (name: string): boolean =>
    remoteNodesIn(configuration).get(name)?.kind === "remote" && !isInMaintenance(cib, configuration, name);
  return historiesOf(nodeState(cib, nodeId))
    .filter((history) => history.attributes["class"] === "stonith" || isManagedRemote(idOf(history)))
    .filter((history) => !isLocked(history) && !unmanagedIds(configuration).has(baseId(idOf(history))));
}

function isInMaintenance(cib: Element, configuration: Configuration, nodeId: string): boolean {
  return isTrue(nodeAttributes(configuration, nodeId, nodeState(cib, nodeId)).get("maintenance"));
}
