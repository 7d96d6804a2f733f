// The form of a simple constraint, read from its element and written as the sentence of `systole constraint add`.

import * as Type from "typebox";
import { Check } from "typebox/value";
import { type Element, sameElement, withAttributes } from "../../kernel/cib/element.ts";
import { given } from "../../kernel/objects.ts";
import { constraintsOf } from "../../model/cib/sections.ts";
import { constraintText } from "../../model/constraint-text.ts";
import { constraintOf } from "../../model/edits/constraint-add.ts";
import { closed } from "../../model/values/schema.ts";
import { isPromotedRole } from "../../model/values/text.ts";
import { refused } from "../../os/errors.ts";
import type { Base } from "../change/types.ts";
import type { Connection } from "../connection.ts";
import { queryCib } from "../session.ts";

const word = Type.String({ pattern: "^[^\\s-]\\S*$", maxLength: 256 });

export const ConstraintSchema = closed({
  subject: word,
  isSubjectPromoted: Type.Boolean(),
  verb: Type.Enum(["prefers", "avoids", "never-on", "with", "apart-from", "before"]),
  /** A node, or the other resource. */
  target: word,
  isTargetPromoted: Type.Boolean(),
  score: Type.Optional(word),
  /** Only for an order constraint. Default: true. */
  isSymmetrical: Type.Optional(Type.Boolean()),
});
export type Constraint = Type.Static<typeof ConstraintSchema>;

export interface ConstraintForm {
  readonly base: Base;
  readonly text: string;
  /** Absent if the form cannot express all of it, as with rules and sets. */
  readonly constraint?: Constraint;
  /** The id, if somebody has chosen it. A generated id describes the constraint, and so changes with it. */
  readonly keptId?: string;
}

export function constraintWords(constraint: Constraint): string[] {
  const { subject, isSubjectPromoted, verb, target, isTargetPromoted, score, isSymmetrical } = constraint;
  const operand = (id: string, isPromoted: boolean) => (isPromoted ? ["promoted", id] : [id]);
  const options = [...(score === undefined ? [] : [score]), ...(isSymmetrical === false ? ["symmetrical=false"] : [])];
  return [...operand(subject, isSubjectPromoted), verb, ...operand(target, isTargetPromoted), ...options];
}

/** The values that the form would show. They may be incomplete, and need not cover the whole element. */
function formValues({ name, attributes }: Element): Partial<Record<keyof Constraint, unknown>> {
  if (name === "rsc_order") {
    const { first, then, "first-action": firstAction, "then-action": thenAction = firstAction } = attributes;
    const roles = { isSubjectPromoted: firstAction === "promote", isTargetPromoted: thenAction === "promote" };
    const symmetry = attributes["symmetrical"] === "false" && { isSymmetrical: false };
    return { subject: first, verb: "before", target: then, ...roles, ...symmetry };
  }

  const { rsc, node, "with-rsc": partner, score = "INFINITY" } = attributes;
  const operands = {
    subject: rsc,
    isSubjectPromoted: isPromotedRole(attributes["role"] ?? attributes["rsc-role"]),
    target: node ?? partner,
    isTargetPromoted: isPromotedRole(attributes["with-rsc-role"]),
  };
  const isNegative = score.startsWith("-");
  const weight = score.replace(/^[+-]/, "");
  if (name === "rsc_colocation")
    return { ...operands, verb: isNegative ? "apart-from" : "with", ...(weight !== "INFINITY" && { score: weight }) };
  if (score === "-INFINITY") return { ...operands, verb: "never-on" };
  return { ...operands, verb: isNegative ? "avoids" : "prefers", score: weight };
}

/** @throws SystoleError `not-found` */
export async function constraintForm(connection: Connection, id: string): Promise<ConstraintForm> {
  const { cib, version } = await queryCib(connection);
  const written = constraintsOf(cib).find(({ attributes }) => attributes["id"] === id);
  if (written === undefined) throw refused("not-found", `There is no constraint "${id}".`);
  const text = constraintText(written);
  const form = { base: { adminEpoch: version.adminEpoch, epoch: version.epoch }, text };
  const constraint = formValues(written);
  if (!Check(ConstraintSchema, constraint)) return form;

  const rebuilt = constraintOf(cib, constraintWords(constraint).join(" "));
  if ("refused" in rebuilt) return form;
  // Offer the form only if its sentence rebuilds the same element. Otherwise saving it would lose an attribute, or add
  // a second constraint.
  const { kind, score: weight } = written.attributes;
  const isPlainOrder = written.name === "rsc_order" && kind === undefined && weight === undefined;
  if (!sameElement(withAttributes(rebuilt, { id, ...(isPlainOrder && { kind }) }), written)) return form;
  return { ...form, constraint, ...given({ keptId: rebuilt.attributes["id"] === id ? undefined : id }) };
}
