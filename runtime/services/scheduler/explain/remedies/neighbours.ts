// Finds the resources that can affect a resource's placement: its ancestors, group siblings, and those tied to it by
// constraints.

import { childNamed, childrenNamed, type Element } from "../../../../kernel/cib/element.ts";
import { idOf } from "../../../../model/cib/elements.ts";
import { primitiveIds, resourceIds } from "../../../../model/cib/resources.ts";
import { configSection, constraintsOf, RESOURCE_ATTRIBUTES } from "../../../../model/cib/sections.ts";
import { locatedResources } from "../../../../model/dependencies.ts";
import { findResource, type ResourcePlace, resourcePlaces } from "../../../../model/edits/plan.ts";

/** More distant resources hardly matter. */
const MAX_NEIGHBOURS = 24;

export interface Neighbour {
  readonly id: string;
  readonly place: ResourcePlace;
  /** Its top-level ancestor, which is the unit that moves. */
  readonly movable: string;
  /** Its own id, and those of its ancestors and descendants. */
  readonly ids: readonly string[];
  readonly primitives: readonly string[];
}

/** The constraints through which one resource affects another. */
export function isTie({ name }: Element): boolean {
  return name === "rsc_colocation" || name === "rsc_order";
}

/** Ids of the resources in a constraint, with tags expanded. */
export function referencedIds(cib: Element, constraint: Element): ReadonlySet<string> {
  const ids = new Set<string>();
  const tags = configSection(cib, "tags");
  const add = (id: string | undefined): void => {
    if (id === undefined || ids.has(id)) return;
    ids.add(id);
    for (const reference of childNamed(tags, "tag", id)?.children ?? []) add(reference.attributes["id"]);
  };

  for (const name of RESOURCE_ATTRIBUTES) add(constraint.attributes[name]);
  for (const set of childrenNamed(constraint, "resource_set")) set.children.map(idOf).forEach(add);
  if ("rsc-pattern" in constraint.attributes) {
    const located = locatedResources(cib).find((location) => location.constraint === constraint);
    located?.ids.forEach(add);
  }
  return ids;
}

function neighbourAt(place: ResourcePlace): Neighbour {
  const { element, parents } = place;
  const ids = [...parents.map(idOf), ...resourceIds(element)];
  return { id: idOf(element), place, movable: idOf(parents[0] ?? element), ids, primitives: primitiveIds(element) };
}

/** The resource itself, then its neighbours by distance. Empty if it does not exist. */
export function neighboursOf(cib: Element, id: string): Neighbour[] {
  const start = findResource(cib, id);
  if ("refused" in start) return [];
  const first = neighbourAt(start);
  const ties = constraintsOf(cib).flatMap((constraint) => (isTie(constraint) ? [referencedIds(cib, constraint)] : []));

  // The iteration includes what it adds.
  const found = new Map([[first.id, first]]);
  for (const { place, ids } of found.values()) {
    const group = place.parents.find(({ name }) => name === "group");
    const tied = ties.filter((tie) => ids.some((one) => tie.has(one))).flatMap((tie) => [...tie]);
    for (const other of [...childrenNamed(group, "primitive").map(idOf), ...tied]) {
      const next = resourcePlaces(cib).get(other);
      if (next !== undefined && !found.has(other) && !first.ids.includes(other)) found.set(other, neighbourAt(next));
      if (found.size === MAX_NEIGHBOURS) return [...found.values()];
    }
  }
  return [...found.values()];
}
