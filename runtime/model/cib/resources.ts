// Configured resources: templates, inheritance of meta attributes and parameters, and traversal of primitives.

import { childNamed, childrenNamed, type Element, element, withChildren } from "../../kernel/cib/element.ts";
import { append, flatMap, groupBy, memoize, NONE } from "../../kernel/objects.ts";
import { inheritedOperations } from "../operations.ts";
import type { RuleInput } from "../values/rule.ts";
import {
  type Assignment,
  assignmentsOf,
  effectiveValues,
  hasRules,
  type Resolver,
  uncancelled,
} from "./attribute-sets.ts";
import { type Configuration, cachedPerConfiguration } from "./configuration.ts";
import { idOf } from "./elements.ts";
import { roleLimitOf } from "./resource-settings.ts";

/** Strips the clone instance number. */
export function baseId(resource: string): string {
  return resource.includes(":") ? resource.replace(/:\d+$/, "") : resource;
}

const RESOURCE_ELEMENTS: ReadonlySet<string> = new Set(["primitive", "group", "clone", "master", "bundle"]);

/** A template is not a resource. */
export function isResource({ name }: Element): boolean {
  return RESOURCE_ELEMENTS.has(name);
}

/** <master> is the old form of a promotable clone. */
export function isClone({ name }: Element): boolean {
  return name === "clone" || name === "master";
}

/** The ids of a resource and of all resources within it. */
export function resourceIds(resource: Element): string[] {
  return [idOf(resource), ...resource.children.filter(isResource).flatMap(resourceIds)];
}

export function writtenOperations(resource: Element | undefined): readonly Element[] {
  return childrenNamed(childNamed(resource, "operations"), "op");
}

/** The primitives below <resources> or within a resource (itself, if it is one), as written and in document order. */
export function primitivesIn(parent: Element | undefined, found: Element[] = []): Element[] {
  if (parent?.name === "primitive") found.push(parent);
  else for (const child of parent?.children ?? []) if (isResource(child)) primitivesIn(child, found);
  return found;
}

export function primitiveIds(resource: Element): string[] {
  return primitivesIn(resource).map(idOf);
}

const SETS = new Set(["meta_attributes", "instance_attributes", "utilization"]);

function contains(scope: Element, name: string, id: string): boolean {
  return scope.children.some(
    (child) => (child.name === name && child.attributes["id"] === id) || contains(child, name, id),
  );
}

/** The id that a set, or a rule in it, refers to outside of `scope`. */
function foreignReference(part: Element, scope: Element): string | undefined {
  const reference = part.attributes["id-ref"];
  if (reference !== undefined) return contains(scope, part.name, reference) ? undefined : reference;
  for (const child of part.children) {
    const found = child.name === "rule" ? foreignReference(child, scope) : undefined;
    if (found !== undefined) return found;
  }
  return undefined;
}

/** Whether `withoutForeignSets` may find anything. It looks neither at pairs nor at inner resources. */
function hasReferences(part: Element): boolean {
  for (const child of part.children) {
    if (child.name === "nvpair" || isResource(child)) continue;
    if (child.attributes["id-ref"] !== undefined || hasReferences(child)) return true;
  }
  return false;
}

/**
 * Drops the "foreign" sets, as Pacemaker 3 does: those with an id-ref that leads outside the resource and its template.
 * Otherwise, taking over a Pacemaker cluster would change the parameters of running resources.
 */
function withoutForeignSets(resource: Element, onIgnored: (reference: string) => void): Element {
  const filtered = (owner: Element): Element => {
    const kept = owner.children.filter((part) => {
      const reference = SETS.has(part.name) ? foreignReference(part, resource) : undefined;
      if (reference !== undefined) onIgnored(reference);
      return reference === undefined;
    });
    return withChildren(owner, kept);
  };
  const bare = filtered(resource);
  const children = bare.children.map((part) =>
    part.name === "operations" ? withChildren(part, part.children.map(filtered)) : part,
  );
  return withChildren(bare, children);
}

