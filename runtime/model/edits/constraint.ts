// `constraint remove`.

import type { Element } from "../../kernel/cib/element.ts";
import { constraintsOf } from "../cib/sections.ts";
import { constraintText } from "../constraint-text.ts";
import { didYouMean } from "../nearest.ts";
import { constraintOf } from "./constraint-add.ts";
import { deleteConstraint, type EditResult, plan } from "./plan.ts";

const LABELS: Readonly<Record<string, string>> = {
  rsc_location: "location",
  rsc_colocation: "colocation",
  rsc_order: "order",
  rsc_ticket: "ticket constraint",
};

/** Deletes a constraint by its id, or by its text in `constraint list`, in which the score is optional. */
export function removeConstraint(cib: Element, reference: string): EditResult {
  const constraints = constraintsOf(cib);
  const named = (name: string): Element[] => constraints.filter((one) => namesOf(one).includes(name));
  // The text given to `constraint add` may be listed differently: a rule in pcs syntax, a clone's member.
  const added = constraintOf(cib, reference);
  const matches = named(reference).length > 0 || "refused" in added ? named(reference) : named(constraintText(added));
  const [found] = matches;
  if (found === undefined) {
    const names = constraints.flatMap(namesOf);
    const list = names.length === 0 ? " None is configured." : didYouMean(reference, names);
    return { refused: `There is no constraint "${reference}".${list}` };
  }
  if (matches.length > 1) {
    const ids = matches.map(({ attributes }) => attributes["id"]).join(", ");
    return { refused: `Several constraints match "${reference}": ${ids}. Name one by its id.`, code: "ambiguous" };
  }
  const { id } = found.attributes;
  return plan([deleteConstraint(found)], `The ${LABELS[found.name] ?? "constraint"} "${id}" is removed.`);
}

function namesOf(constraint: Element): string[] {
  const text = constraintText(constraint);
  const { id = "", score } = constraint.attributes;
  return [id, text, ...(score === undefined ? [] : [text.replace(/ (\d+|INFINITY)$/, "")])];
}
