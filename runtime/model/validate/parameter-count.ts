// Limits the number of parameters and options of a resource, because each of its operations carries them to another
// node.

import { childNamed, type Element } from "../../kernel/cib/element.ts";
import { CIB_LIMITS } from "../../kernel/limits.ts";
import { memoize } from "../../kernel/objects.ts";
import { isResource } from "../cib/resources.ts";

/** What an element defines outside its inner resources. */
interface Definitions {
  /** Distinct names: sets with rules repeat them for each node. */
  readonly names: number;
  /** The ids of templates, sets and pairs. */
  readonly references: readonly string[];
}

/** The error if a change takes a resource above the limit. A resource that is above it already may keep its size. */
export function excessParameters(next: Element, previous: Element): string | undefined {
  const after = oversizedResources(next);
  if (after.size === 0) return undefined;

  const before = oversizedResources(previous);
  const [id, count] = [...after].find(([id, count]) => count > (before.get(id) ?? 0)) ?? [];
  if (id === undefined) return undefined;
  return `Resource ${id} has ${count} parameters and options, more than the limit of ${CIB_LIMITS.parameters}. Keep them in a file that its agent reads.`;
}

/** The counts by resource id, with what is inherited from parents, templates and defaults. */
function oversizedResources(cib: Element): Map<string, number> {
  const configuration = childNamed(cib, "configuration");
  const countOf = counterFor(configuration);
  const found = new Map<string, number>();
  const visit = (parent: Element | undefined, inherited: number): void => {
    if (parent === undefined || inherited + upperBoundWithin(parent) <= CIB_LIMITS.parameters) return;
    for (const resource of parent.children) {
      if (!isResource(resource)) continue;
      const count = inherited + countOf(resource);
      if (count > CIB_LIMITS.parameters) found.set(resource.attributes["id"] ?? "", count);
      visit(resource, count);
    }
  };

  const defaults =
    countOf(childNamed(configuration, "rsc_defaults")) + countOf(childNamed(configuration, "op_defaults"));
  visit(childNamed(configuration, "resources"), defaults);
  return found;
}

/**
 * An upper bound on the count of any resource within `parent`, without what it inherits from `parent`. Infinite if
 * there is a reference, which may add any number.
 */
const upperBoundWithin = memoize((parent: Element): number => {
  let bound = 0;
  for (const child of parent.children) if (isResource(child)) bound = Math.max(bound, upperBoundOf(child));
  return bound;
});

const upperBoundOf = memoize((resource: Element): number => {
  const { names, references } = definitionsOf(resource);
  return references.length > 0 ? Number.POSITIVE_INFINITY : names + upperBoundWithin(resource);
});

/** Returns a function that counts an element's names, and those that it refers to. */
function counterFor(configuration: Element | undefined): (owner: Element | undefined) => number {
  let byId: Map<string, Element> | undefined;
  const referred = new Map<string, number>();
  const countReferred = (id: string): number => {
    const known = referred.get(id);
    if (known !== undefined) return known;
    byId ??= indexById(configuration);
    // A cycle of references ends here.
    referred.set(id, 0);
    const count = countOf(byId.get(id));
    referred.set(id, count);
    return count;
  };
  const countOf = (owner: Element | undefined): number => {
    if (owner === undefined) return 0;
    const { names, references } = definitionsOf(owner);
    return references.reduce((sum, id) => sum + countReferred(id), names);
  };
  return countOf;
}

const definitionsOf = memoize((owner: Element): Definitions => {
  const names = new Set<string>();
  const references = new Set<string>();
  const collect = ({ name, attributes, children }: Element): void => {
    const reference = attributes["id-ref"] ?? attributes["template"];
    if (name === "nvpair") names.add(attributes["name"] ?? reference ?? "");
    else if (reference !== undefined) references.add(reference);
    for (const child of children) if (!isResource(child)) collect(child);
  };
  collect(owner);

  return { names: names.size, references: [...references] };
});

/** The elements that can define parameters, by id. */
function indexById(parent: Element | undefined, found = new Map<string, Element>()): Map<string, Element> {
  for (const child of parent?.children ?? []) {
    const { id } = child.attributes;
    if (child.children.length === 0) continue;
    if (id !== undefined && !isResource(child) && !isAlias(child)) found.set(id, child);
    indexById(child, found);
  }
  return found;
}

/**
 * True for an element that only refers to another. These are not indexed, because a chain of any length would exhaust
 * the stack. The validator refuses such chains.
 */
function isAlias({ attributes }: Element): boolean {
  return attributes["id-ref"] !== undefined || attributes["template"] !== undefined;
}
