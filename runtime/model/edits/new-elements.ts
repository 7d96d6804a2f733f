// What all new elements need: a free id, and attribute sets.

import { type Element, element } from "../../kernel/cib/element.ts";
import { ID } from "../validate/values.ts";
import { type IdMaker, idMaker, type Refused, resourcePlaces } from "./plan.ts";

/** The error if `id` is invalid or taken. */
export function refusedId(cib: Element, id: string, what = "resource"): Refused | undefined {
  if (!ID.accepts(id))
    return { refused: `The ${what} cannot be called "${id}": its name is ${ID.wanted}.`, code: "id" };
  if (resourcePlaces(cib).has(id)) return { refused: `There is a resource "${id}" already.`, code: "exists" };
  if (idMaker(cib)(id) === id) return undefined;
  return { refused: `Something else in the configuration has the id "${id}". Choose another name.`, code: "exists" };
}

/** Builds an attribute set, or nothing if there are no pairs. `fresh` makes ids unique. */
export function pairSet(
  name: string,
  wanted: string,
  pairs: readonly (readonly [string, string])[],
  fresh: IdMaker,
): Element[] {
  if (pairs.length === 0) return [];
  const id = fresh(wanted);
  const nvpairs = pairs.map(([key, value]) => element("nvpair", { id: fresh(`${id}-${key}`), name: key, value }));
  return [element(name, { id }, nvpairs)];
}