/** The fields of a resource that inheritance needs. The scheduler's resources have them too. */
export interface Lineage {
  /** Merged with its template, and without foreign sets. */
  readonly config: Element;
  readonly parent: Lineage | undefined;
  readonly meta: ReadonlyMap<string, string>;
}

/** The elements around a resource, innermost first. */
export function ancestorsOf({ parent }: Pick<Lineage, "parent">): readonly Element[] {
  return parent === undefined ? NONE : [parent.config, ...ancestorsOf(parent)];
}

/**
 * The parameters of a resource, and those of its ancestors where it has none. `input` has the attributes of the node
 * that runs it.
 */
export function readParameters(resource: Lineage, input: RuleInput): Map<string, string> {
  return effectiveValues(assignmentsOf([resource.config, ...ancestorsOf(resource)], "instance_attributes", input));
}

/** Whether the parameters of a resource depend on the time or on the node. */
export function hasParameterRules({ config, parent }: Lineage, resolve: Resolver): boolean {
  return (
    hasRules(config, "instance_attributes", resolve) || (parent !== undefined && hasParameterRules(parent, resolve))
  );
}

/** A resource, for readers other than the scheduler. A clone has one child, not one for each instance. */
export interface ConfiguredResource extends Lineage {
  readonly id: string;
  readonly parent: ConfiguredResource | undefined;
  readonly children: readonly ConfiguredResource[];
  /** The id-refs for which sets were dropped from `config`. */
  readonly foreignReferences: readonly string[];
}

const NO_RESOURCES = element("resources");

const resourcesOf = (configuration: Configuration) => childNamed(configuration.element, "resources") ?? NO_RESOURCES;

const templatesIn = memoize((resources: Element) => groupBy(childrenNamed(resources, "template"), idOf));

export function templateOf(resources: Element, { attributes }: Element): Element | undefined {
  const id = attributes["template"];
  return id === undefined ? undefined : templatesIn(resources).get(id)?.at(-1);
}

/**
 * The element that a primitive and its template mean together. Of the primitive's XML attributes, only the id counts.
 */
export function withTemplate(primitive: Element, template: Element): Element {
  const attributes = { ...template.attributes, id: primitive.attributes["id"] };
  const children = [...template.children, ...primitive.children];
  const local = childNamed(primitive, "operations");
  const shared = childNamed(template, "operations");
  if (local === undefined || shared === undefined) return element(primitive.name, attributes, children);

  const operations = withChildren(local, [...local.children, ...inheritedOperations(local.children, shared.children)]);
  return element(primitive.name, attributes, [
    ...children.filter((child) => child !== local && child !== shared),
    operations,
  ]);
}

/**
 * The effective meta attributes. The sources, strongest first: the resource's XML attributes, its own sets, the sets of
 * its ancestors, rsc_defaults, and the effective values of its parent.
 */
function metaOf(
  config: Element,
  parent: Lineage | undefined,
  defaults: Element | undefined,
  input: RuleInput,
): Map<string, string> {
  const setsOf = (owner: Element | undefined) => assignmentsOf([owner], "meta_attributes", input);
  if (parent === undefined) return effectiveValues(xmlAssignments(config).concat(setsOf(config), setsOf(defaults)));

  // An ancestor's "#default" affects only its own sets.
  const inherited = flatMap(ancestorsOf({ parent }), (ancestor) => uncancelled(setsOf(ancestor)));
  const fromParent = [...parent.meta].map(([name, value]) => ({ name, value, source: parent.config }));
  return effectiveValues(xmlAssignments(config).concat(setsOf(config), inherited, setsOf(defaults), fromParent));
}

function xmlAssignments(source: Element): readonly Assignment[] {
  return Object.keys(source.attributes).map((name) => ({ name, value: source.attributes[name] ?? "", source }));
}

