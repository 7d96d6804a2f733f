// The limits that bound the cost of analysing a configuration. They are checked first, in a pass that only counts.

import { childNamed, type Element } from "../../kernel/cib/element.ts";
import { CIB_LIMITS } from "../../kernel/limits.ts";
import { isComment } from "../cib/elements.ts";
import { type Diagnostic, locationOf, type Place } from "./diagnostic.ts";
import { RESOURCE_ELEMENTS } from "./grammar.ts";

/** The elements that count towards each limit, by section. */
export const COUNTED = {
  nodes: ["node"],
  resources: [...RESOURCE_ELEMENTS, "template"],
  constraints: ["rsc_location", "rsc_colocation", "rsc_order", "rsc_ticket"],
};

const ROOT: Place = { parent: undefined, name: "cib", id: undefined };

interface Excess {
  readonly place: Place;
  readonly text: string;
}

/** The first limit that a <configuration> exceeds. */
export function excessOf(configuration: Element): Excess | undefined {
  const counts = new Map<string, number>();
  let elements = 0;
  const visit = (element: Element, parent: Place, depth: number): Excess | undefined => {
    const place: Place = { parent, name: element.name, id: element.attributes["id"] };
    elements += 1;
    counts.set(element.name, (counts.get(element.name) ?? 0) + 1);

    const text = excessText(elements, depth, Object.keys(element.attributes).length);
    let excess = text === undefined ? undefined : { place, text };
    for (const child of element.children) if (!isComment(child)) excess ??= visit(child, place, depth + 1);
    return excess;
  };

  return visit(configuration, ROOT, 1) ?? excessCount(counts);
}

function excessText(elements: number, depth: number, attributes: number): string | undefined {
  if (elements > CIB_LIMITS.elements)
    return `The configuration has more than ${CIB_LIMITS.elements} elements, which is the limit. Check what generated it.`;
  if (depth > CIB_LIMITS.depth) return `Elements are nested more than ${CIB_LIMITS.depth} deep. Reduce the nesting.`;
  if (attributes > CIB_LIMITS.attributes)
    return `It has ${attributes} attributes, more than the limit of ${CIB_LIMITS.attributes}. Check what generated it.`;
  return undefined;
}

function excessCount(counts: ReadonlyMap<string, number>): Excess | undefined {
  for (const name of ["nodes", "resources", "constraints"] as const) {
    const count = COUNTED[name].reduce((sum, counted) => sum + (counts.get(counted) ?? 0), 0);
    if (count <= CIB_LIMITS[name]) continue;

    const text = `There are ${count} ${name}, more than the limit of ${CIB_LIMITS[name]}. Check what generated them, or split the cluster.`;
    return { place: { parent: { parent: ROOT, name: "configuration", id: undefined }, name, id: undefined }, text };
  }
  return undefined;
}

/** For callers that would otherwise work on a <cib> before they validate it. */
export function sizeProblem(cib: Element): Diagnostic | undefined {
  const configuration = childNamed(cib, "configuration");
  const excess = configuration && excessOf(configuration);
  return excess && { severity: "error", code: "too-large", ...locationOf(excess.place), text: excess.text };
}
