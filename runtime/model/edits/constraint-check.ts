// Checks of a new constraint against the rest of the configuration. Only `constraint add` makes them, so that existing
// files stay valid.

import type { Element } from "../../kernel/cib/element.ts";
import { configurationAt } from "../cib/configuration.ts";
import { lastWritten } from "../cib/moment.ts";
import { readResource } from "../cib/resources.ts";
import { commandLine } from "../command-line.ts";
import { canBePromoted } from "../order-graph.ts";
import { findAnyNode, type Refused, resourcePlaces } from "./plan.ts";

/** The error if a constraint cannot be added. */
export function checkNewConstraint(cib: Element, created: Element): Refused | undefined {
  return created.name === "rsc_order" ? unpromotable(cib, created) : undefined;
}

/** An ordering on a promote or demote that never happens has no effect. */
function unpromotable(cib: Element, { attributes }: Element): Refused | undefined {
  for (const side of ["first", "then"]) {
    const id = attributes[side] ?? "";
    const place = resourcePlaces(cib).get(id);
    if (place === undefined || !["promote", "demote"].includes(attributes[`${side}-action`] ?? "")) continue;
    const [top = place.element] = place.parents;
    if (canBePromoted(readResource(configurationAt(cib, lastWritten(cib)), top))) continue;
    const remedy =
      top.name === "bundle"
        ? "set its promoted-max"
        : `make it promotable: ${commandLine("resource", "promotable", top.attributes["id"] ?? id)}`;
    return { refused: `${id} is not promotable. Order its start instead, or ${remedy}`, code: "not-promotable" };
  }
  return undefined;
}

/** A warning for each unknown node that a rule names. It is no error, because the node may join later. */
export function unknownNodeWarnings(cib: Element, { attributes, children }: Element): string[] {
  const { attribute, operation, value = "", "value-source": source = "literal" } = attributes;
  if (attribute !== "#uname" || source !== "literal" || (operation !== "eq" && operation !== "ne"))
    return children.flatMap((child) => unknownNodeWarnings(cib, child));
  const node = findAnyNode(cib, value);
  return "refused" in node ? [`Warning: ${node.refused}`] : [];
}
