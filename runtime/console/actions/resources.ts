// Lists the resources of a status tree.

import type { ResourceStatus } from "../../model/status/schema.ts";

/** All resources at any depth, each before its members. */
export function allResources(resources: readonly ResourceStatus[] = []): ResourceStatus[] {
  return resources.flatMap((resource) => [resource, ...allResources(resource.members)]);
}
