// Upgrades configurations of earlier schema generations to the newest. All readers go through this, so only this module
// knows the old syntax. The stored CIB is not rewritten.
//
//   pacemaker-1.x, 2.x  -- toThirdGeneration -->  3.x  -- toFourthGeneration -->  4.0
//
// A step is applied entirely or not at all: a configuration that is already valid in the next generation stays as it
// is, even if the step would have changed something in it. Source of the order: Pacemaker's schema upgrade.

import { withoutComments } from "../kernel/cib/comment.ts";
import { type Element, withChildren } from "../kernel/cib/element.ts";
import { needsFourthGeneration, toFourthGeneration } from "./upgrade/fourth-generation.ts";
import { needsThirdGeneration, toThirdGeneration } from "./upgrade/third-generation.ts";

export const NEWEST_GENERATION = 4;

/** A missing or unknown schema name counts as generation 1. */
function generationOf(validateWith: string | undefined): number {
  if (validateWith === "none") return NEWEST_GENERATION;
  return Number(/^pacemaker-(\d+)\.\d+$/.exec(validateWith ?? "")?.[1] ?? 1);
}

/** Any schema of a known generation is accepted, since minor versions only add. */
export function isKnownSchema(name: string): boolean {
  const generation = /^pacemaker-(\d+)\.\d+$/.exec(name)?.[1];
  if (generation !== undefined) return Number(generation) <= NEWEST_GENERATION;
  return name === "none" || name === "pacemaker-next" || name === "transitional-0.6";
}

/** Upgrades a CIB and strips its comments. Returns the same object if nothing changes. */
export function upgradeCib(cib: Element): Element {
  const generation = generationOf(cib.attributes["validate-with"]);
  const children = cib.children.map((child) => {
    if (child.name !== "configuration") return child;
    let configuration = withoutComments(child);
    if (generation >= NEWEST_GENERATION) return configuration;
    if (generation < 3 && needsThirdGeneration(configuration)) configuration = toThirdGeneration(configuration);
    if (needsFourthGeneration(configuration)) configuration = toFourthGeneration(configuration);
    return configuration;
  });
  return withChildren(cib, children);
}
