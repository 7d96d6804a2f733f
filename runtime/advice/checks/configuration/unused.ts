// Reports settings that are valid and accepted, so that Pacemaker's configurations load, but that nothing obeys.

import { childNamed, childrenNamed, type Element } from "../../../kernel/cib/element.ts";
import { valuesOf } from "../../../model/cib/attribute-sets.ts";
import { type Configuration, cachedPerConfiguration } from "../../../model/cib/configuration.ts";
import { propertiesIn } from "../../../model/cib/properties.ts";
import { isResource } from "../../../model/cib/resources.ts";
import { commandLine } from "../../../model/command-line.ts";
import { dormantSettings } from "../../../model/records/activation.ts";
import { named } from "../../../model/status/format.ts";
import {
  INERT_OPERATION_META,
  INERT_PROPERTIES,
  INERT_RESOURCE_META,
  inertPart,
} from "../../../model/validate/inert-options.ts";
import { compareText, isTrue } from "../../../model/values/text.ts";

type Option = readonly [name: string, value: string];

/** The ignored properties on which an operator may rely. The others tune parts of Pacemaker that do not exist here. */
const MISLEADING_PROPERTIES: ReadonlySet<string> = new Set([
  "crmd-transition-delay",
  "fencing-max-attempts",
  "load-threshold",
  "node-action-limit",
  "stonith-max-attempts",
  "transition-delay",
]);

/** All settings of a configuration that have no effect, each with what to do. */
export function settingsWithoutEffect(configuration: Configuration): readonly string[] {
  return [...ignoredOptions(configuration), ...ignoredCapacities(configuration)];
}

/** The part of `settingsWithoutEffect` that is worth a warning in every status. */
export const unusedSettings = cachedPerConfiguration((configuration): readonly string[] => [
  ...dormantProperties(configuration),
  ...ignoredAcls(configuration),
  ...ignoredProperties(configuration)
    .filter(([name]) => MISLEADING_PROPERTIES.has(name))
    .map(propertyText),
  ...ignoredCapacities(configuration),
]);

/** The rest of `settingsWithoutEffect`. */
export function harmlessSettings(configuration: Configuration): string[] {
  const properties = ignoredProperties(configuration).filter(([name]) => !MISLEADING_PROPERTIES.has(name));
  return [...properties.map(propertyText), ...ignoredMetaAttributes(configuration)];
}

/** `settingsWithoutEffect` without the capacities, because the validation warns of those. */
export const ignoredOptions = cachedPerConfiguration((configuration): readonly string[] => [
  ...dormantProperties(configuration),
  ...ignoredAcls(configuration),
  ...ignoredProperties(configuration).map(propertyText),
  ...ignoredMetaAttributes(configuration),
]);

function dormantProperties({ element }: Configuration): string[] {
  return dormantSettings(element).map(
    ({ name, value, effect }) =>
      `The property ${name}=${value} is not active, because an earlier release stored it and ignored it. Once it is active, ${effect}. Activate it with "${commandLine("property", "set", name, value)}".`,
  );
}

function ignoredAcls(configuration: Configuration): string[] {
  const hasAcls = (childNamed(configuration.element, "acls")?.children.length ?? 0) > 0;
  if (!hasAcls || isTrue(propertiesIn(configuration).values.get("enable-acl"))) return [];
  return [
    `ACLs are configured, but not enforced. Enforce them with "${commandLine("property", "set", "enable-acl", "true")}", or remove them.`,
  ];
}

/** The properties without effect, read from the configuration as written: the schema upgrade renames and drops some. */
function ignoredProperties({ element, written = element, input }: Configuration): Option[] {
  const values = valuesOf(childNamed(written, "crm_config"), "cluster_property_set", input);
  const ignored = [...values].filter(([name, value]) => inertPart(INERT_PROPERTIES, name, value) !== undefined);
  return ignored.sort(([one], [other]) => compareText(one, other));
}

function propertyText([name, value]: Option): string {
  return `The property ${inertPart(INERT_PROPERTIES, name, value)} has no effect. Remove it with "${commandLine("property", "delete", name)}".`;
}

/** One message for each option of resources and operations, with the resources that have it. */
function ignoredMetaAttributes({ element }: Configuration): string[] {
  const owners = new Map<string, Set<string>>();

  const visit = (part: Element, above: string): void => {
    const owner = isResource(part) || part.name === "template" ? (part.attributes["id"] ?? "") : above;
    const isOfOperations = part.name === "op" || part.name === "op_defaults";
    for (const [name, value] of optionsOf(part)) {
      const setting = inertPart(isOfOperations ? INERT_OPERATION_META : INERT_RESOURCE_META, name, value);
      if (setting !== undefined) owners.set(setting, (owners.get(setting) ?? new Set()).add(owner));
    }
    for (const child of part.children) visit(child, owner);
  };
  for (const name of ["resources", "rsc_defaults", "op_defaults"])
    for (const section of childrenNamed(element, name)) visit(section, "the defaults");

  return [...owners].map(([setting, ids]) => `The option ${setting} has no effect. Remove it from ${named([...ids])}.`);
}

/** The meta attributes of an element, whatever the rules of their sets say. Those of an <op> include its attributes. */
function optionsOf(part: Element): Option[] {
  const pairs = childrenNamed(part, "meta_attributes").flatMap((set) => childrenNamed(set, "nvpair"));
  return [
    ...(part.name === "op" ? Object.entries(part.attributes) : []),
    ...pairs.map(({ attributes: { name = "", value = "" } }) => [name, value] as const),
  ];
}

function ignoredCapacities(configuration: Configuration): string[] {
  const nodes = childNamed(configuration.element, "nodes")?.children ?? [];
  if (propertiesIn(configuration).placement !== "default" || !nodes.some(hasCapacity)) return [];
  return [
    `Capacities are configured, but ignored, so nodes may be overcommitted. Enforce them with "${commandLine("property", "set", "placement-strategy", "balanced")}", or remove them.`,
  ];
}

function hasCapacity(node: Element): boolean {
  return childrenNamed(node, "utilization").some(({ children }) => children.length > 0);
}
