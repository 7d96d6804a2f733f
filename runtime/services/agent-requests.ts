// The parameters that a resource has on a node, for requests to its agent.

import type { Element } from "../kernel/cib/element.ts";
import { configurationAt } from "../model/cib/configuration.ts";
import type { Moment } from "../model/cib/moment.ts";
import { parametersByNode } from "../model/cib/node-attributes.ts";
import { baseId, readParameters, readPrimitive } from "../model/cib/resources.ts";

/** The resource's parameters on `node`. Undefined for a fence device, and for a resource that is not configured. */
export function parametersOn(
  node: string,
  instance: string,
  cib: Element,
  moment: Moment,
): Record<string, string> | undefined {
  const configuration = configurationAt(cib, moment);
  const resource = readPrimitive(configuration, baseId(instance));
  if (resource === undefined || resource.config.attributes["class"] === "stonith") return undefined;

  const values = parametersByNode(cib, moment, resource)?.get(node) ?? readParameters(resource, configuration.input);
  return Object.fromEntries(values);
}
