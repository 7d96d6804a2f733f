// Expands resource templates.

import { childNamed, type Element } from "../../../kernel/cib/element.ts";
import { withTemplate } from "../../../model/cib/resources.ts";
import { configSection } from "../../../model/cib/sections.ts";
import type { Cluster } from "../state/state.ts";

/** Reports a problem and returns undefined if the template does not exist. */
export function expandTemplate(cluster: Cluster, original: Element): Element | undefined {
  const reference = original.attributes["template"];
  const { id } = original.attributes;
  if (reference === undefined || id === undefined) return original;
  const resources = configSection(cluster.cib, "resources");
  const template = reference === id ? undefined : childNamed(resources, "template", reference);
  if (template === undefined) {
    cluster.problems.push({
      severity: "error",
      code: "template-unknown",
      element: id,
      text: `Resource "${id}" is ignored, because its template "${reference}" does not exist. Create the template or remove the reference.`,
    });
    return undefined;
  }
  return withTemplate(original, template);
}
