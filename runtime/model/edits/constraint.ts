// `constraint remove`: deletes constraints by their id or their text.

import type { Element } from "../../kernel/cib/element.ts";
import { constraintsOf } from "../cib/sections.ts";
import { constraintText } from "../constraint-text.ts";
import { didYouMean } from "../nearest.ts";
import { constraintOf } from "./constraint-add.ts";
import { expanded } from "./constraint-replica.ts";
import { deleteConstraint, type EditResult, joinPlans, plan } from "./plan.ts";

const LABELS: Readonly<Record<string, string>> = {
  rsc_location: "location",
  rsc_colocation: "colocation",
  rsc_order: "order",
  rsc_ticket: "ticket constraint",
};

/**
 * Deletes the constraint that `reference` names by its id or its text. If there is none, `reference` may be a shorthand
 * that `constraint add` has expanded into several constraints (constraint-replica.ts). Then the main constraint must
 * exist, and the others are deleted as far as they still exist.
 */
export function removeConstraint(cib: Element, reference: string): EditResult {
  const single = removeSingle(cib, reference);
  const sentences = expanded(cib, reference);
  if (!("refused" in single) || "refused" in sentences) return single;

  const [main = single, ...others] = sentences.map((sentence) => removeSingle(cib, sentence));
  if ("refused" in main) return single;

  const parts = [main, ...others.flatMap((part) => ("refused" in part ? [] : part))];
  return joinPlans(parts, parts.map(({ summary }) => summary).join("\n"));
}

/** Deletes one constraint, given by its id or by its text in `constraint list`. The score in the text is optional. */
function removeSingle(cib: Element, reference: string): EditResult {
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
