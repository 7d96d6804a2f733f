// Lists, adds and removes constraints, written as sentences such as "web with ip".

import { childNamed } from "../kernel/cib/element.ts";
import { FORMS } from "../model/constraint-forms.ts";
import { constraintText, isConstraint } from "../model/constraint-text.ts";
import { removeConstraint } from "../model/edits/constraint.ts";
import { addConstraint } from "../model/edits/constraint-add.ts";
import { findResource } from "../model/edits/plan.ts";
import { constraintsOn } from "../model/edits/references.ts";
import { orThrow, SystoleError } from "../os/errors.ts";
import type { Binder } from "./binding/binder.ts";
import { Change } from "./change/change.ts";
import type { Connection } from "./connection.ts";
import { queryCib, type Session } from "./session.ts";

/** With `resource`, only those that name it. */
export async function listConstraints(connection: Connection, resource?: string) {
  const { cib } = await queryCib(connection);
  if (resource !== undefined) orThrow(findResource(cib, resource));
  const named = resource === undefined ? undefined : constraintsOn(cib, resource);
  return (childNamed(childNamed(cib, "configuration"), "constraints")?.children ?? [])
    .filter(isConstraint)
    .map((one) => ({ id: one.attributes["id"] ?? "", kind: one.name.replace("rsc_", ""), text: constraintText(one) }))
    .filter(({ id }) => named === undefined || named.includes(id));
}

export function createConstraint(session: Session, sentence: string, id?: string): Change {
  return new Change(session, {
    edit: (cib) => {
      const result = addConstraint(cib, [sentence], id);
      if ("refused" in result && result.code === "rule") throw new SystoleError("usage", result.refused);
      if (!("refused" in result) || result.code !== "usage") return result;
      const width = Math.max(...FORMS.map(([form]) => form.length));
      const lines = FORMS.map(([form, meaning]) => `${form.padEnd(width)}  ${meaning}`);
      throw new SystoleError("usage", result.refused, { details: lines });
    },
  });
}

/** Takes the constraint's id or its sentence. */
export function deleteConstraint(session: Session, idOrSentence: string): Change {
  return new Change(session, { edit: (cib) => removeConstraint(cib, idOrSentence) });
}

export const constraintOperations = ({ bind, checked, optional, text }: Binder) => ({
  list: bind(listConstraints),
  create: checked(createConstraint, "create(sentence, id)", text, optional(text)),
  delete: checked(deleteConstraint, "delete(idOrSentence)", text),
});
