// Carries the constraints of DRBD's fence-peer handler (fences.ts) over to another configuration. They keep a node with
// outdated data from being promoted. Like safety state (../safety-state.ts), they describe the present, so a file, a
// backup or an undo must neither drop one nor bring one back.

import { type Element, element, sameElement, withAttributes } from "../../../kernel/cib/element.ts";
import { idOf } from "../../cib/elements.ts";
import { isResource, primitiveIds } from "../../cib/resources.ts";
import { configSection, constraintsOf, mapChildren } from "../../cib/sections.ts";
import type { KeptState } from "../safety-state.ts";
import { isDrbdFence, mapConstraints } from "./fences.ts";

/** The resource of `to` that has the primitives of the constraint's resource in `from`. A file may rename a clone. */
function counterpartOf(constraint: Element, from: Element, to: Element): string | undefined {
  const resourcesOf = (cib: Element) => configSection(cib, "resources")?.children.filter(isResource) ?? [];
  const clone = resourcesOf(from).find((resource) => idOf(resource) === constraint.attributes["rsc"]);
  const primitives = clone === undefined ? [] : primitiveIds(clone);
  const found =
    resourcesOf(to).find((resource) => idOf(resource) === constraint.attributes["rsc"]) ??
    resourcesOf(to).find((resource) => primitiveIds(resource).some((id) => primitives.includes(id)));
  return found && idOf(found);
}

/** The constraint for the resource `rsc`, with the id under which the handler will look for it. */
function retargeted(constraint: Element, rsc: string): Element {
  const old = constraint.attributes["rsc"] ?? "";
  if (old === rsc) return constraint;
  const id = idOf(constraint).endsWith(old) ? `${idOf(constraint).slice(0, -old.length)}${rsc}` : idOf(constraint);
  return withAttributes(constraint, { id, rsc });
}

/** `wanted` with the constraints of `running`. A resource that is new to the cluster keeps those that it comes with. */
export function keepDrbdFences(wanted: Element, running: Element): KeptState {
  const present = constraintsOf(running)
    .filter(isDrbdFence)
    .flatMap((constraint) => {
      const rsc = counterpartOf(constraint, running, wanted);
      return rsc === undefined ? [] : [retargeted(constraint, rsc)];
    });
  const written = constraintsOf(wanted).filter(isDrbdFence);
  const isAmong = (list: readonly Element[], constraint: Element) => list.some((one) => sameElement(one, constraint));
  const outdated = written.filter((one) => !isAmong(present, one) && counterpartOf(one, wanted, running) !== undefined);
  const missing = present.filter((one) => !isAmong(written, one));
  const kept = [...new Set([...outdated, ...missing].map(idOf))].sort();
  if (kept.length === 0) return { cib: wanted, kept };
  const cib = mapConstraints(withConstraintsSection(wanted), (section) => {
    const others = section.children.filter((constraint) => !outdated.includes(constraint));
    // In their former positions, so that an otherwise equal file changes nothing.
    for (const constraint of missing) {
      const position = constraintsOf(running).indexOf(constraint);
      others.splice(position < 0 ? others.length : position, 0, constraint);
    }
    return { ...section, children: others };
  });
  return { cib, kept };
}

function withConstraintsSection(cib: Element): Element {
  if (configSection(cib, "constraints") !== undefined) return cib;
  return mapChildren(cib, (part) =>
    part.name === "configuration" ? { ...part, children: [...part.children, element("constraints")] } : part,
  );
}
