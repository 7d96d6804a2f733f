// Lists the primitives of a CIB, with their templates and inherited meta attributes.

import { childNamed, type Element } from "../../../kernel/cib/element.ts";
import { configurationAt } from "../../../model/cib/configuration.ts";
import { lastWritten } from "../../../model/cib/moment.ts";
import { type ConfiguredResource, isResource, primitivesOf, readResource } from "../../../model/cib/resources.ts";

export function configuredPrimitives(cib: Element): ConfiguredResource[] {
  const configuration = configurationAt(cib, lastWritten(cib));
  return (childNamed(configuration.element, "resources")?.children ?? [])
    .filter(isResource)
    .flatMap((top) => primitivesOf(readResource(configuration, top)));
}

export function isFenceDevice({ config }: ConfiguredResource): boolean {
  return config.attributes["class"] === "stonith";
}
