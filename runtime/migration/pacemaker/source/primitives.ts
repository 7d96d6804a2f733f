// Lists the primitives of a CIB, with their templates and inherited meta attributes.

import type { Element } from "../../../kernel/cib/element.ts";
import { configurationAt } from "../../../model/cib/configuration.ts";
import { lastWritten } from "../../../model/cib/moment.ts";
import { type ConfiguredResource, readPrimitives } from "../../../model/cib/resources.ts";

export function configuredPrimitives(cib: Element): ConfiguredResource[] {
  return readPrimitives(configurationAt(cib, lastWritten(cib)));
}

export function isFenceDevice({ config }: ConfiguredResource): boolean {
  return config.attributes["class"] === "stonith";
}
