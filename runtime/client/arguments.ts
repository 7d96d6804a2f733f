// Argument types that several operations share.

import type { Element } from "../kernel/cib/element.ts";
import { outermostResources, type Selection, selectResources } from "../model/edits/selection.ts";
import { orThrow } from "../os/errors.ts";
import { usage } from "./errors.ts";

/** Names and values. In an update, an empty value deletes the name. */
export type Pairs = Readonly<Record<string, string>> | readonly Pair[];
type Pair = readonly [name: string, value: string];

export function toPairs(pairs: Pairs = []): readonly Pair[] {
  return Array.isArray(pairs) ? pairs : Object.entries(pairs);
}

/** An id, in which `*` matches any text, or several criteria that all have to match. */
export type Selector = string | Partial<Selection>;

export function toSelection(selector: Selector): Selection {
  const selection = typeof selector === "string" ? { ids: [selector] } : { ...selector, ids: selector.ids ?? [] };
  // An empty list, such as the result of a filter, must not leave the choice to the other criteria.
  const isEmptyList = typeof selector !== "string" && selector.ids?.length === 0;
  if (!isEmptyList && !isEmpty(selection)) return selection;
  throw usage("No resource is selected.");
}

function isEmpty({ ids, all, node, type, tag }: Selection): boolean {
  return ids.length === 0 && (all ?? node ?? type ?? tag) === undefined;
}

/**
 * The outermost selected resources. A selection by node changes as resources move, so an operation with several steps
 * resolves it once.
 */
export function resolveSelector(cib: Element, selector: Selector): readonly string[] {
  return outermostResources(cib, orThrow(selectResources(cib, toSelection(selector))));
}
