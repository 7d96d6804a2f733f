// Prepares an operator's agent request for the local executor.

import { childNamed, type Element } from "../kernel/cib/element.ts";
import { configurationAt } from "../model/cib/configuration.ts";
import type { Moment } from "../model/cib/moment.ts";
import { parametersByNode } from "../model/cib/node-attributes.ts";
import { baseId, isResource, primitivesOf, readParameters, readResource } from "../model/cib/resources.ts";
import type { ConfiguredRequest } from "./executor/requests.ts";
import type { AgentRequest } from "./messages.ts";

/** Adds the parameters that the resource has on this node. */
export function configuredRequest(
  request: AgentRequest,
  cib: Element,
  moment: Moment,
  node: string,
): ConfiguredRequest {
  const configuration = configurationAt(cib, moment);
  const resource = (childNamed(configuration.element, "resources")?.children ?? [])
    .filter(isResource)
    .flatMap((top) => primitivesOf(readResource(configuration, top)))
    .find(({ id }) => id === baseId(request.resource));
  if (resource === undefined || resource.config.attributes["class"] === "stonith")
    return { ...request, parameters: undefined };
  const values = parametersByNode(cib, moment, resource)?.get(node) ?? readParameters(resource, configuration.input);
  return { ...request, parameters: Object.fromEntries(values) };
}
