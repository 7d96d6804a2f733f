// Finds the resources whose systemd units start one another, although the cluster may place them on different nodes.

import type { Element } from "../kernel/cib/element.ts";
import { unitOf } from "./agent-names.ts";
import { type Configuration, configurationAt } from "./cib/configuration.ts";
import type { Moment } from "./cib/moment.ts";
import { agentOf, type ConfiguredResource, readParameters } from "./cib/resources.ts";
import { commandLine } from "./command-line.ts";
import { prerequisitesOf } from "./dependencies.ts";
import { traitsOf, traitValues } from "./plugins/traits.ts";
import { isOnOneNode } from "./preflight/targets.ts";
import { primitivesById } from "./records/preflight.ts";

/** What systemd says about the unit of a resource and its parts. */
export interface UnitRelations {
  /** The units that their start brings up. */
  readonly pulledIn: readonly string[];
  /** The loaded units whose start brings them up. */
  readonly pulledBy: readonly string[];
}

/** Undefined unless the resource runs a systemd unit. */
function unitOfResource(resource: ConfiguredResource, configuration: Configuration): string | undefined {
  const { class: agentClass = "", type = "" } = resource.config.attributes;
  if (["systemd", "service"].includes(agentClass)) return unitOf(type);

  const traits = traitsOf(agentOf(resource), configuration);
  if (traits.unitParameter === undefined) return undefined;
  return traitValues(traits, "unitParameter", readParameters(resource, configuration.input))[0];
}

export function untiedUnits(cib: Element, id: string, { pulledIn, pulledBy }: UnitRelations, moment: Moment) {
  const configuration = configurationAt(cib, moment);
  const primitives = primitivesById(configuration);
  const follows = (one: string, other: string) => [...prerequisitesOf(cib, one, "anchors")].includes(other);

  const pairs = [...primitives.values()].flatMap((other): (readonly [dependent: string, dependency: string])[] => {
    const unit = other.id === id ? undefined : unitOfResource(other, configuration);
    if (unit === undefined) return [];
    return pulledIn.includes(unit) ? [[id, other.id]] : pulledBy.includes(unit) ? [[other.id, id]] : [];
  });

  return pairs.flatMap(([dependent, dependency]) => {
    const resource = primitives.get(dependency);
    if (!resource || !isOnOneNode(resource) || follows(dependent, dependency) || follows(dependency, dependent))
      return [];

    const text = `The unit of ${dependent} starts that of ${dependency}, so ${dependency} runs twice if the cluster places them on different nodes. Keep both on one node, by a group or a colocation.`;
    return { text, command: commandLine("constraint", "add", dependent, "with", dependency) };
  });
}
