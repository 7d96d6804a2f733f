// Finds the constraints whose result can change while the configuration stays the same.

import type { Element } from "../../kernel/cib/element.ts";
import { parameterNames } from "../secrets.ts";
import { configSection } from "./sections.ts";

/** The attributes that describe a node, and that no node can set. */
const BUILT_IN = ["#uname", "#id", "#kind", "#cluster-name", "#site-name"];

/**
 * Returns a test of whether a constraint or rule can change its result: it has a date, an id-ref, or an attribute that
 * no node has permanently.
 */
export function changingIn(cib: Element): (constraint: Element) => boolean {
  const nodes = configSection(cib, "nodes");
  const fixed = new Set([...BUILT_IN, ...(nodes === undefined ? [] : parameterNames(nodes))]);
  const isChanging = ({ name, attributes, children }: Element): boolean => {
    const attribute = attributes["attribute"] ?? attributes["score-attribute"];
    if (name === "date_expression" || (name === "rule" && "id-ref" in attributes)) return true;
    return (attribute !== undefined && !fixed.has(attribute)) || children.some(isChanging);
  };
  return isChanging;
}
