// Drops, with a warning, attribute sets whose id-ref points outside their resource.

import type { Element } from "../../../kernel/cib/element.ts";
import { given } from "../../../kernel/objects.ts";
import { withoutForeignSets } from "../../../model/cib/resources.ts";
import type { Cluster } from "./state.ts";

export function hasReferences(section: Element | undefined): boolean {
  if (section === undefined) return false;
  return section.children.some((child) => child.attributes["id-ref"] !== undefined || hasReferences(child));
}

export function withOwnReferences(cluster: Cluster, config: Element): Element {
  if (!cluster.hasReferences) return config;
  const { id } = config.attributes;
  return withoutForeignSets(config, (reference) => {
    cluster.problems.push({
      severity: "warning",
      code: "reference-elsewhere",
      ...given({ element: id }),
      text: `"${id}" borrows "${reference}" by id-ref, which is not in "${id}" itself; Pacemaker 3 ignores such a set, and so it is ignored here. Write the set out in "${id}".`,
    });
  });
}
