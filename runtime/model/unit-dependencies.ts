// Finds the resources whose systemd units start one another, although no constraint ties them together.

import type { Element } from "../kernel/cib/element.ts";
import { unitOf } from "./agent-names.ts";
import { type Configuration, configurationAt } from "./cib/configuration.ts";
import type { Moment } from "./cib/moment.ts";
import { agentOf, type ConfiguredResource, readParameters } from "./cib/resources.ts";
import { commandLine } from "./command-line.ts";
import { prerequisitesOf } from "./dependencies.ts";
import { traitsOf, unitNameOf } from "./plugins/traits.ts";
import { cloneOf } from "./records/preflight/targets.ts";
import { primitivesById } from "./records/preflight.ts";

/** What systemd says about the unit of a resource and its parts. */
export interface UnitRelations {
  /** The units that systemd starts together with this unit or its parts. */
  readonly pulledIn: readonly string[];
  /** The loaded units whose start also starts this unit or its parts. */
  readonly pulledBy: readonly string[];
}

/** Undefined unless the resource runs a systemd unit. */
export function unitOfResource(resource: ConfiguredResource, configuration: Configuration): string | undefined {
  const traits = traitsOf(agentOf(resource), configuration);
  const name = unitNameOf(resource.config.attributes, traits, readParameters(resource, configuration.input));
  return name && unitOf(name);
}

/**
 * A warning for each resource whose unit starts the unit of `id`, or is started by it, without a matching colocation
 * and ordering. Each warning has the command that adds the missing constraints.
 */
export function untiedUnits(cib: Element, id: string, { pulledIn, pulledBy }: UnitRelations, moment: Moment) {
  const configuration = configurationAt(cib, moment);
  const primitives = primitivesById(configuration);
  const follows = (one: string, other: string, relation: "anchors" | "predecessors") =>
    [...prerequisitesOf(cib, one, relation)].includes(other);
  const targetOf = (primitive: string) => {
    const resource = primitives.get(primitive);
    return (resource && cloneOf(resource)?.id) ?? primitive;
  };

  const pairs = [...primitives.values()].flatMap((other): (readonly [dependent: string, dependency: string])[] => {
    const unit = other.id === id ? undefined : unitOfResource(other, configuration);
    if (unit === undefined) return [];
    return pulledIn.includes(unit) ? [[id, other.id]] : pulledBy.includes(unit) ? [[other.id, id]] : [];
  });

  return pairs.flatMap(([dependent, dependency]) => {
    // Skip the pair if it has constraints in the opposite direction, because new ones would close a cycle.
    if (follows(dependency, dependent, "anchors") || follows(dependency, dependent, "predecessors")) return [];

    const [later, first] = [targetOf(dependent), targetOf(dependency)];
    const missing = [
      ...(follows(dependent, dependency, "anchors") ? [] : [commandLine("constraint", "add", later, "with", first)]),
      ...(follows(dependent, dependency, "predecessors")
        ? []
        : [commandLine("constraint", "add", first, "before", later)]),
    ];
    const text = `The unit of ${dependent} starts that of ${dependency}, also where and when the cluster does not run ${dependency}. Put both into a group, or add a colocation and an order.`;
    return missing.length === 0 || later === first ? [] : { text, command: missing.join(" && ") };
  });
}
