// The form of a simple constraint, and its conversion to and from the sentence of `systole constraint add`.

import * as Type from "typebox";
import { Check } from "typebox/value";
import { sameElement, withAttributes } from "../../kernel/cib/element.ts";
import { given } from "../../kernel/objects.ts";
import { constraintsOf } from "../../model/cib/sections.ts";
import { constraintText } from "../../model/constraint-text.ts";
import { constraintOf } from "../../model/edits/constraint-add.ts";
import { closed } from "../../model/values/schema.ts";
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
  /** Of an order. Default: true. */
  isSymmetrical: Type.Optional(Type.Boolean()),
});
export type Constraint = Type.Static<typeof ConstraintSchema>;

export interface ConstraintForm {
  readonly base: Base;
  readonly text: string;
  /** Absent if the form cannot express all of it, as with rules and sets. */
  readonly constraint?: Constraint;
  /** An id that somebody has chosen. A derived one describes the constraint, and changes with it. */
  readonly keptId?: string;
}

export function constraintWords(constraint: Constraint): string[] {
  const { subject, isSubjectPromoted, verb, target, isTargetPromoted, score, isSymmetrical } = constraint;
  const operand = (id: string, isPromoted: boolean) => (isPromoted ? ["promoted", id] : [id]);
  const options = [...(score === undefined ? [] : [score]), ...(isSymmetrical === false ? ["symmetrical=false"] : [])];
  return [...operand(subject, isSubjectPromoted), verb, ...operand(target, isTargetPromoted), ...options];
}

const SENTENCE = /^(promoted )?(\S+) (\S+) (promoted )?(\S+)(?: (\d+|INFINITY))?( symmetrical=false)?$/;

/** @throws SystoleError `not-found` */
export async function constraintForm(connection: Connection, id: string): Promise<ConstraintForm> {
  const { cib, version } = await queryCib(connection);
  const written = constraintsOf(cib).find(({ attributes }) => attributes["id"] === id);
  if (written === undefined) throw refused("not-found", `There is no constraint "${id}".`);
  const text = constraintText(written);
  const form = { base: { adminEpoch: version.adminEpoch, epoch: version.epoch }, text };
  const [, subjectRole, subject, verb, targetRole, target, score, asymmetry] = SENTENCE.exec(text) ?? [];
  const constraint = {
    subject,
    isSubjectPromoted: subjectRole !== undefined,
    verb,
    target,
    isTargetPromoted: targetRole !== undefined,
    ...given({ score, isSymmetrical: asymmetry === undefined ? undefined : false }),
  };
  const rebuilt = constraintOf(cib, text);
  if (!Check(ConstraintSchema, constraint) || "refused" in rebuilt) return form;
  // Otherwise the new sentence would lose an attribute, or add a second constraint.
  const { kind, score: weight } = written.attributes;
  const isPlainOrder = written.name === "rsc_order" && kind === undefined && weight === undefined;
  if (!sameElement(withAttributes(rebuilt, { id, ...(isPlainOrder && { kind }) }), written)) return form;
  return { ...form, constraint, ...given({ keptId: rebuilt.attributes["id"] === id ? undefined : id }) };
}
