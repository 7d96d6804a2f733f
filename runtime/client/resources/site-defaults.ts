// Switches site defaults on in new resources: an agent then takes its defaults, such as the port, from the service's
// own configuration files. The agent's trait `siteDefaultsParameter` names the parameter for that. It is an ordinary
// parameter, so it reaches every node, backup and export, and an existing resource without it keeps the agent's
// built-in defaults everywhere.

import { type Element, element } from "../../kernel/cib/element.ts";
import { elementOf } from "../../model/as-code/build.ts";
import type { ClusterDocument, Part } from "../../model/as-code/document.ts";
import { literalValue } from "../../model/cib/attribute-sets.ts";
import { idOf } from "../../model/cib/elements.ts";
import { agentOf, primitivesIn } from "../../model/cib/resources.ts";
import { configSection } from "../../model/cib/sections.ts";
import { traitsOf } from "../../model/plugins/traits.ts";

/**
 * The parameter to add to a primitive. `formerOf` finds the existing primitive that it replaces, whose value it keeps.
 */
export function siteDefaultsFor(
  primitive: Element,
  cib: Element,
  formerOf?: (primitive: Element) => Element | undefined,
): Record<string, string> {
  const name = traitsOf(agentOf({ config: primitive }), cib).siteDefaultsParameter;
  if (name === undefined || literalValue(primitive, "instance_attributes", name) !== undefined) return {};

  const former = formerOf?.(primitive);
  const value = former === undefined ? "true" : literalValue(former, "instance_attributes", name);
  return value === undefined ? {} : { [name]: value };
}

/**
 * Adds the parameter to the new resources of a configuration file. An existing resource keeps its value, or stays
 * without the parameter.
 */
export function withSiteDefaults(file: ClusterDocument, cib: Element): ClusterDocument {
  const build = (part: Part) => elementOf(part, () => ({ timeouts: {} }));
  const existing = primitivesIn(configSection(cib, "resources"));
  const wanted = new Set(primitivesIn(element("resources", {}, file.resources.map(build))).map(idOf));

  // Find the existing primitive with this id, or else a deleted primitive with this agent, which may have been renamed.
  const formerOf = (primitive: Element): Element | undefined => {
    const hasAgent = (config: Element) => agentOf({ config }) === agentOf({ config: primitive });
    const namesake = existing.find((other) => idOf(other) === idOf(primitive));
    if (namesake !== undefined && (hasAgent(namesake) || "template" in namesake.attributes)) return namesake;
    return existing.find((other) => hasAgent(other) && !wanted.has(idOf(other)));
  };

  const complete = (part: Part): Part => {
    if (part.kind === "element") return { ...part, children: part.children.map(complete) };
    if ("members" in part) return { ...part, members: part.members.map(complete) };
    if (part.kind !== "resource") return part;

    return { ...part, parameters: { ...part.parameters, ...siteDefaultsFor(build(part), cib, formerOf) } };
  };
  return { ...file, resources: file.resources.map(complete) };
}
