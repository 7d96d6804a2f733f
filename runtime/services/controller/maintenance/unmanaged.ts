// Finds unmanaged services, which keep running whatever happens to their node or its quorum.

import { childNamed, type Element } from "../../../kernel/cib/element.ts";
import { type Configuration, cachedPerConfiguration } from "../../../model/cib/configuration.ts";
import { nodeAttributes } from "../../../model/cib/node-attributes.ts";
import { propertiesIn } from "../../../model/cib/properties.ts";
import { baseId, isResource, primitivesOf, readResource } from "../../../model/cib/resources.ts";
import { isTrue, parseBoolean } from "../../../model/values/text.ts";
import { nodeState } from "../../attributes/edits.ts";
import { activeResources } from "../status/history.ts";

const unmanagedIds = cachedPerConfiguration((configuration): ReadonlySet<string> => {
  const tops = childNamed(configuration.element, "resources")?.children.filter(isResource) ?? [];
  const primitives = tops.flatMap((top) => primitivesOf(readResource(configuration, top)));
  const unmanaged = primitives.filter(
    ({ meta }) => parseBoolean(meta.get("is-managed")) === false || isTrue(meta.get("maintenance")),
  );
  return new Set(unmanaged.map(({ id }) => id));
});

/** Services that are active on a node and in maintenance (of the cluster, the node or their own) or have is-managed=false. */
export function unmanagedServices(cib: Element, configuration: Configuration, nodeId: string): string[] {
  const ofNode = nodeAttributes(configuration, nodeId, nodeState(cib, nodeId)).get("maintenance");
  if (propertiesIn(configuration).maintenance || isTrue(ofNode)) return activeResources(cib, nodeId);
  const ids = unmanagedIds(configuration);
  return ids.size === 0 ? [] : activeResources(cib, nodeId).filter((resource) => ids.has(baseId(resource)));
}
