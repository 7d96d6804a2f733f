// Lists, adds and removes constraints, written as sentences such as "web with ip".

import { childNamed, type Element } from "../kernel/cib/element.ts";
import { attributesReadBy, idOf } from "../model/cib/elements.ts";
import { configSection } from "../model/cib/sections.ts";
import { FORMS } from "../model/constraint-forms.ts";
import { constraintText, isConstraint } from "../model/constraint-text.ts";
import { removeConstraint } from "../model/edits/constraint.ts";
import { addConstraint, constraintOf, replacedBy } from "../model/edits/constraint-add.ts";
import { type EditPlan, findResource, plan } from "../model/edits/plan.ts";
import { constraintsOn } from "../model/edits/references.ts";
import { orThrow, SystoleError } from "../os/errors.ts";
import type { Binder } from "./binding/binder.ts";
import { Change } from "./change/change.ts";
import type { WaitOptions } from "./change/types.ts";
import type { Connection } from "./connection.ts";
import { type IfMissing, isAsStated, requireSame } from "./existing/compare.ts";
import { queryCib, type Session } from "./session.ts";

/** Lists the constraints. With `resource`, only the constraints that name it. */
export async function listConstraints(connection: Connection, resource?: string) {
  const { cib } = await queryCib(connection);
  if (resource !== undefined) orThrow(findResource(cib, resource));
  const named = resource === undefined ? undefined : constraintsOn(cib, resource);
  return (childNamed(childNamed(cib, "configuration"), "constraints")?.children ?? [])
    .filter(isConstraint)
    .map((constraint) => ({
      id: constraint.attributes["id"] ?? "",
      kind: constraint.name.replace("rsc_", ""),
      text: constraintText(constraint),
    }))
    .filter(({ id }) => named === undefined || named.includes(id));
}

export function createConstraint(
  session: Session,
  sentence: string,
  id?: string,
  { ifMissing }: IfMissing = {},
): Change {
  const change: Change = new Change(session, {
    prepare: (options) => awaitTestedAttributes(session, change, options),
    edit: (cib) => {
      const result = addConstraint(cib, [sentence], id, ifMissing ? existingConstraint : undefined);
      if ("refused" in result && result.code === "rule") throw new SystoleError("usage", result.refused);
      if (!("refused" in result) || result.code !== "usage") return result;
      const width = Math.max(...FORMS.map(([form]) => form.length));
      const lines = FORMS.map(([form, meaning]) => `${form.padEnd(width)}  ${meaning}`);
      throw new SystoleError("usage", result.refused, { details: lines });
    },
  });
  return change;
}

/** Waits until the node attributes that a new rule tests have their first values. Built-in ones begin with "#". */
async function awaitTestedAttributes(session: Session, change: Change, options: WaitOptions): Promise<void> {
  const { edits } = await change.draft();
  const names = edits.flatMap((edit) => (edit.edit === "put" ? attributesReadBy(edit.element) : []));
  if (names.every((name) => name.startsWith("#"))) return;

  // Imported on demand, because the module needs the scheduler, which is slow to load.
  const { awaitFirstResults } = await import("./wait/first-results.ts");
  await awaitFirstResults(session, async () => (await change.draft()).after, names, options);
}

function existingConstraint(cib: Element, sentence: string, id: string | undefined): EditPlan | undefined {
  const wanted = constraintOf(cib, sentence);
  if ("refused" in wanted) return undefined;

  const constraints = (configSection(cib, "constraints")?.children ?? []).filter(isConstraint);
  const isSame = (constraint: Element) => constraintText(constraint) === constraintText(wanted);
  const present =
    constraints.find((other) => idOf(other) === id) ?? constraints.find(isSame) ?? replacedBy(cib, wanted);
  if (present === undefined) return undefined;

  const matches = { id: isAsStated(id, idOf(present)), sentence: isSame(present) };
  return plan([], requireSame(`The constraint "${idOf(present)}"`, matches, '"systole constraint list" shows it.'));
}

/** Takes the constraint's id or its sentence. */
export function deleteConstraint(session: Session, idOrSentence: string): Change {
  return new Change(session, { edit: (cib) => removeConstraint(cib, idOrSentence) });
}

export const constraintOperations = ({ bind, checked, optional, text, ifMissing }: Binder) => ({
  list: bind(listConstraints),
  create: checked(createConstraint, "create(sentence, id, options)", text, optional(text), ifMissing),
  delete: checked(deleteConstraint, "delete(idOrSentence)", text),
});
