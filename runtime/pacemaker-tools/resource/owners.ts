// Finds the resources on which a change of a meta attribute takes effect.

import type { Element } from "../../kernel/cib/element.ts";
import { idOf } from "../../model/cib/elements.ts";
import { isClone, isResource } from "../../model/cib/resources.ts";
import { type ResourcePlace, resourcePlaces } from "../../model/edits/plan.ts";

interface Owners {
  readonly places: readonly ResourcePlace[];
  /** Tells the operator that the change goes to another resource than the named one. */
  readonly notes: readonly string[];
}

/** The resource, and the clone whose content it is. */
export function withClone(cib: Element, place: ResourcePlace): ResourcePlace[] {
  return [place, ...placesOf(cib, place.parents.slice(-1).filter(isClone))];
}

function placesOf(cib: Element, resources: readonly Element[]): ResourcePlace[] {
  const places = resourcePlaces(cib);
  return resources.flatMap((resource) => places.get(idOf(resource)) ?? []);
}

/**
 * The resources on which to change a meta attribute of `place`. Members that have a value are changed, because it
 * overrides that of their group or clone. A clone and its content count as one service, and a new value goes to the
 * clone.
 */
export function ownersOf(cib: Element, place: ResourcePlace, hasValue: (place: ResourcePlace) => boolean): Owners {
  const { element, parents } = place;
  const holders = placesOf(cib, element.children.filter(isResource)).filter(hasValue);
  const parent = parents.at(-1);

  if (isClone(element) && holders.length > 0) {
    const notes = holders.map((holder) => `Using '${idOf(holder.element)}', whose value overrides that of its clone.`);
    return { places: holders, notes };
  }
  if (parent !== undefined && isClone(parent) && !hasValue(place)) {
    return { places: placesOf(cib, [parent]), notes: [`Using '${idOf(parent)}', the clone of '${idOf(element)}'.`] };
  }
  return { places: [...holders, place], notes: [] };
}
