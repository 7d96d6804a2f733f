// Finds unmanaged services, which keep running whatever happens to their node or its quorum.

import { childNamed, type Element } from "../../../kernel/cib/element.ts";
import { type Configuration, cachedPerConfiguration } from "../../../model/cib/configuration.ts";
import { nodeAttributes } from "../../../model/cib/node-attributes.ts";
import { propertiesIn } from "../../../model/cib/properties.ts";
import { remoteNodesIn } from "../../../model/cib/remote-nodes.ts";
import { baseId, isResource, primitivesOf, readResource } from "../../../model/cib/resources.ts";
import { nodeState } from "../../../model/cib/status-section.ts";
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
 * is-managed=false.
 */
export function unmanagedServices(cib: Element, configuration: Configuration, nodeId: string): string[] {
  if (propertiesIn(configuration).maintenance || isInMaintenance(cib, configuration, nodeId))
    return activeResources(cib, nodeId);

  const ids = unmanagedIds(configuration);
  const guests = guestsByHost(configuration);
  if (ids.size === 0 && guests.size === 0) return [];

  const isBusy = (guest: string | undefined): boolean =>
    guest !== undefined && isInMaintenance(cib, configuration, guest) && activeResources(cib, guest).length > 0;
  return activeResources(cib, nodeId).filter((resource) => ids.has(baseId(resource)) || isBusy(guests.get(resource)));
}

function isInMaintenance(cib: Element, configuration: Configuration, nodeId: string): boolean {
  return isTrue(nodeAttributes(configuration, nodeId, nodeState(cib, nodeId)).get("maintenance"));
}
