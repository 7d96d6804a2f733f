// Expands the resource sets, tags and templates in constraints.

import { type Element, element, withAttributes } from "../../../kernel/cib/element.ts";
import { given } from "../../../kernel/objects.ts";
import type { Cluster, Resource } from "../state/state.ts";
import { findResource, topResource } from "../state/tree.ts";

/** The resource that a constraint names. An instance's configured id resolves to the whole clone. */
export function constraintResource(cluster: Cluster, id: string | undefined): Resource | undefined {
  if (id === undefined) return undefined;
  const resource = findResource(cluster, id);
  if (resource !== undefined) return resource.id === id ? resource : topResource(resource);
  return undefined;
}

export function ignoreConstraint(
  cluster: Cluster,
  id: string | undefined,
  why: string,
  remedy = "Correct or remove it",
): void {
  cluster.problems.push({
    severity: "error",
    code: "constraint-ignored",
    ...given({ element: id }),
    text: `Constraint "${id ?? "(without id)"}" is ignored: ${why}. ${remedy}.`,
  });
}

/** Reports a constraint with an unknown name. As in Pacemaker, a clone's member is found only while it has a history. */
export function ignoreUnknownName(cluster: Cluster, id: string | undefined, name: string | undefined): void {
  const clone = constraintResource(cluster, `${name}:0`);
  if (clone === undefined) ignoreConstraint(cluster, id, `"${name}" is not a resource, template or tag`);
  else ignoreConstraint(cluster, id, `${name} is inside ${topResource(clone).id}`, `Use ${topResource(clone).id}`);
}

/** Resolves a name to a resource, or to the members of a tag or template. */
export function resolveName(cluster: Cluster, id: string): Resource | readonly string[] | undefined {
  const resource = constraintResource(cluster, id);
  if (resource !== undefined) return resource;
  const derived = cluster.templates.get(id);
  if (derived !== undefined) return derived.length === 0 ? undefined : derived;
  return cluster.tags.get(id);
}

function isList(resolved: Resource | readonly string[]): resolved is readonly string[] {
  return Array.isArray(resolved);
}

/**
 * A constraint's sets with references resolved and tags expanded; undefined for a dangling reference.
 * Tags are expanded only in sets written in the constraint itself, not in generated or referenced ones. An unknown member leaves all sets unexpanded, and
 * callers stop at it.
 */
export function setsOf(cluster: Cluster, constraint: Element, original: Element): Element[] | undefined {
  const written = constraint.children.filter((child) => child.name === "resource_set");
  const expanded = constraint === original ? expandTags(cluster, constraint, written) : written;
  const sets: Element[] = [];
  for (const child of expanded) {
    const set = cluster.resolve(child);
    if (set === undefined) return undefined;
    sets.push(set);
  }
  return sets;
}

function expandTags(cluster: Cluster, constraint: Element, sets: readonly Element[]): readonly Element[] {
  const result: Element[] = [];
  for (const set of sets) {
    const references: Element[] = [];
    let changed = false;
    for (const reference of set.children) {
      if (reference.name !== "resource_ref") continue;
      const id = reference.attributes["id"];
      const resolved = id === undefined ? undefined : resolveName(cluster, id);
      if (resolved === undefined) {
        ignoreUnknownName(cluster, constraint.attributes["id"], id);
        return sets;
      }
      if (!isList(resolved)) {
        references.push(reference);
        continue;
      }
      changed = true;
      for (const member of resolved) references.push(element("resource_ref", { id: member }));
    }
    result.push(changed ? { name: set.name, attributes: set.attributes, children: references } : set);
  }
  return result;
}

/** Converts a tag or template (with `alsoSingle`, also a resource) to a set. "plain" if nothing changes; undefined for an unknown name. */
export function nameAsSet(
  cluster: Cluster,
  constraint: Element,
  attribute: string,
  alsoSingle: boolean,
  extra: Readonly<Record<string, string | undefined>>,
): Element | "plain" | undefined {
  const id = constraint.attributes[attribute];
  if (id === undefined) return "plain";
  const resolved = resolveName(cluster, id);
  if (resolved === undefined) {
    ignoreUnknownName(cluster, constraint.attributes["id"], id);
    return undefined;
  }
  if (isList(resolved)) {
    const members = resolved.map((member) => element("resource_ref", { id: member }));
    return element("resource_set", { id, sequential: "false", ...extra }, members);
  }
  if (!alsoSingle) return "plain";
  return element("resource_set", { id, ...extra }, [element("resource_ref", { id })]);
}

/** True for a tag or template. */
export function isListName(cluster: Cluster, id: string | undefined): boolean {
  if (id === undefined) return false;
  const resolved = resolveName(cluster, id);
  return resolved !== undefined && isList(resolved);
}

/** Replaces a constraint's resource attributes with sets. */
export function withSets(constraint: Element, removed: readonly string[], sets: readonly Element[]): Element {
  const attributes: Record<string, undefined> = {};
  for (const name of removed) attributes[name] = undefined;
  const stripped = withAttributes(constraint, attributes);
  return { name: stripped.name, attributes: stripped.attributes, children: [...stripped.children, ...sets] };
}

export function membersOf(set: Element): string[] {
  return set.children.filter((child) => child.name === "resource_ref").map((child) => child.attributes["id"] ?? "");
}