export function readResource(
  configuration: Configuration,
  written: Element,
  parent?: ConfiguredResource,
): ConfiguredResource {
  const template = templateOf(resourcesOf(configuration), written);
  const merged = template === undefined ? written : withTemplate(written, template);
  const foreignReferences: string[] = [];
  const config = hasReferences(merged) ? withoutForeignSets(merged, (id) => foreignReferences.push(id)) : merged;

  const { id = "", class: resourceClass, provider, type } = config.attributes;
  const defaults = childNamed(configuration.element, "rsc_defaults");
  const { nowEpochSeconds, zoneMinutes, resolve, changesAt } = configuration.input;
  const meta = metaOf(config, parent, defaults, {
    nowEpochSeconds,
    zoneMinutes,
    resolve,
    changesAt,
    resourceClass,
    provider,
    type,
  });

  const children: ConfiguredResource[] = [];
  const resource = { id, config, parent, meta, children, foreignReferences };
  for (const child of written.children) {
    if (isResource(child)) children.push(readResource(configuration, child, resource));
  }
  return resource;
}

/** The primitives within a resource; itself, if it is one. */
export function primitivesOf(resource: ConfiguredResource): ConfiguredResource[] {
  return resource.config.name === "primitive" ? [resource] : flatMap(resource.children, primitivesOf);
}

/** The top-level resources, in document order. */
export function readResources(configuration: Configuration, isWanted = isResource): ConfiguredResource[] {
  const tops = resourcesOf(configuration).children.filter(isWanted);
  return tops.map((top) => readResource(configuration, top));
}

/** In document order. */
export function readPrimitives(configuration: Configuration): ConfiguredResource[] {
  return readResources(configuration).flatMap(primitivesOf);
}

/** The top-level resource of each primitive. */
const topsByPrimitive = memoize(({ children }: Element) => {
  const tops = new Map<string, Element>();
  for (const top of children.filter(isResource))
    for (const id of primitiveIds(top)) if (!tops.has(id)) tops.set(id, top);
  return tops;
});

export function readPrimitive(configuration: Configuration, id: string): ConfiguredResource | undefined {
  const top = topsByPrimitive(resourcesOf(configuration)).get(id);
  return top && primitivesOf(readResource(configuration, top)).find((primitive) => primitive.id === id);
}

/** CLASS:PROVIDER:TYPE, or CLASS:TYPE. */
export function agentOf({ config }: Pick<Lineage, "config">): string {
  const { class: resourceClass, provider, type } = config.attributes;
  return [resourceClass, provider, type].filter((part) => part !== undefined).join(":");
}

export function isDisabled({ meta }: Lineage): boolean {
  return roleLimitOf(meta) === "Stopped";
}

/** The positions of the top-level resources that use each agent. */
const usersByAgent = memoize((resources: Element) => {
  const users = new Map<string, number[]>();
  for (const [position, top] of resources.children.entries())
    for (const primitive of primitivesIn(top))
      append(users, agentOf({ config: templateOf(resources, primitive) ?? primitive }), position);
  return users;
});

/**
 * The primitives whose agent passes `isAgent`, in document order. An index by agent avoids reading the other
 * primitives.
 */
export function primitivesWith(
  configuration: Configuration,
  isAgent: (agent: string) => boolean,
): ConfiguredResource[] {
  const resources = resourcesOf(configuration);
  const positions = new Set([...usersByAgent(resources)].flatMap(([agent, users]) => (isAgent(agent) ? users : [])));
  const tops = [...positions].sort((a, b) => a - b).flatMap((position) => resources.children[position] ?? []);
  const primitives = tops.flatMap((top) => primitivesOf(readResource(configuration, top)));
  return primitives.filter((primitive) => isAgent(agentOf(primitive)));
}

const isFenceAgent = (agent: string): boolean => /^stonith(:|$)/.test(agent);

/** All primitives of class stonith, disabled ones included. */
export const fenceDevicesOf = cachedPerConfiguration((configuration): readonly ConfiguredResource[] =>
  primitivesWith(configuration, isFenceAgent),
);

/** Whether there is a primitive that is not a fence device. */
export function hasServicesIn(configuration: Configuration): boolean {
  return ![...usersByAgent(resourcesOf(configuration)).keys()].every(isFenceAgent);
}
